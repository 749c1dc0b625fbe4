package cluster

import (
	"slices"
	"strings"
	"testing"

	"roundtable/cluster/health"
)

func TestTheWorstAlertsAreSharedAndTheOthersCounted(t *testing.T) {
	all := slices.Repeat([]health.Alert{{Code: "minor", Severity: "warning"}}, maxSharedAlerts+2)
	all = append(all, health.Alert{Code: "grave", Severity: "critical"})
	before := slices.Clone(all)
	g := &gossip{id: "m1", cfg: Config{Alerts: func() []health.Alert { return all }}}
	got := g.ownAlerts()
	if len(got) != maxSharedAlerts || got[0].Code != "grave" {
		t.Fatalf("got %d alerts from %+v on, want %d with the critical one first", len(got), got[0], maxSharedAlerts)
	}
	if last := got[len(got)-1]; !strings.Contains(last.Detail, "m1 has 3 more alerts") {
		t.Errorf("the last one is %+v, want it to count 3 more", last)
	}
	if !slices.Equal(all, before) {
		t.Error("the member's own list was changed")
	}
}
