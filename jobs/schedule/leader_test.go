package schedule_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/fsm"
	"roundtable/jobs/runner"
	"roundtable/jobs/schedule"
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

// alternateLeaders moves the leadership among some members every 2 s.
func (w *world) alternateLeaders(d time.Duration, ids ...string) {
	for turn := range int(d / (2 * time.Second)) {
		w.lead(ids[turn%len(ids)])
		time.Sleep(2 * time.Second)
	}
}

func TestSilenceOutlivesLeadersButNotTheQuorum(t *testing.T) {
	for name, quorumBreaks := range map[string]bool{"the leadership moves": false, "the quorum breaks": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, 0, t.TempDir())
				defer w.end()
				w.execute = func(ctx context.Context, _ *process, _ runner.Attempt) runner.Result {
					<-ctx.Done()
					return runner.Result{End: fsm.EndFinal}
				}
				abandoned := false
				w.applied = func(_, _ *fsm.State, e fsm.Entry) {
					if _, ok := e.Command.(fsm.AbandonAttempt); ok {
						abandoned = true
					}
				}
				for _, id := range members {
					w.start(id)
				}
				w.lead("a")
				spec := periodic
				spec.When.Every = 1000
				spec.Member = "c"
				w.add(spec)
				time.Sleep(2 * time.Second)
				w.cutOff("c", true)
				w.alternateLeaders(schedule.Silence/2, "a", "b")
				if quorumBreaks {
					w.cutOff("a", false)
					w.cutOff("b", false)
				}
				w.alternateLeaders(schedule.Silence-time.Second, "a", "b")
				w.locked(func() {
					if abandoned == quorumBreaks {
						t.Errorf("abandoned: got %t, want %t", abandoned, !quorumBreaks)
					}
				})
			})
		})
	}
}
