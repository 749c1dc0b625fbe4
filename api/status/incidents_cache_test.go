package status

import (
	"slices"
	"testing"

	"roundtable/fsm"
)

func TestAHistoryIsCondensedOnlyWhenItChanges(t *testing.T) {
	var cache incidentCache
	history := []fsm.Event{{Index: 1, At: 1000, Kind: fsm.ProductionWithheld, Subject: "a", Since: 1000}}
	cache.of(history)
	if allocations := testing.AllocsPerRun(10, func() { cache.of(history) }); allocations != 0 {
		t.Errorf("got %v allocations for the same history, want none", allocations)
	}
	ended := slices.Clone(history)
	ended[0].Until = 5000
	if got := cache.of(ended)[0].blameTo; got != 5000 {
		t.Errorf("got the end %d after the event has changed, want 5000", got)
	}
}
