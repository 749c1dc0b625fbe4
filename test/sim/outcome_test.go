package sim_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
)

// lasting starts a fault that outlasts the scenario, in the gap between our windows, and lets time pass.
func (w *world) lasting(st step, d time.Duration) error {
	st.For = span(time.Hour)
	return errors.Join(w.untilPosition(20), w.begin(st), w.pass(d))
}

// allShow requires an alert on every member.
func (w *world) allShow(code string) error {
	for _, m := range w.members {
		if list := w.alerts(m); !slices.ContainsFunc(list, func(a wire.Alert) bool { return a.Code == code }) {
			return fmt.Errorf("%s lacks the alert %s: %+v", m.id, code, list)
		}
	}
	return nil
}

// withEachFinality runs a story before and under Savanna.
func withEachFinality(t *testing.T, producers int, story func(*world) error) {
	for _, savanna := range []bool{false, true} {
		preparedScenario(t, producers, func(w *world) { w.peers.savanna.Store(savanna) }, story)
	}
}

func TestAHolderGivesWayWithinItsWindow(t *testing.T) {
	withEachFinality(t, 3, func(w *world) error {
		err := w.lasting(step{Kind: "blocks-lost", Who: "holder"}, time.Minute)
		if r := w.holder().snapshot().Round(); r.Missed == 0 || r.Missed > 5 {
			return fmt.Errorf("%d slots missed, want 1 to 5", r.Missed)
		}
		return err
	})
}

func TestTheLeaseSettlesUnderASharedFault(t *testing.T) {
	for _, st := range []step{
		{Kind: "chain-lost", Way: "out"}, {Kind: "blocks-lost"}, {Kind: "blocks-late", By: span(2 * time.Second)},
	} {
		withEachFinality(t, 3, func(w *world) error {
			err := w.lasting(st, 2*time.Minute)
			settled := w.newest().Lease.Epoch
			err = errors.Join(err, w.pass(3*time.Minute))
			if moves := w.newest().Lease.Epoch - 1; moves > 9 || moves >= settled {
				return fmt.Errorf("%s: the lease moved %d times, %d of them in the first 6 rounds", st.Kind, moves, settled-1)
			}
			return errors.Join(err, w.allShow(wire.AlertSlotsMissed))
		})
	}
}

func TestALostChainIsALastingAlert(t *testing.T) {
	withEachFinality(t, 21, func(w *world) error {
		err := errors.Join(w.pass(3*time.Minute), w.lasting(step{Kind: "chain-lost"}, time.Minute))
		for i := 0; i < 130 && err == nil; i++ {
			err = errors.Join(w.allShow(wire.AlertChainLost), w.pass(2*time.Second))
		}
		return errors.Join(err, w.signsAlone("m1")) // it neither stops nor moves production
	})
}

func TestAVoterThatCannotWriteIsNamed(t *testing.T) {
	scenario(t, 3, func(w *world) error {
		err := w.lasting(step{Kind: "disk-full", Who: "other"}, 3*time.Second)
		if last := w.holder().manager.Candidates()[2]; !strings.Contains(last.Reason, "no space left") {
			return fmt.Errorf("the last candidate is %+v", last)
		}
		if w.leader().cluster.Remove(context.Background(), w.leader().id) == nil {
			return errors.New("a voter was removed, and the majority with it")
		}
		return errors.Join(err, w.allShow(wire.AlertLogStuck), w.allShow(wire.AlertNoQuorumMargin))
	})
}

// Two nodes fall behind, and then the holder stops. They must wait for it, however few blocks they lack.
func TestStaleNodesDoNotReplaceFinalBlocks(t *testing.T) {
	for _, end := range []func(*world, *member) error{(*world).stop, (*world).kill} {
		preparedScenario(t, 1, func(w *world) { w.peers.soleLag = 1 }, func(w *world) error {
			holder := w.holder()
			heal := w.p2pWays(holder, true)
			if err := errors.Join(w.pass(3*time.Second), end(w, holder), w.pass(time.Minute), w.signsAlone("")); err != nil {
				return err
			}
			return errors.Join(w.start(holder), heal(), w.resumes())
		})
	}
}

func TestASlowDiskStillElects(t *testing.T) {
	scenario(t, 3, func(w *world) error {
		err := w.lasting(step{Kind: "disk-slow", Who: "holder", By: span(250 * time.Millisecond)}, 5*time.Second)
		return errors.Join(err, w.kill(w.leader()), w.resumes())
	})
}
