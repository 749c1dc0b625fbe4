package status

import (
	"testing"

	"roundtable/api/wire"
	"roundtable/cluster/health"
)

func TestARecoveryIsAdvisedOnlyIfNoHistoryHasAMajority(t *testing.T) {
	f := newFixture(t)
	f.report(func(r *health.Report) { r.DisagreesWith, r.LogProblem = "a", "it contradicts the log of a" }, "b")
	if got, want := f.alert(wire.AlertHistoriesDiffer, "b").Hint, "roundtable raft --all"; got != want {
		t.Errorf("with a leader: got the hint %q, want %q", got, want)
	}
	f.report(func(r *health.Report) { r.Committed = 9 }, "c")
	f.lead("")
	f.Led = false
	if got, want := f.alert(wire.AlertHistoriesDiffer, "b").Hint, "roundtable recover --lost a,b,w"; got != want {
		t.Errorf("without a leader: got the hint %q, want %q", got, want)
	}
}
