package schedule_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/fsm"
	"roundtable/jobs/runner"
)

func TestTheLeaderFiresOnTimeUnlessItsClockIsOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 0, t.TempDir())
		defer w.end()
		w.execute = func(_ context.Context, _ *process, a runner.Attempt) runner.Result {
			if delay := time.Since(time.UnixMilli(a.Job.Firing.Trigger.At)); delay > 5*time.Millisecond {
				t.Errorf("it started %s after its due time", delay)
			}
			return runner.Result{End: fsm.EndFinal}
		}
		for _, id := range members {
			w.start(id)
		}
		w.lead("a")
		before, _ := w.processes["a"].View()
		time.Sleep(time.Hour)
		if after, _ := w.processes["a"].View(); after.Index-before.Index > 121 {
			t.Errorf("got %d entries in an hour without a job, want two confirmations a minute", after.Index-before.Index)
		}
		spec := periodic
		spec.When.Every = 1234
		w.add(spec)
		w.lead("b")
		time.Sleep(12_400 * time.Millisecond)
		w.locked(func() { w.clockOff = true })
		time.Sleep(time.Minute)
		if got := w.job(spec.ID).Counts; got != (fsm.JobCounts{Done: 10}) {
			t.Errorf("%+v", got)
		}
	})
}
