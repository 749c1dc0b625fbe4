package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"roundtable/cluster"
	"roundtable/fsm"
)

// demoted sets or clears a member's Nonvoter.
func (w *world) demoted(asked, id string, on bool) error {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	_, err := w.members[asked].Propose(ctx, fsm.SetMember{ID: id, Nonvoter: &on}, "")
	return err
}

func (w *world) suffrage(id string) string {
	leader := w.leader()
	if leader == "" {
		return "nobody leads"
	}
	for _, p := range w.members[leader].Raft().Peers {
		if p.ID == id {
			return p.Suffrage
		}
	}
	return "none"
}

// TestVirtualDemote removes and restores the votes of a follower and of the leader. It is refused, without any change, if
// the quorum would be lost. A vote removed by an operator stays removed after a restart.
func TestVirtualDemote(t *testing.T) {
	virtual(t, 8, func(w *world) error {
		for _, id := range w.ids {
			if err := w.put(id); err != nil {
				return err
			}
		}
		for _, who := range []string{"a follower", "the leader"} {
			id := w.leader()
			if who == "a follower" {
				id = w.other(id)
			}
			if err := w.demoted(w.other(id), id, true); err != nil {
				return fmt.Errorf("%s: %w", who, err)
			}
			if err := w.until(who+" has no vote", func() bool { l := w.leader(); return l != "" && l != id && w.suffrage(id) == "nonvoter" }); err != nil {
				return err
			}
			if err := w.crash(id); err != nil {
				return err
			}
			if err := w.open(id); err != nil {
				return err
			}
			if err := w.propose(id, who+" without a vote"); err != nil {
				return err
			}
			time.Sleep(20 * time.Second)
			if got := w.suffrage(id); got != "nonvoter" {
				return fmt.Errorf("%s is %s after a restart", who, got)
			}
			if err := w.put(id); err != nil { // its own record at the start does not restore the vote
				return err
			}
			if err := w.demoted(w.leader(), id, false); err != nil {
				return err
			}
			if err := w.until(who+" has its vote again", func() bool { return w.suffrage(id) == "voter" }); err != nil {
				return err
			}
		}
		leader := w.leader()
		away := w.other(leader)
		w.hub.Isolate(away) // gossip has not noticed yet
		for _, id := range []string{leader, w.other(leader, away)} {
			if err := w.demoted(leader, id, true); !errors.Is(err, cluster.ErrQuorum) {
				return fmt.Errorf("%s may lose its vote although only two of three live: %w", id, err)
			}
		}
		if err := w.demoted(leader, away, true); err != nil { // an unreachable member has no live vote to lose
			return err
		}
		w.hub.Heal()
		return w.equal()
	})
}

// TestVirtualUnconfirmed: a member that was invited with a token follows, but can neither get a vote through the leader nor change the others, whoever
// it says asks for it. It can when a member with a vote has given it its own.
func TestVirtualUnconfirmed(t *testing.T) {
	virtual(t, 10, func(w *world) error {
		leader := w.leader()
		id := w.other(leader)
		third := w.other(leader, id)
		as := func(member, actor string, c fsm.Command) error {
			ctx, cancel := context.WithTimeout(cluster.WithActor(context.Background(), actor), 10*time.Second)
			defer cancel()
			_, err := w.members[member].Propose(ctx, c, "")
			return err
		}
		hash := strings.Repeat("0", 64)
		if err := errors.Join(
			w.put(leader), w.put(third), as(leader, "", fsm.RemoveMember{ID: id}),
			as(leader, "token:thief", fsm.PutInvite{Invite: fsm.Invite{ID: "i", Member: id, Hash: hash, Expires: 1 << 50}}), as(leader, "invite:i", fsm.UseInvite{ID: "i", Hash: hash, Member: id}),
			w.put(id), w.demoted(leader, id, true), w.until("it has no vote", func() bool { return w.suffrage(id) == "nonvoter" }),
		); err != nil {
			return err
		}
		vote := false
		for _, c := range []fsm.Command{fsm.SetMember{ID: id, Nonvoter: &vote}, fsm.RemoveMember{ID: third}, fsm.Release{}} {
			if err := as(id, "local:0", c); !errors.Is(err, fsm.ErrUnconfirmed) {
				return fmt.Errorf("%s: %w", c.Kind(), err)
			}
		}
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		if err := w.members[id].Remove(ctx, third); !errors.Is(err, fsm.ErrUnconfirmed) {
			return fmt.Errorf("it removes a member: %w", err)
		}
		if err := errors.Join(w.crash(id), w.open(id), w.propose(id, "it follows")); err != nil {
			return err
		}
		if err := errors.Join(w.demoted(third, id, false), w.until("it has its vote", func() bool { return w.suffrage(id) == "voter" })); err != nil {
			return err
		}
		if err := errors.Join(w.demoted(id, third, true), w.demoted(id, third, false)); err != nil {
			return fmt.Errorf("with a vote: %w", err)
		}
		return w.equal()
	})
}

// raced is set if the race detector is on.
var raced bool

// leave closes a member properly.
func (w *world) leave(id string) error {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	err := w.members[id].Close(ctx)
	delete(w.members, id)
	return err
}

// TestVirtualMoves gives members other addresses during a restart: a follower, the leader, and all at once, when there is
// no leader to update raft's configuration. After a crash gossip must first notice the member's absence before it accepts
// another address.
func TestVirtualMoves(t *testing.T) {
	if raced {
		// raft 1.7.3 reads a peer's id during replication without the lock under which a change of its configuration
		// rewrites the same id with the new address.
		t.Skip("raft itself has a data race where an address changes; it reads the same bytes either way")
	}
	virtual(t, 9, func(w *world) error {
		move := func(bound time.Duration, stop func(string) error, ids ...string) error {
			for _, id := range ids {
				if err := stop(id); err != nil {
					return err
				}
			}
			for _, id := range ids {
				w.hub.Move(id)
			}
			for _, id := range ids {
				cfg := w.configs[id]
				cfg.RaftBind, cfg.GossipBind, cfg.Network = w.hub.RaftAddr(id), w.hub.GossipAddr(id), w.hub.Network(id)
				cfg.Join = nil
				for _, other := range w.ids {
					if other != id {
						cfg.Join = append(cfg.Join, w.hub.GossipAddr(other))
					}
				}
				w.configs[id] = cfg
				if err := w.open(id); err != nil {
					return err
				}
			}
			start := time.Now()
			for _, id := range w.ids {
				if err := w.until("it is asked", func() bool { return w.propose(id, "moved") == nil }); err != nil {
					return err
				}
			}
			if d := time.Since(start); d > bound {
				return fmt.Errorf("%v moved, and it took %v", ids, d)
			}
			return w.until("raft knows the addresses", func() bool {
				for _, c := range w.members {
					peers := c.Raft().Peers
					for _, p := range peers {
						if p.Address != w.hub.RaftAddr(p.ID) || p.Suffrage != "voter" {
							return false
						}
					}
					if len(peers) != 3 {
						return false
					}
				}
				return true
			})
		}
		for _, ids := range [][]string{{w.other(w.leader())}, {w.leader()}, w.ids} {
			if err := move(5*time.Second, w.leave, ids...); err != nil {
				return fmt.Errorf("%v: %w", ids, err)
			}
			if err := w.until("a leader", func() bool { return w.leader() != "" }); err != nil {
				return err
			}
			if err := move(40*time.Second, w.crash, ids...); err != nil {
				return fmt.Errorf("%v, crashed: %w", ids, err)
			}
			if err := w.until("a leader", func() bool { return w.leader() != "" }); err != nil {
				return err
			}
		}
		return w.equal()
	})
}
