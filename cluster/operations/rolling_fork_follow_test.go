package operations

import (
	"strings"
	"testing"
	"time"

	"roundtable/cluster/control"
	"roundtable/fsm"
)

// runHandoffs adds more finished operations than the state's list holds.
func (w *operationFixture) runHandoffs(t *testing.T) {
	t.Helper()
	for range 65 {
		w.apply(t, control.NewHandoff("b", "safe", 0, w.at))
		w.apply(t, fsm.FinishOperation{ID: w.s.Index, Step: fsm.StepValidate, Outcome: fsm.Failed})
	}
}

// forkWithoutC returns a hard fork that has just ended, and that c has joined too late for.
func forkWithoutC(t *testing.T) *operationFixture {
	t.Helper()
	w := forkAt(fsm.StepTrigger, 800, "a", "b").joinedLater("c")
	w.playFork(t)
	w.later(time.Second)
	return w
}

// A hard fork that has waited for days is the oldest operation, so the next one pushes it off the list.
func TestANodeThatMissedAHardForkGetsNoLeaseOnceTheForkIsOffTheList(t *testing.T) {
	w := forkWithoutC(t)
	w.runHandoffs(t)
	if w.s.Operations[0].ID == rolledID {
		t.Fatal("the hard fork is still listed")
	}
	if got := control.Unfit(w.s, "c", w.peers["c"], 0, w.at, false); !strings.Contains(got, "hard fork") {
		t.Errorf("got %q against c as the holder, want its version", got)
	}
}

func TestACanceledUpgradeAfterAHardForkIsNeverRepeated(t *testing.T) {
	w := forkWithoutC(t)
	planned := func() *fsm.Roll {
		view := newPlanView(planInput{state: w.s, peers: w.peers, at: w.at, since: w.since})
		return view.catchUpUpgrade()
	}
	roll := planned()
	if roll == nil {
		t.Fatal("got no upgrade of c")
	}
	w.apply(t, fsm.StartOperation{Name: fsm.KindUpgrade, Roll: roll, Deadline: w.at.Add(planTimeout).UnixMilli()})
	w.apply(t, fsm.CancelOperation{ID: w.s.Index})
	w.runHandoffs(t)
	if got := planned(); got != nil {
		t.Errorf("got an upgrade of %v, want none", got.Members)
	}
}
