package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"roundtable/cluster"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// entriesPerSnapshot is the threshold of withSnapshots.
const entriesPerSnapshot = 64

func withSnapshots(w *world) {
	w.prepare = func(c *cluster.Config) {
		c.SnapshotThreshold = entriesPerSnapshot
		c.TrailingLogs = 16
		c.GossipAdvertise = c.GossipBind
	}
}

// inOrder runs steps until one fails.
func inOrder(steps ...func() error) error {
	for i, step := range steps {
		if err := step(); err != nil {
			return fmt.Errorf("step %d: %w", i+1, err)
		}
	}
	return nil
}

// snapshot appends entries until m1 has taken its next raft snapshot. The next one is then a whole threshold away.
func (w *world) snapshot() error {
	newest := func() uint64 {
		list, _ := w.configs["m1"].Stores.Snapshots.List()
		if len(list) == 0 {
			return 0
		}
		return list[0].Index
	}
	before := newest()
	for range 2 * entriesPerSnapshot {
		if err := w.propose("m1", "time passes"); err != nil {
			return err
		}
		time.Sleep(20 * time.Millisecond)
		if newest() > before {
			return nil
		}
	}
	return errors.New("m1 took no raft snapshot")
}

// invite creates an invitation through m1. Its id is the time, so that a member can be invited again.
func (w *world) invite(id, actor string) (fsm.UseInvite, error) {
	invite := fsm.Invite{
		ID: fmt.Sprint(time.Now().UnixNano()), Member: id, Hash: strings.Repeat("0", 64),
		Expires: time.Now().Add(time.Hour).UnixMilli(),
	}
	_, err := w.members["m1"].Propose(cluster.WithActor(context.Background(), actor), fsm.PutInvite{Invite: invite}, "")
	return fsm.UseInvite{ID: invite.ID, Hash: invite.Hash, Member: id}, err
}

// admit invites a member, and uses the invitation.
func (w *world) admit(id, actor string) error {
	use, err := w.invite(id, actor)
	if err != nil {
		return err
	}
	_, err = w.members["m1"].Propose(context.Background(), use, "")
	return err
}

func (w *world) awaitSuffrage(id, want string) error {
	return w.until(id+" is a "+want, func() bool { return w.recorded(id) && w.suffrage(id) == want })
}

// replaceAcrossSnapshot gives m3's id to a new machine. Every member's newest snapshot then has the ban of m3.
func (w *world) replaceAcrossSnapshot() error {
	return inOrder(
		func() error { return w.makeLeader("m1") },
		func() error { return w.crash("m3") },
		func() error { return w.remove("m1", "m3") },
		w.snapshot,
		func() error { time.Sleep(2 * time.Minute); return w.admit("m3", "") },
		func() error {
			cfg := w.configs["m3"]
			w.prepare(&cfg) // for a new certificate
			w.configs["m3"] = cfg
			return w.reopenWithoutLog("m3")
		},
		func() error { return w.awaitSuffrage("m3", "voter") },
		w.equal,
	)
}

// promoteAcrossSnapshot leaves every member with a snapshot in which m3, now a voter, is still unconfirmed.
func (w *world) promoteAcrossSnapshot() error {
	return inOrder(
		func() error { return w.makeLeader("m1") },
		func() error { return w.crash("m3") },
		func() error { return w.remove("m1", "m3") },
		func() error { return w.admit("m3", "token:laptop") },
		func() error { return w.put("m3") },
		func() error { return w.demoted("m1", "m3", true) },
		func() error { return w.reopenWithoutLog("m3") },
		func() error { return w.awaitSuffrage("m3", "nonvoter") },
		w.snapshot,
		func() error { return w.demoted("m1", "m3", false) },
		func() error { return w.awaitSuffrage("m3", "voter") },
		w.equal,
	)
}

func TestARestartedMemberVotesForOneThatItsSnapshotRefuses(t *testing.T) {
	for name, prepare := range map[string]func(*world) error{
		"banned":      (*world).replaceAcrossSnapshot,
		"unconfirmed": (*world).promoteAcrossSnapshot,
	} {
		t.Run(name, func(t *testing.T) {
			virtualOf(t, 3, withSnapshots, func(w *world) error {
				return inOrder(
					func() error { return prepare(w) },
					func() error { return w.makeLeader("m2") },
					func() error { return w.crash("m1") },
					func() error { return w.propose("m3", "only m3 can win the next election") },
					func() error { return w.crash("m2") },
					func() error { time.Sleep(5 * time.Second); return w.open("m1") },
					func() error { return w.propose("m1", "m1 and m3 are a majority", "once") },
					func() error {
						if w.members["m3"].Removed() {
							return errors.New("m3 believes that it was removed")
						}
						return nil
					},
				)
			})
		})
	}
}

func TestAReplacedMemberRestartsFromASnapshotWithItsOwnBan(t *testing.T) {
	for name, stop := range map[string]func(*world, string) error{"stop": (*world).leave, "crash": (*world).crash} {
		t.Run(name, func(t *testing.T) {
			virtualOf(t, 3, withSnapshots, func(w *world) error {
				if err := w.replaceAcrossSnapshot(); err != nil {
					return err
				}
				if err := stop(w, "m3"); err != nil {
					return err
				}
				cfg := w.configs["m3"]
				cfg.Incarnation = strings.Repeat("a", 32)
				w.configs["m3"] = cfg
				if err := w.open("m3"); err != nil {
					return err
				}
				if w.members["m3"].Removed() {
					return errors.New("m3 believes that it was removed")
				}
				time.Sleep(30 * time.Second)
				return w.until("m1 and the new process of m3 hear each other", func() bool {
					for _, c := range w.members {
						c.Publish(health.Report{})
					}
					m3 := w.members["m1"].Peers()["m3"]
					return m3.Alive && m3.Report.Incarnation == cfg.Incarnation && w.members["m3"].Peers()["m1"].Alive
				})
			})
		})
	}
}

// The removal is only in the log. Without a leader, nothing but the member's own replay can tell it so.
func TestARemovedMemberStaysOutOfARestartedOneThatHasNoLeader(t *testing.T) {
	for name, before := range map[string]func(*world) error{
		"an original member": func(w *world) error { return w.makeLeader("m1") },
		"a replacement":      (*world).replaceAcrossSnapshot,
	} {
		t.Run(name, func(t *testing.T) {
			virtualOf(t, 3, withSnapshots, func(w *world) error {
				err := inOrder(
					func() error { return before(w) },
					w.snapshot,
					func() error { return w.crash("m3") },
					func() error { return w.remove("m1", "m3") },
					func() error { _, err := w.invite("m3", ""); return err }, // nobody uses it
					func() error { return w.crash("m2") },
					func() error { return w.crash("m1") },
					func() error { return w.open("m1") },
					func() error { return w.open("m3") },
					func() error { return w.until("m3 is told that it was removed", w.members["m3"].Removed) },
				)
				if err != nil {
					return err
				}
				if _, heard := w.members["m1"].Nodes()["m3"]; heard || w.leader() != "" {
					return fmt.Errorf("m1 hears m3: %v, the leader is %q; want neither", heard, w.leader())
				}
				return nil
			})
		})
	}
}

// Only the age of its certificate tells the old machine from the new one. Its log still says that it has a vote.
func TestAReplacedMachineStaysOutOfARestartedMemberThatHasNoLeader(t *testing.T) {
	withCertificates := func(w *world) {
		withSnapshots(w)
		prepare := w.prepare
		issue := cluster.NewIssuer(t)
		w.prepare = func(c *cluster.Config) {
			prepare(c)
			c.TLS = issue(c.ID)
		}
	}
	virtualOf(t, 3, withCertificates, func(w *world) error {
		oldMachine := w.configs["m3"]
		return inOrder(
			w.replaceAcrossSnapshot,
			func() error { return errors.Join(w.crash("m1"), w.crash("m2"), w.crash("m3")) },
			func() error {
				w.configs["m3"] = oldMachine
				return errors.Join(w.open("m3"), w.open("m1"))
			},
			func() error {
				time.Sleep(time.Minute)
				if leader := w.leader(); leader != "" {
					return fmt.Errorf("%s was elected with the old machine's vote", leader)
				}
				return nil
			},
		)
	})
}

// A member may apply its own removal before its streams are closed.
func TestAMemberThatKnowsOfItsRemovalStartsAndStops(t *testing.T) {
	virtualOf(t, 3, withSnapshots, func(w *world) error {
		if err := w.replaceAcrossSnapshot(); err != nil {
			return err
		}
		if err := w.crash("m3"); err != nil {
			return err
		}
		log := w.configs["m3"].Stores.Log
		first, _ := log.FirstIndex() // a store in memory does not fail
		last, _ := log.LastIndex()
		return inOrder(
			func() error { return log.DeleteRange(first, last) }, // leaves the snapshot with the ban
			func() error { return w.remove("m1", "m3") },
			func() error { return w.open("m3") },
			func() error { time.Sleep(30 * time.Second); return w.leave("m3") },
		)
	})
}

func TestRemovingAMemberAgainSucceeds(t *testing.T) {
	virtual(t, 1, func(w *world) error {
		return inOrder(
			func() error { return w.makeLeader("m1") },
			func() error { return w.crash("m3") },
			func() error { return w.remove("m1", "m3") },
			func() error { return w.remove("m1", "m3") },
			func() error { return w.remove("m2", "m3") },
		)
	})
}

func TestNobodyKeepsDialingARemovedMember(t *testing.T) {
	virtual(t, 1, func(w *world) error {
		err := inOrder(
			func() error { return w.makeLeader("m1") },
			func() error { return w.crash("m3") },
			func() error { return w.remove("m1", "m3") },
		)
		if err != nil {
			return err
		}
		time.Sleep(2 * time.Minute)
		nextOwner, err := w.hub.Network("m3").Listen(w.hub.GossipAddr("m3"))
		if err != nil {
			return err
		}
		time.AfterFunc(time.Minute, func() { _ = nextOwner.Close() })
		conn, _ := nextOwner.Accept()
		if conn == nil {
			return nil
		}
		return errors.Join(fmt.Errorf("got a connection from %s, want none", conn.RemoteAddr()), conn.Close())
	})
}

func TestRemovingAMemberAgainRevokesWhatItWasGivenSince(t *testing.T) {
	virtual(t, 1, func(w *world) error {
		var unused fsm.UseInvite
		err := inOrder(
			func() error { return w.makeLeader("m1") },
			func() error { return w.crash("m3") },
			func() error { return w.remove("m1", "m3") },
			func() (err error) { unused, err = w.invite("m3", ""); return err },
			func() error { return w.remove("m2", "m3") },
		)
		if err != nil {
			return err
		}
		if _, err := w.members["m1"].Propose(context.Background(), unused, ""); !errors.Is(err, fsm.ErrInvite) {
			return fmt.Errorf("using an invitation from before the removal: got %w, want a refusal", err)
		}
		// A machine gets its certificate, but never starts.
		if err := w.admit("m3", ""); err != nil {
			return err
		}
		if err := w.remove("m2", "m3"); err != nil {
			return err
		}
		if s, _ := w.members["m2"].View(); s.Banned["m3"] == 0 {
			return errors.New("got no ban of m3, want its certificate to be refused")
		}
		return nil
	})
}

func TestTwoMembersSwapTheirAddresses(t *testing.T) {
	if raced {
		t.Skip("raft itself has a data race where an address changes; it reads the same bytes either way")
	}
	virtual(t, 1, func(w *world) error {
		for _, id := range []string{"m2", "m3"} {
			if err := w.leave(id); err != nil {
				return err
			}
		}
		for id, host := range map[string]string{"m2": "m3", "m3": "m2"} {
			cfg := w.configs[id]
			cfg.RaftBind = w.hub.RaftAddr(host)
			cfg.GossipBind = w.hub.GossipAddr(host)
			cfg.Network = w.hub.Network(host)
			cfg.Join = []string{w.hub.GossipAddr("m1")}
			w.configs[id] = cfg
			if err := w.open(id); err != nil {
				return err
			}
		}
		err := w.until("raft knows the addresses", func() bool {
			for _, p := range w.members["m1"].Raft().Peers {
				if p.Address != w.configs[p.ID].RaftBind {
					return false
				}
			}
			return true
		})
		if err != nil {
			return err
		}
		return w.propose("m2", "swapped")
	})
}
