package jobs

import (
	"slices"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/fsm"
)

func TestARangeJobIsBehindOnlyIfItShouldHaveRun(t *testing.T) {
	daily := fsm.JobSchedule{Every: day.Milliseconds()}
	for name, c := range map[string]struct {
		when        fsm.JobSchedule
		jitter, lag time.Duration
		want        bool
	}{
		"it follows another job": {when: fsm.JobSchedule{Follows: "claim"}, lag: 12 * time.Hour},
		"within its jitter":      {when: daily, jitter: 2 * time.Hour, lag: day + time.Hour},
		"beyond its jitter":      {when: daily, jitter: 2 * time.Hour, lag: day + 3*time.Hour, want: true},
		"without a jitter":       {when: daily, lag: day + time.Hour, want: true},
	} {
		s, j := healthyCluster()
		claim := *j
		claim.Spec.ID = "claim"
		s.State.Jobs["claim"] = claim
		j.Spec.When = c.when
		j.Spec.Jitter = c.jitter.Milliseconds()
		j.Spec.Range = fsm.RangeSpec{Piece: 1000, Parallel: 1}
		j.Cursor = testLIB - uint32(2*c.lag.Seconds())
		alerts := evaluate(newTracker(t), s, j)
		got := slices.ContainsFunc(alerts, func(a wire.Alert) bool { return a.Code == wire.AlertJobBehind })
		if got != c.want {
			t.Errorf("%s: got %+v, want job_behind: %v", name, alerts, c.want)
		}
	}
}
