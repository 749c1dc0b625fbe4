package health

import (
	"testing"

	"roundtable/fsm"
)

func TestAFailoverToTheTargetOfAFailedHandoffIsAFailover(t *testing.T) {
	for lastStep, want := range map[string]int{fsm.StepAwait: 1, fsm.StepStart: 0} {
		s := &fsm.State{
			Past:  []fsm.Lease{{Epoch: 1, Holder: "a", First: 90, Last: 100, Released: true}},
			Lease: fsm.Lease{Epoch: 2, Holder: "b", First: 101, Last: 104},
			Operations: []fsm.Operation{{
				Outcome: fsm.Failed, Handoff: &fsm.Handoff{From: "a", To: "b", Epoch: 1}, Steps: []fsm.Step{{Name: lastStep}},
			}},
		}
		if got := len(TrialFailovers(s, 0)); got != want {
			t.Errorf("a handoff that failed at step %q: got %d failovers, want %d", lastStep, got, want)
		}
	}
}
