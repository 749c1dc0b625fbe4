package status

import (
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

func TestARecoveryIsAdvisedOnlyIfNoHistoryHasAMajority(t *testing.T) {
	f := newFixture(t)
	f.report(func(r *health.Report) { r.DisagreesWith, r.LogProblem = "a", "it contradicts the log of a" }, "b")
	if got, want := f.alert(wire.AlertHistoriesDiffer, "").Hint, "roundtable raft --all"; got != want {
		t.Errorf("with a leader: got the hint %q, want %q", got, want)
	}
	f.lead("")
	f.Led = false
	if got, want := f.alert(wire.AlertHistoriesDiffer, ""), "recover --lost a,c,w"; !strings.HasSuffix(got.Text, want) {
		t.Errorf("on another host than the survivor's: got %+v, want a text that ends with %q", got, want)
	}
	f.report(func(r *health.Report) { r.Committed = 9 }, "a")
	f.State, f.Servers = fsm.New(), []wire.RaftPeer{{ID: "a"}, {ID: "b"}, {ID: "c"}}
	if got, want := f.alert(wire.AlertHistoriesDiffer, "").Hint, "roundtable recover --lost b,c"; got != want {
		t.Errorf("after a restart of the survivor: got the hint %q, want %q", got, want)
	}
}
