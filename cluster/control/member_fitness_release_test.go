package control

import (
	"testing"
	"time"

	"roundtable/cluster/health"
	"roundtable/fsm"
)

func TestPredatesRelease(t *testing.T) {
	released := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	s := &fsm.State{
		Lease:   fsm.Lease{Epoch: 7, Holder: "a", Incarnation: "1", First: 100, Last: 99, Released: true},
		History: []fsm.Event{{Kind: "lease.released", Subject: "a", At: released.UnixMilli()}},
	}
	for _, c := range []struct {
		name  string
		after time.Duration // from the release to the report, by the member's clock
		want  bool
	}{
		{"the report is from just before the release", -300 * time.Millisecond, true},
		{"it is from after the release", time.Millisecond, false},
		{"the member's clock has been set back since", -time.Hour, false},
	} {
		r := health.Report{Incarnation: "1", At: released.Add(c.after).UnixMilli()}
		if got := predatesRelease(s, "a", r); got != c.want {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}
