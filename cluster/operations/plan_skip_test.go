package operations

import (
	"strings"
	"testing"
	"time"

	"roundtable/fsm"
)

// runningPlan is a plan whose decisions are applied to the state.
type runningPlan struct {
	*planned
	t *testing.T
}

func runPlan(t *testing.T, change ...func(*planned)) runningPlan {
	w := plans(change...)
	w.s.Plans = map[string]fsm.Plan{w.p.ID: w.p}
	w.s.Index = 100
	return runningPlan{w, t}
}

func (w runningPlan) apply(c fsm.Command) {
	w.t.Helper()
	next, result := w.s.Apply(fsm.Entry{Index: w.s.Index + 1, At: w.at.UnixMilli(), By: "a", Command: c})
	if result.Err != nil {
		w.t.Fatal(result.Err)
	}
	w.s = next
	w.p = next.Plans[w.p.ID]
}

// pass lets the leader decide once a minute. Each operation fails at once. It returns how many there were.
func (w runningPlan) pass(d time.Duration) (operations int) {
	w.t.Helper()
	for end := w.at.Add(d); w.at.Before(end); w.later(time.Minute) {
		view := newPlanView(planInput{state: w.s, peers: w.peers, at: w.at, since: w.since})
		if fire, _ := planFire(fireInput{planView: view, plan: w.p, id: "b" + w.at.Format("02-1504")}); fire != nil {
			w.apply(*fire)
		}
		for _, o := range w.s.RunningOperations() {
			operations++
			w.apply(fsm.FinishOperation{ID: o.ID, Step: o.Current().Name, Number: o.StepNumber(), Outcome: fsm.Failed})
		}
	}
	return operations
}

func nightly(p *fsm.Plan) { p.Every = (24 * time.Hour).Milliseconds() }

func TestASkipLeavesTheNewestRunDue(t *testing.T) {
	const day = 24 * time.Hour
	daily := testNow.UTC().Truncate(time.Hour)
	for name, change := range map[string]func(*fsm.Plan){
		"an interval": func(p *fsm.Plan) { nightly(p); p.Due = daily.Add(-3 * day).UnixMilli() },
		"a cron expression": func(p *fsm.Plan) {
			p.Every = 0
			p.Cron = daily.Format("0 15 * * *")
			p.Due = daily.Add(-400 * day).UnixMilli()
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := runPlan(t, plan(change))
			w.pass(10 * time.Minute)
			if w.p.Skipped != 1 || w.p.Count != 1 {
				t.Errorf("got %d skips and %d runs, want one of each", w.p.Skipped, w.p.Count)
			}
			if got := time.UnixMilli(w.p.FiredAt); !got.Equal(daily) {
				t.Errorf("got the run of %s, want that of %s", got.UTC(), daily)
			}
		})
	}
}

func TestASkipNamesOnlyAKnownReason(t *testing.T) {
	late := plan(func(p *fsm.Plan) { p.Late = (10 * time.Minute).Milliseconds() })
	newQuorum := seen(func(w *operationFixture) { w.since = w.at.Add(-time.Minute) })
	for want, change := range map[string]func(*planned){
		"backup 9, is still running":  started(9, fsm.Running, "b", 0),
		"backup 9, was still running": started(9, fsm.Done, "b", time.Second),
		"had no leader":               newQuorum,
		"could not start in time":     started(9, fsm.Done, "b", 30*time.Minute),
	} {
		got := plans(late, dueIn(-20*time.Minute), change).decide()
		if !strings.HasPrefix(got, "skip: ") || !strings.Contains(got, want) {
			t.Errorf("got %q, want a skip with %q", got, want)
		}
	}
}

func TestChangingAPlanGrantsNoRetries(t *testing.T) {
	save := func(w runningPlan) { w.apply(fsm.PutPlan{Plan: w.p}) }
	disable := func(w runningPlan) { w.apply(fsm.SetPlan{ID: w.p.ID, Disabled: true}) }
	enable := func(w runningPlan) { w.apply(fsm.SetPlan{ID: w.p.ID, Due: w.p.Due}) }
	for name, tc := range map[string]struct {
		before time.Duration // from the first try to the change
		change func(runningPlan)
		want   int // operations in all
	}{
		"no change":                    {time.Minute, func(runningPlan) {}, 3},
		"saved between two retries":    {2 * time.Minute, save, 3},
		"saved just after the last":    {10 * time.Minute, save, 3},
		"saved on the following day":   {9 * time.Hour, save, 3},
		"enabled just after the last":  {10 * time.Minute, enable, 3},
		"disabled for hours after one": {time.Minute, func(w runningPlan) { disable(w); w.pass(9 * time.Hour); enable(w) }, 1},
		"saved when the first try is forgotten": {10 * time.Minute, func(w runningPlan) {
			w.s.Operations = w.s.Operations[len(w.s.Operations)-1:]
			save(w)
		}, 3},
	} {
		t.Run(name, func(t *testing.T) {
			w := runPlan(t, plan(nightly), plan(func(p *fsm.Plan) { p.Tries = 2 }))
			got := w.pass(tc.before)
			tc.change(w)
			got += w.pass(3 * time.Hour)
			if got != tc.want {
				t.Errorf("got %d operations, want %d", got, tc.want)
			}
		})
	}
}

func TestEnablingAnEnabledPlanPostponesNothing(t *testing.T) {
	w := plans(plan(func(p *fsm.Plan) {
		p.Every = 0
		p.Due = 0
		p.Blocks = 1000
		p.DueBlock = 60
	}))
	w.head(50)
	w.s.Plans = map[string]fsm.Plan{"p": w.p}
	m := newMachine(t, newGroup(w.s, w.peers), "a", incA)
	if _, err := m.SetPlan(t.Context(), "p", false, ""); err != nil {
		t.Fatal(err)
	}
	s, _ := m.group.View()
	if got := s.Plans["p"].DueBlock; got != 60 {
		t.Errorf("got the due block %d, want 60", got)
	}
}
