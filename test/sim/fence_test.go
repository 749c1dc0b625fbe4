package sim_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"roundtable/chain"
)

// An old group that holds its lease shows no block while the producer is out of the schedule, so the survivor must not
// take that silence for proof. The run with 0 rounds is the control.
func TestTheFenceWhileVotedOut(t *testing.T) {
	for _, rounds := range []chain.Slot{0, 7} {
		t.Run(fmt.Sprint(rounds, " rounds"), func(t *testing.T) {
			recoveryScenario(t, 3, func(w *world, survivor *member, old []*member) error {
				const round = 3 * chain.WindowSlots
				from := (chain.SlotAt(time.Now().UnixMilli())/round+1)*round - chain.WindowSlots
				w.peers.elect(from)
				w.peers.elect(from + rounds*round)
				w.later(30*time.Second, func() error { return w.startAll(old...) })
				return errors.Join(w.start(survivor), w.pass(4*time.Minute))
			})
		})
	}
}

// startSlowly starts managers whose nodes take a while.
func (w *world) startSlowly(d time.Duration, members ...*member) error {
	err := w.startAll(members...)
	for _, m := range members {
		err = errors.Join(err, w.begin(step{Kind: "kill-node", Who: m.id, For: span(d)}))
	}
	return err
}

func TestAShortRestartWithSlowNodesResumes(t *testing.T) {
	scenario(t, 3, func(w *world) error {
		return errors.Join(w.killAll(w.members...), w.pass(4*time.Second), w.startSlowly(3*time.Minute, w.members[:2]...),
			w.rest(), w.pass(36*time.Second), w.resumes())
	})
}

// The same restart after a recovery: the old group's nodes become ready at any moment around the survivor's first lease.
func TestSlowNodesOfTheOldGroupMeetTheSurvivor(t *testing.T) {
	for ready := 50 * time.Second; ready < 2*time.Minute; ready += 7 * time.Second {
		recoveryScenario(t, 3, func(w *world, survivor *member, old []*member) error {
			err := errors.Join(w.pass(4*time.Second), w.start(survivor), w.startSlowly(ready, old...), w.pass(150*time.Second))
			count, passed := w.signersDuring(18 * time.Second)
			if len(count) != 1 || count[""] > 0 {
				return fmt.Errorf("ready after %v: slots by signer: %v", ready, count)
			}
			return errors.Join(err, passed)
		})
	}
}
