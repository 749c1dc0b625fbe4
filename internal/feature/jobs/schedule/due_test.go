package schedule

import (
	"testing"
	"time"

	"roundtable/fsm"
)

func TestAWaitDisplacesFirings(t *testing.T) {
	const minute, due = 60_000, 1_800_000_000_000
	l := &planner{at: time.UnixMilli(due + 5*minute)}
	settled := fsm.JobResult{Ended: l.millis(), Attempts: 1}
	for name, c := range map[string]struct {
		when fsm.JobSchedule
		last fsm.JobResult
		skip bool
		want uint64
	}{
		"every":          {fsm.JobSchedule{Every: minute}, settled, true, 5},
		"cron":           {fsm.JobSchedule{Cron: "* * * * *"}, settled, true, 5},
		"one catches up": {fsm.JobSchedule{Every: minute}, settled, false, 4},
		"on time":        {fsm.JobSchedule{Every: 5 * minute}, settled, false, 0},
		"slow finality":  {fsm.JobSchedule{Every: minute}, fsm.JobResult{Ended: l.millis(), Attempts: 1, Block: 9}, true, 0},
	} {
		j := fsm.Job{Spec: fsm.JobSpec{Kind: fsm.JobAction, When: c.when}, Due: due, Results: []fsm.JobResult{c.last}}
		if got := l.countMissedRuns(j, due, l.millis(), c.skip); got != c.want {
			t.Errorf("%s: got %d displaced firings, want %d", name, got, c.want)
		}
	}
}

func TestASkipDoesNotHideThatRunsWaitedForFinality(t *testing.T) {
	const minute, due = 60_000, 1_800_000_000_000
	l := &planner{at: time.UnixMilli(due + 2*minute)}
	j := fsm.Job{Spec: fsm.JobSpec{Kind: fsm.JobAction, When: fsm.JobSchedule{Every: minute}}, Due: due}
	j.Results = []fsm.JobResult{
		{Outcome: fsm.JobDone, Ended: l.millis(), Attempts: 1, Block: 9},
		{Outcome: fsm.JobSkipped, Ended: l.millis()},
	}
	if got := l.countMissedRuns(j, due, l.millis(), true); got != 0 {
		t.Errorf("got %d displaced firings, want 0", got)
	}
}
