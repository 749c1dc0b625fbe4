package schedule

import (
	"strings"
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

func TestAStoredJitterNeverReachesTheNextCronRun(t *testing.T) {
	const gap, first = 5 * 60_000, 1_800_000_000_000
	j := fsm.Job{Spec: fsm.JobSpec{ID: "a", When: fsm.JobSchedule{Cron: "*/5 * * * *"}, Jitter: 12 * gap}}
	for j.Due = first; j.Due < first+288*gap; j.Due += gap {
		if delay := firesAt(j) - j.Due; delay < 0 || delay >= gap {
			t.Fatalf("the run at %d is delayed by %d ms", j.Due, delay)
		}
	}
}

func TestAStoredCronThatIsNeverDueIsStuckWithTheCause(t *testing.T) {
	const due = 1_800_000_000_000
	l := &planner{at: time.UnixMilli(due)}
	for _, cron := range []string{"0 0 40W * *", "0 0 * * 1#6"} {
		d := l.fireWhenDue(fsm.Job{Spec: fsm.JobSpec{When: fsm.JobSchedule{Cron: cron}}, Due: due})
		if !d.stuck || !strings.Contains(d.waitReason, "invalid field") {
			t.Errorf("%s: got %+v, want it stuck with the cause", cron, d)
		}
	}
}
