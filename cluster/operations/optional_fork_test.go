package operations

import (
	"strings"
	"testing"

	"roundtable/fsm"
)

// besideFork adds a hard fork that waits for its block.
func (w *operationFixture) besideFork(before uint32) *operationFixture {
	fork := forkAt(fsm.StepTrigger, before, "a", "b", "c").op
	fork.ID = 30
	w.s.Operations = append(w.s.Operations, fork)
	return w.head(forkBlock - before)
}

func TestNoOptionalWorkBeginsNearAHardFork(t *testing.T) {
	for before, wantWork := range map[uint32]bool{9000: true, 4000: false, 610: false} {
		p := plans()
		p.besideFork(before)
		if got := p.decide(); strings.HasPrefix(got, "fire") != wantWork {
			t.Errorf("%d blocks before: got %q for a plan, want it to fire: %t", before, got, wantWork)
		}
		w := rollingAt(fsm.KindRestart, fsm.StepValidate).besideFork(before)
		w.s.Homes["b"] = fsm.Home{Reported: fsm.NodeReport{Tag: "v1", Config: "old", OfferedConfig: "new", Auto: true}}
		if got := planRollout(w.s, w.peers, w.at); (len(got) > 0) != wantWork {
			t.Errorf("%d blocks before: got %v to roll out, want a rollout: %t", before, got, wantWork)
		}
	}
}

func TestRunningWorkGivesWayToAHardFork(t *testing.T) {
	planned := func(w *operationFixture) { w.op.Task.Plan = "nightly" }
	requested := func(w *operationFixture) { w.op.Actor = "alice" }
	copying := func() *operationFixture { return backup(fsm.CopiesData, fsm.StepCopy, "c") }
	verifying := func() *operationFixture { return taskAt(fsm.KindVerify, "", fsm.StepCheck, "c") }
	restarting := func(kind string) *operationFixture { return rollingAt(kind, fsm.StepRestart, "c") }
	const gaveWay = ": it gave way to the hard fork at block 100000"
	for name, c := range map[string]struct {
		w    *operationFixture
		want string
	}{
		"a planned backup, far away": {copying().with(planned).besideFork(2000), "wait"},
		"a planned backup":           {copying().with(planned).besideFork(1800), "cancel" + gaveWay},
		"a planned verification":     {verifying().with(planned).besideFork(1800), "cancel" + gaveWay},
		"a planned upload":           {backup(fsm.CopiesData, fsm.StepStore, "c").with(planned).besideFork(100), "wait"},
		"an operator's backup":       {copying().with(requested).besideFork(600), "wait"},
		"an operator's backup, late": {copying().with(requested).besideFork(300), "cancel" + gaveWay},
		"an operator's restart":      {restarting(fsm.KindRestart).with(requested).besideFork(300), "cancel" + gaveWay},
		"a rollout on trial":         {rollingAt(fsm.KindRollout, fsm.StepHandOver).done("c", "b").besideFork(1800), "failed" + gaveWay},
		"a rollout in a restart":     {restarting(fsm.KindRollout).besideFork(1800), "wait"},
		"a rollout in a restart, late": {
			restarting(fsm.KindRollout).besideFork(300), "failed" + gaveWay,
		},
	} {
		if got := c.w.decide(); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
