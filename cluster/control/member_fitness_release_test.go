package control

import (
	"testing"

	"roundtable/cluster/health"
	"roundtable/fsm"
)

func TestPredatesRelease(t *testing.T) {
	s := &fsm.State{Lease: fsm.Lease{Epoch: 7, Holder: "a", Incarnation: "1", First: 100, Last: 99, Released: true}}
	for name, c := range map[string]struct {
		report health.Report
		want   bool
	}{
		"from before the gate closed": {health.Report{Incarnation: "1", NextEpoch: 7}, true},
		"from before the grant":       {health.Report{Incarnation: "1", NextEpoch: 1}, true},
		"from after the gate closed":  {health.Report{Incarnation: "1", NextEpoch: 8}, false},
		"from the next process":       {health.Report{Incarnation: "2", NextEpoch: 1}, false},
		"without the field":           {health.Report{Incarnation: "1"}, false},
	} {
		if got := predatesRelease(s, "a", c.report); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
