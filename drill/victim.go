package drill

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	apiwire "roundtable/api/wire"
)

// victim chooses the member that is hit, and makes sure that there is one.
type victim func(d *drill, ctx context.Context) (*Member, error)

// roles waits until it is known who holds the lease and who leads: on a busy machine either may just be changing.
func (d *drill) roles(ctx context.Context) (v View, err error) {
	ctx, cancel := context.WithTimeout(ctx, handoffTime)
	defer cancel()
	err = Poll(ctx, settlePoll, func(ctx context.Context) error {
		if v, err = d.look(ctx); err == nil && (v.Holder == "" || v.Leader == "" && d.system == (ours{})) {
			return errors.New("drill: the holder or the leader is not known")
		}
		return err
	})
	return v, err
}

// holder is who produces.
func (d *drill) holder(ctx context.Context) (*Member, error) {
	v, err := d.roles(ctx)
	if err != nil {
		return nil, err
	}
	return d.Member(v.Holder)
}

// leader is the raft leader, after a transfer of the leadership if that is the holder. In a system without raft it is
// any member but the holder.
func (d *drill) leader(ctx context.Context) (*Member, error) {
	v, err := d.roles(ctx)
	if err != nil {
		return nil, err
	}
	if v.Leader == "" {
		return d.other(v.Holder), nil
	}
	for tries := 0; v.Leader == v.Holder && d.system == (ours{}); tries++ { // with "leader signs" they are one
		if tries == 3 { // an election may make the holder the leader, but not again and again
			return nil, errors.New("drill: the raft leader is the holder again")
		}
		to := d.other(v.Holder)
		if _, err := to.APIClient().TransferLeadership(ctx, apiwire.TransferRequest{To: to.ID}); err != nil {
			return nil, fmt.Errorf("drill: transfer the leadership to %s: %w", to.ID, err)
		}
		if err := d.settle(ctx); err != nil {
			return nil, err
		}
		if v, err = d.roles(ctx); err != nil {
			return nil, err
		}
	}
	return d.Member(v.Leader)
}

// standby is a member that could take over and, if there is such a one, does not lead.
func (d *drill) standby(ctx context.Context) (*Member, error) {
	v, err := d.roles(ctx)
	if err != nil {
		return nil, err
	}
	list := slices.DeleteFunc(slices.Clone(d.Members), func(m *Member) bool { return m.ID == v.Holder || m.ID == v.Leader })
	if len(list) == 0 {
		return d.other(v.Holder), nil
	}
	return list[d.rand.IntN(len(list))], nil
}

// apartTime is several times what a leader that holds the lease takes to pass the leadership on [L14].
const apartTime = 5 * time.Second

// apart waits until leader and holder are different members, where the cluster sees to that itself. If they stay one,
// the drill goes on, and its report says so.
func (d *drill) apart(parent context.Context) error {
	if d.system != (ours{}) || d.opts.FixedLease || len(d.voters()) < 3 {
		return nil
	}
	ctx, cancel := context.WithTimeout(parent, apartTime)
	defer cancel()
	_ = Poll(ctx, settlePoll, func(ctx context.Context) error {
		v, err := d.look(ctx)
		if err == nil && (v.Leader == "" || v.Leader == v.Holder) {
			err = errors.New("no other member leads")
		}
		return err
	})
	return parent.Err()
}
