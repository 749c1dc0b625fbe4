package status

import (
	"testing"

	"roundtable/chain/nodefiles"
	"roundtable/cluster/health"
)

func TestTheRangeThatARestoreMayUse(t *testing.T) {
	watch := health.WatchdogReport{History: nodefiles.HistoryReport{History: nodefiles.History{
		Kinds: nodefiles.Traces, Fit: nodefiles.BlockRange{From: 10, To: 50},
	}}}
	for name, c := range map[string]struct {
		report health.Report
		want   uint32
	}{
		"a node that is down":  {health.Report{Node: "failed", LIB: 60, Watch: watch}, 50},
		"a node that moved on": {health.Report{Node: "running", LIB: 60, Watch: watch}, 60},
		"a wrong fork":         {health.Report{Node: "running", LIB: 60, Watch: watch, Forked: true}, 0},
	} {
		if got := historyView(c.report); got.FitsTo != c.want {
			t.Errorf("%s: got %+v, want a range that ends at %d", name, got, c.want)
		}
	}
}
