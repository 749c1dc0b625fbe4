package operations

import (
	"strings"
	"testing"

	"roundtable/fsm"
)

func (w *operationFixture) storing(id string) *operationFixture {
	w.s.Operations = append(w.s.Operations, fsm.Operation{
		ID: 900, Kind: fsm.KindBackup, Outcome: fsm.Running, Task: &fsm.Task{Member: id},
		Steps: []fsm.Step{{Name: fsm.StepStore, Assignments: []fsm.Assignment{{Member: id}}}},
	})
	return w
}

func (w *operationFixture) rollPlan() *rollPlan {
	in := planInput{state: w.s, peers: w.peers, at: w.at, since: w.since, op: w.op}
	return &rollPlan{planView: newPlanView(in), roll: *w.op.Roll}
}

func TestARestartHandsOverToAMemberWithoutABackup(t *testing.T) {
	// An upgrade needs the node that has the new version.
	for kind, want := range map[string]string{fsm.KindRestart: "c", fsm.KindUpgrade: "b"} {
		p := rollingAt(kind, fsm.StepHandOver).storing("b").rollPlan()
		if got := p.successor(nil, []string{"b"}); got != want {
			t.Errorf("%s: got %q, want %q", kind, got, want)
		}
	}
}

func TestProductionDoesNotReturnToAMemberWithABackup(t *testing.T) {
	w := rollingAt(fsm.KindRestart, fsm.StepRestart, "a").ended("a", "").holder("b")
	preferred := w.s.Members["a"]
	preferred.Priority = 9
	w.s.Members["a"] = preferred
	w.s.Operations = append(w.s.Operations, fsm.Operation{
		ID: 800, Kind: fsm.KindHandoff, Parent: w.op.ID, Outcome: fsm.Done,
		Handoff: &fsm.Handoff{From: "a", To: "b", When: plannerHandoffTiming, Epoch: w.s.Lease.Epoch - 1},
	})
	if got := w.rollPlan().handBack(); got.handoff != "a" {
		t.Fatalf("without a backup: got %+v, want a handoff to a", got)
	}
	got := w.storing("a").rollPlan().handBack()
	if got.finish == nil || got.finish.Outcome != fsm.Done || !strings.Contains(got.finish.Reason, "backup 900") {
		t.Errorf("got %+v, want the operation to be done and to name the backup", got)
	}
}
