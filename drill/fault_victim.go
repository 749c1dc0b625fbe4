package drill

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	apiwire "roundtable/api/wire"
)

// victim chooses the member that a fault hits. It first makes sure that a suitable member exists.
type victim func(d *drill, ctx context.Context) (*Member, error)

// waitForRoles waits until both the holder and the leader are known. On a busy machine, either may be changing.
func (d *drill) waitForRoles(ctx context.Context) (v View, err error) {
	ctx, cancel := context.WithTimeout(ctx, handoffTimeout)
	defer cancel()
	err = Poll(ctx, settlePollInterval, func(ctx context.Context) error {
		v, err = d.currentView(ctx)
		if err == nil && (v.Holder == "" || (v.Leader == "" && d.system == (roundtableSystem{}))) {
			return errors.New("drill: the holder or the leader is not known")
		}
		return err
	})
	return v, err
}

func (d *drill) holder(ctx context.Context) (*Member, error) {
	v, err := d.waitForRoles(ctx)
	if err != nil {
		return nil, err
	}
	return d.Member(v.Holder)
}

// leader returns the raft leader. If that is the holder, it first moves leadership to another member. Without raft, it
// returns any member but the holder.
func (d *drill) leader(ctx context.Context) (*Member, error) {
	v, err := d.waitForRoles(ctx)
	if err != nil {
		return nil, err
	}
	if v.Leader == "" {
		return d.otherMember(v.Holder)
	}
	for tries := 0; v.Leader == v.Holder && d.system == (roundtableSystem{}); tries++ { // in the LeaderSigns baseline, the leader is the holder
		if tries == 3 { // an election may make the holder the leader, but not repeatedly
			return nil, errors.New("drill: the holder keeps becoming the raft leader")
		}
		to, err := d.otherMember(v.Holder)
		if err != nil {
			return nil, err
		}
		if _, err := to.APIClient().TransferLeadership(ctx, apiwire.TransferRequest{To: to.ID}); err != nil {
			return nil, fmt.Errorf("drill: transfer the leadership to %s: %w", to.ID, err)
		}
		if err := d.settle(ctx); err != nil {
			return nil, err
		}
		if v, err = d.waitForRoles(ctx); err != nil {
			return nil, err
		}
	}
	return d.Member(v.Leader)
}

// standby returns a member that could take over, preferably one that is not the leader.
func (d *drill) standby(ctx context.Context) (*Member, error) {
	v, err := d.waitForRoles(ctx)
	if err != nil {
		return nil, err
	}
	list := slices.DeleteFunc(slices.Clone(d.Members), func(m *Member) bool {
		return m.ID == v.Holder || m.ID == v.Leader
	})
	if len(list) == 0 {
		return d.otherMember(v.Holder)
	}
	return list[d.rand.IntN(len(list))], nil
}

// separationTimeout is several times longer than a holder takes to give up raft leadership [L14].
const separationTimeout = 5 * time.Second

// waitForSeparateLeader waits until the leader and the holder are different members, if the cluster separates them
// automatically. A timeout is not an error here: for faults with a missed-slot limit, awaitSteady waits longer and then
// fails.
func (d *drill) waitForSeparateLeader(parent context.Context) error {
	if d.system != (roundtableSystem{}) || d.opts.FixedLease || len(d.voters()) < 3 {
		return nil
	}
	ctx, cancel := context.WithTimeout(parent, separationTimeout)
	defer cancel()
	_ = Poll(ctx, settlePollInterval, func(ctx context.Context) error {
		v, err := d.currentView(ctx)
		if err == nil && (v.Leader == "" || v.Leader == v.Holder) {
			err = errors.New("no other member is the raft leader")
		}
		return err
	})
	return parent.Err()
}
