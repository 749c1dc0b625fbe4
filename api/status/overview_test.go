package status

import (
	"testing"

	"roundtable/api/wire"
	"roundtable/fsm"
)

func TestPlannedHandoffsAreInTimeOrder(t *testing.T) {
	list := plannedHandoffs(&fsm.State{Handoffs: map[string]fsm.PlannedHandoff{"a": {At: 2000}, "b": {At: 1000, To: "c"}}})
	if len(list) != 2 || list[0].ID != "b" || list[0].To != "c" || list[1].ID != "a" {
		t.Errorf("%+v", list)
	}
}

func TestLostQuorumNamesWhomToStart(t *testing.T) {
	f := newFixture(t)
	f.lead("")
	f.down(now, "b", "c")
	const want = "quorum lost: of the voters, this member reaches only a, w; start or reconnect b or c; " +
		"only if the majority is lost for good: roundtable recover"
	if got := f.alert(wire.AlertNoLeader, "").Text; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
