package control

import (
	"testing"

	"roundtable/fsm"
)

func TestAHandoffSparesABackup(t *testing.T) {
	s, peers := world()
	now := peers["b"].Seen
	s.Operations = []fsm.Operation{{
		ID: 9, Kind: fsm.KindBackup, Outcome: fsm.Running, Task: &fsm.Task{Member: "b"},
		Steps: []fsm.Step{{Name: fsm.StepStore, Assignments: []fsm.Assignment{{Member: "b"}}}},
	}}
	s.Past = []fsm.Lease{{Holder: "c", First: 1, Last: 47}}
	s.Round.Windows = []fsm.Window{{Producer: "bp", First: 36, Missed: 1, Slots: "sssssssssssm"}}
	if got, err := handoffTarget(s, peers, "", now); got != "c" {
		t.Errorf("a handoff: got %q and %v, want c", got, err)
	}
	if got := Rank(s, peers, now, false)[1].ID; got != "c" {
		t.Errorf("an operation's handoff: got %q, want c", got)
	}
	if got := rankBy(s, peers, now, false, Unfit, "", recentLosses(s))[1].ID; got != "b" {
		t.Errorf("a failover: got %q, want b, which has lost no slot", got)
	}
}
