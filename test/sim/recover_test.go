package sim_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/cluster"
	"roundtable/fsm"
)

// recoveryScenario runs a story right after all members were stopped and m3 was recovered without the others. The managers of
// the two sides cannot reach each other; the nodes can.
func recoveryScenario(t *testing.T, producers int, story func(w *world, survivor *member, old []*member) error) {
	t.Helper()
	dir := t.TempDir()
	onDisk := func(w *world) { w.members[2].config.Dir, w.members[2].config.Stores = dir, cluster.Stores{} }
	preparedScenario(t, producers, onDisk, func(w *world) error {
		survivor, old := w.members[2], w.members[:2]
		if err := w.recoverLastMember(); err != nil {
			return err
		}
		w.hub.Isolate(survivor.id)
		return story(w, survivor, old)
	})
}

// recoverLastMember kills all members, and recovers m3, which must have a raft folder, without the others.
func (w *world) recoverLastMember() error {
	survivor := w.members[2]
	if err := w.killAll(w.members...); err != nil {
		return err
	}
	r, err := cluster.OpenRecovery(survivor.config.Dir, survivor.id)
	if err != nil {
		return err
	}
	now := time.Now().UnixMilli()
	how := fsm.Recovery{By: survivor.id, Lost: []string{"m1", "m2"}, At: now, Beyond: chain.SlotAt(now) + fsm.MaxLease}
	_, err = r.Run(how, survivor.config.RaftBind, time.Now())
	return errors.Join(err, r.Close())
}

// TestOneSideSignsAfterARecovery starts the lost members again, together and with their old data. Whenever they and the
// survivor start, exactly one side signs: the old group if it is back within its time limit, else the survivor.
func TestOneSideSignsAfterARecovery(t *testing.T) {
	const either = ""
	for _, c := range []struct {
		survivor, old int // seconds from the recovery to their start
		signs         string
	}{
		{0, 0, "old"}, {20, 20, "old"}, {20, 22, "old"}, {0, 36, "old"}, {120, 5, "old"},
		{20, 42, either}, {0, 44, either}, {0, 45, either}, {0, 46, either}, {46, 46, either}, {0, 47, either},
		{0, 50, "survivor"}, {36, 58, "survivor"}, {0, 72, "survivor"}, {100, 100, "survivor"}, {200, 60, "survivor"},
	} {
		for _, producers := range []int{1, 3} {
			t.Run(fmt.Sprintf("%d producers, survivor after %d s, old group after %d s", producers, c.survivor, c.old), func(t *testing.T) {
				recoveryScenario(t, producers, func(w *world, survivor *member, old []*member) error {
					w.later(time.Duration(c.survivor)*time.Second, func() error { return w.start(survivor) })
					w.later(time.Duration(c.old)*time.Second, func() error { return w.startAll(old...) })
					if err := errors.Join(w.rest(), w.pass(80*time.Second)); err != nil {
						return err
					}
					s, _ := old[0].cluster.View()
					side, signer := "old", s.Lease.Holder
					if recovered, _ := survivor.cluster.View(); recovered.Lease.Open() {
						side, signer = "survivor", survivor.id
					}
					if c.signs != either && c.signs != side {
						return fmt.Errorf("the lease is with the %s side", side)
					}
					return w.signsAlone(signer)
				})
			})
		}
	}
}

// TestSurvivorStaysOutWhileTheOldGroupPauses: an old group that has resumed may be down for longer than a round, and resume
// again. The survivor signs only after a takeover.
func TestSurvivorStaysOutWhileTheOldGroupPauses(t *testing.T) {
	recoveryScenario(t, 3, func(w *world, survivor *member, old []*member) error {
		err := errors.Join(w.startAll(w.members...), w.pass(90*time.Second), w.absence(40*time.Second, old...), w.pass(30*time.Second))
		if err != nil {
			return err
		}
		if s, _ := survivor.cluster.View(); !s.Lease.Fenced() || !strings.Contains(survivor.manager.LeaseReason(), "roundtable takeover") {
			return fmt.Errorf("the survivor has %+v: %s", s.Lease, survivor.manager.LeaseReason())
		}
		if s, _ := survivor.cluster.View(); s.Yielded == nil { // its memory of those blocks would end with a restart
			return errors.New("the survivor has not recorded that the old group resumed")
		}
		if err := errors.Join(w.killAll(old...), w.pass(10*time.Second)); err != nil {
			return err
		}
		return w.takesOver(survivor)
	})
}

// takesOver has a member take production over, and expects a whole round from the new holder.
func (w *world) takesOver(asked *member) error {
	if _, err := asked.manager.TakeOver(context.Background(), ""); err != nil {
		return err
	}
	s, _ := asked.cluster.View()
	return errors.Join(w.pass(2*time.Second), w.signsAlone(s.Lease.Holder))
}

// resumes expects production to resume on its own.
func (w *world) resumes() error {
	if err := w.pass(10 * time.Second); err != nil {
		return err
	}
	return w.signsAlone(w.newest().Lease.Holder)
}

// TestRestartsWithoutARecovery: the fence holds production only after a long outage of all members, and only until the
// missing member or an operator says that there was no recovery.
func TestRestartsWithoutARecovery(t *testing.T) {
	const short, long = 30 * time.Second, 2 * time.Minute
	fenced := func(w *world) error {
		if err := errors.Join(w.kill(w.members[2]), w.absence(long, w.members[:2]...), w.signsAlone("")); err != nil {
			return err
		}
		if why := w.leader().manager.LeaseReason(); !strings.Contains(why, "start m3") || !strings.Contains(why, "roundtable takeover") {
			return fmt.Errorf("the leader says: %s", why)
		}
		return nil
	}
	for name, story := range map[string]func(*world) error{
		"all members, after a long outage": func(w *world) error { return errors.Join(w.absence(long, w.members...), w.resumes()) },
		"a majority, after a short outage": func(w *world) error {
			return errors.Join(w.kill(w.members[2]), w.pass(long), w.absence(short, w.members[:2]...), w.resumes())
		},
		"one member joins another that kept running": func(w *world) error {
			return errors.Join(w.kill(w.members[2]), w.absence(long, w.members[0]), w.resumes())
		},
		"a majority, after a long outage, then the last member": func(w *world) error {
			return errors.Join(fenced(w), w.start(w.members[2]), w.resumes())
		},
		"a majority, after a long outage, then a takeover": func(w *world) error {
			return errors.Join(fenced(w), w.takesOver(w.members[1]))
		},
	} {
		t.Run(name, func(t *testing.T) { scenario(t, 3, story) })
	}
}
