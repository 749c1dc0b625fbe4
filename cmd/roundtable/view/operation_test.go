package view

import (
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/fsm"
)

func TestAFailureOnSeveralMembersIsNotCutOff(t *testing.T) {
	first, second := strings.Repeat("a", 300), strings.Repeat("b", 300)
	o := wire.Operation{
		ID: "5", Kind: fsm.KindUpgrade, Outcome: fsm.Failed, Reason: ("m1: " + first + "; m2: " + second)[:400],
		Steps: []wire.Step{{
			Name: fsm.StepStage, Parts: []wire.Part{{Member: "m1", Fault: first}, {Member: "m2", Fault: second}},
		}},
	}
	if got := Failure(o, "").Error(); !strings.Contains(got, "m1: "+first+"\nm2: "+second) {
		t.Errorf("got %q, want both faults in full", got)
	}
}
