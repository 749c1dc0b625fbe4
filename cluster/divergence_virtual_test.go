package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/cluster"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// hosts is a group whose members have real folders, which can be put back from images.
type hosts struct {
	*world
	exits  chan string // members whose process has to be replaced
	starts int
}

// withHosts runs a story on three members. snapshotEvery is the number of entries between raft snapshots; 0: the default.
func withHosts(t *testing.T, snapshotEvery uint64, story func(*hosts) error) {
	t.Helper()
	dir, h := t.TempDir(), &hosts{}
	virtualOf(t, 1, func(w *world) {
		h.world, h.exits = w, make(chan string, 3)
		w.prepare = func(c *cluster.Config) {
			c.Dir, c.Stores, c.Canary = filepath.Join(dir, c.ID), cluster.Stores{}, func() error { return nil }
			c.SnapshotThreshold, c.TrailingLogs = snapshotEvery, snapshotEvery/2
			c.OnFatal = func(err error) {
				if !errors.Is(err, cluster.ErrDiverged) {
					t.Errorf("%s exits with %v, want ErrDiverged", c.ID, err)
				}
				h.exits <- c.ID
			}
		}
	}, func(*world) error { return story(h) })
}

func (h *hosts) takeImages(ids ...string) (err error) {
	time.Sleep(time.Second)
	synctest.Wait()
	for _, id := range ids {
		err = errors.Join(err, os.CopyFS(h.configs[id].Dir+".image", os.DirFS(h.configs[id].Dir)))
	}
	return err
}

// start opens members as new processes.
func (h *hosts) start(ids ...string) (err error) {
	for _, id := range ids {
		h.starts++
		c := h.configs[id]
		c.Found, c.Incarnation = false, fmt.Sprintf("%032x", h.starts)
		h.configs[id] = c
		err = errors.Join(err, h.open(id))
	}
	return err
}

func (h *hosts) putBack(ids ...string) (err error) {
	for _, id := range ids {
		dir := h.configs[id].Dir
		err = errors.Join(err, h.crash(id), os.RemoveAll(dir), os.Rename(dir+".image", dir))
	}
	return errors.Join(err, h.start(ids...), h.until("the records of the new processes", func() bool {
		return !slices.ContainsFunc(ids, func(id string) bool { return !h.recorded(id) })
	}))
}

func (h *hosts) write(id, text string, entries int) (err error) {
	for range entries {
		err = errors.Join(err, h.propose(id, text))
	}
	return err
}

// fork gives m3 a history that m1 and m2 lack, with a number of elections. It leaves m3 isolated.
func (h *hosts) fork(elections, lost, kept int) error {
	err := h.takeImages("m1", "m2")
	for range elections {
		to := h.other(h.leader())
		err = errors.Join(err, h.members[to].TransferLeadership(context.Background(), to))
		time.Sleep(time.Second)
	}
	err = errors.Join(err, h.write("m3", "lost", lost))
	h.hub.Isolate("m3")
	return errors.Join(err, h.putBack("m1", "m2"), h.write("m1", "kept", kept))
}

// rejoins expects a member to concede, and to end up with the others' state and with a copy of its own.
func (h *hosts) rejoins(id string) error {
	select {
	case got := <-h.exits:
		if got != id {
			return fmt.Errorf("%s concedes, want %s", got, id)
		}
	case <-time.After(time.Minute):
		return fmt.Errorf("nobody concedes, want %s", id)
	}
	err := errors.Join(h.crash(id), h.start(id), h.until(id+" has joined", func() bool { return h.recorded(id) }), h.equal())
	copies, _ := filepath.Glob(h.configs[id].Dir + ".diverged-*")
	if err != nil || len(copies) != 1 {
		return errors.Join(err, fmt.Errorf("got the copies %v, want one", copies))
	}
	saved, err := cluster.OpenRecovery(copies[0], id)
	if err != nil {
		return err
	}
	lost := func(e fsm.Event) bool { return e.Text == "lost" }
	alarm := func(e fsm.Event) bool { return e.Kind == "alarm.diverged" && e.Subject == id }
	switch s, _ := h.members[id].View(); {
	case !slices.ContainsFunc(saved.Found().State.History, lost):
		err = errors.New("the copy lacks the lost entries")
	case slices.ContainsFunc(s.History, lost) || !slices.ContainsFunc(s.History, alarm):
		err = fmt.Errorf("got the history %+v, want an alarm and no lost entry", s.History)
	}
	return errors.Join(err, saved.Close())
}

func TestALostHistoryIsSetAside(t *testing.T) {
	for _, c := range []struct {
		name                  string
		elections, lost, kept int
		snapshotEvery         uint64
	}{
		{"raft would replace applied entries", 0, 8, 8, 0},
		{"a term is used twice", 1, 8, 8, 0},
		{"the lost history has the later term", 4, 8, 8, 0},
		{"the lost history is compacted", 1, 40, 1, 8},
		{"the leader sends a snapshot", 0, 12, 40, 8},
	} {
		for _, restart := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, restart %v", c.name, restart), func(t *testing.T) {
				withHosts(t, c.snapshotEvery, func(h *hosts) error {
					err := h.fork(c.elections, c.lost, c.kept)
					if restart {
						err = errors.Join(err, h.crash("m3"), h.start("m3"))
					}
					if c.kept > c.lost { // the leader would still repeat its first request
						to := h.other(h.leader(), "m3")
						err = errors.Join(err, h.members[to].TransferLeadership(context.Background(), to))
					}
					h.hub.Heal()
					return errors.Join(err, h.rejoins("m3"))
				})
			})
		}
	}
}

func TestNoHistoryIsGivenUpWithoutAMajorityForTheOther(t *testing.T) {
	withHosts(t, 0, func(h *hosts) error {
		err := errors.Join(h.fork(0, 8, 8), h.crash("m2"))
		h.hub.Heal()
		time.Sleep(time.Minute)
		h.members["m3"].Publish(health.Report{})
		if r := h.members["m3"].Peers()["m3"].Report; len(h.exits) > 0 || r.DisagreesWith != "m1" || r.LogProblem == "" {
			return fmt.Errorf("got %d exits and the report %+v, want none, and a report that names m1", len(h.exits), r)
		}
		return errors.Join(err, h.start("m2"), h.rejoins("m3"))
	})
}

func TestAMemberWithAnotherHistoryIsNoFollower(t *testing.T) {
	withHosts(t, 0, func(h *hosts) error {
		err := h.fork(0, 8, 8)
		h.hub.Heal()
		time.Sleep(5 * time.Second)
		for id, want := range map[string]bool{"m1": true, "m2": true, "m3": false} {
			if got := h.members[h.leader()].FollowedBy(id); got != want {
				t.Errorf("followed by %s: got %t, want %t", id, got, want)
			}
		}
		return errors.Join(err, h.rejoins("m3"))
	})
}

// An image from the time when a member was the only voter has a majority of its own.
func TestTheLongerOfTwoLiveHistoriesWins(t *testing.T) {
	withHosts(t, 0, func(h *hosts) (err error) {
		setVoters := func(n int) error {
			for _, id := range []string{"m2", "m3"} {
				if _, err := h.members["m1"].Propose(context.Background(), fsm.SetMember{ID: id, Nonvoter: new(n == 1)}, ""); err != nil {
					return err
				}
				time.Sleep(5 * time.Second)
			}
			return nil
		}
		err = errors.Join(setVoters(1), h.takeImages("m1"), setVoters(3), h.write("m2", "kept", 40))
		h.hub.Isolate("m1")
		err = errors.Join(err, h.putBack("m1"), h.write("m1", "lost", 2))
		h.hub.Heal()
		return errors.Join(err, h.rejoins("m1"))
	})
}
