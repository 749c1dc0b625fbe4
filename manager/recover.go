package manager

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"roundtable/chain"
	"roundtable/cluster"
	"roundtable/config"
	"roundtable/fsm"
)

// Recovery locks a home so that its member can rebuild the cluster alone from its raft folder (docs/design/cluster.md).
// It is not safe for concurrent use.
type Recovery struct {
	*cluster.Recovery
	cfg    *config.Config
	now    func() time.Time
	unlock func() error
}

// OpenRecovery takes the home's lock, which a running manager holds, and reads the raft folder. It changes nothing.
func OpenRecovery(c *config.Config, now func() time.Time) (*Recovery, error) {
	unlock, err := lockHome(c.Manager.Home)
	if err != nil {
		return nil, &cluster.ConfigError{Message: err.Error(), Hint: "stop the manager of this home first: it must not run during a recovery"}
	}
	r, err := cluster.OpenRecovery(c.RaftDir(), c.Manager.ID)
	if err != nil {
		return nil, errors.Join(err, unlock())
	}
	return &Recovery{r, c, now, unlock}, nil
}

// Close unlocks the home.
func (r *Recovery) Close() error { return errors.Join(r.Recovery.Close(), r.unlock()) }

// maxClockSkew is how far the newest raft entry may be ahead of this machine's clock.
const maxClockSkew = 2 * time.Second

// Check returns why the cluster cannot continue without the lost members, or nil. Every other member must be listed as
// lost, so that exactly one survives.
func (r *Recovery) Check(lost []string) error {
	f := r.Found()
	self := r.cfg.Manager.ID
	known := f.Members()
	var unlisted []string
	for _, id := range known {
		if id != self && !slices.Contains(lost, id) {
			unlisted = append(unlisted, id)
		}
	}
	var unknownIDs []string
	for _, id := range lost {
		if !slices.Contains(known, id) {
			unknownIDs = append(unknownIDs, id)
		}
	}
	ahead := time.UnixMilli(f.Newest).Sub(r.now())
	switch {
	case len(lost) == 0:
		return &cluster.ConfigError{
			Message: "no lost member was specified", Hint: "the members are " + strings.Join(known, ", "),
		}
	case slices.Contains(lost, self):
		return &cluster.ConfigError{Message: self + " is this home's own member: it is the survivor", Hint: "run this on the home of a member that is not lost"}
	case len(unknownIDs) > 0:
		return &cluster.ConfigError{Message: "no such member: " + strings.Join(unknownIDs, ", "),
			Hint: "the members are " + strings.Join(known, ", ")}
	case len(unlisted) > 0:
		return &cluster.ConfigError{
			Message: fmt.Sprintf("not listed as lost: %s. Exactly one member can be the survivor",
				strings.Join(unlisted, ", ")),
			Hint: "stop the manager and node on each, list it as lost too, " +
				"and then empty its raft folder so it rejoins",
		}
	case ahead > maxClockSkew:
		return &cluster.ConfigError{
			Message: fmt.Sprintf("this machine's clock is at least %s behind: the newest entry is dated %s", ahead.Round(time.Second), time.UnixMilli(f.Newest).UTC().Format(time.RFC3339)),
			Hint:    "set the clock: it determines which slots the lost members may have signed",
		}
	}
	return nil
}

// ReachableAddress is an address at which a supposedly lost member accepts connections.
type ReachableAddress struct {
	Member, What, Address string
}

const probeDialTimeout = 2 * time.Second

// ProbeLostMembers probes every known address of the lost members: raft, API and p2p, including those in raft's configuration.
// A member that answers is not lost, but a lack of response proves nothing. In a cluster without a producer only raft
// is probed, because a relay may keep serving if it stays out of the old raft group.
func (r *Recovery) ProbeLostMembers(ctx context.Context, lost []string) []ReachableAddress {
	f := r.Found()
	var targets []ReachableAddress
	for _, id := range lost {
		m := f.State.Members[id]
		api := ""
		if u, err := url.Parse(m.API); err == nil {
			api = u.Host
		}
		seen := map[string]bool{"": true}
		for _, a := range []ReachableAddress{{id, "raft", m.Raft}, {id, "raft", f.Address(id)}, {id, "its API", api}, {id, "its node's p2p", m.P2P}} {
			if !seen[a.Address] && (a.What == "raft" || !f.State.Cluster.NoProducer) {
				seen[a.Address] = true
				targets = append(targets, a)
			}
		}
	}
	answered := make([]bool, len(targets))
	var wg sync.WaitGroup
	for i, a := range targets {
		wg.Go(func() {
			d := net.Dialer{Timeout: probeDialTimeout}
			if conn, err := d.DialContext(ctx, "tcp", a.Address); err == nil {
				_ = conn.Close()
				answered[i] = true
			}
		})
	}
	wg.Wait()
	var list []ReachableAddress
	for i, a := range targets {
		if answered[i] {
			list = append(list, a)
		}
	}
	return list
}

// LastPossibleSlot returns the last slot that the lost members may have signed, based on this machine's clock and the raft
// folder. A lease ends at most MaxLease slots in the future.
func (r *Recovery) LastPossibleSlot() chain.Slot {
	s := r.Found().State
	return max(chain.SlotAt(r.now().UnixMilli())+fsm.MaxLease, s.Lease.Last, s.LastBlock.Slot, s.After.Slot)
}

// Perform performs the recovery, leaving this member as the only one. It returns the path of the raft folder's backup.
func (r *Recovery) Perform(lost []string) (saved string, err error) {
	recovery := fsm.Recovery{By: r.cfg.Manager.ID, Lost: lost, At: r.now().UnixMilli(), Beyond: r.LastPossibleSlot()}
	return r.Run(recovery, r.cfg.RaftAddr(), r.now())
}
