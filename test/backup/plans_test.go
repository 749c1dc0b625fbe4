package backup

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/drill/stall"
	"roundtable/fsm"
	"roundtable/test/box"
)

// TestPlans: a plan that is due every two seconds fires exactly once each time while one leader after another is killed, and a plan by blocks
// fires once per interval. Times without a leader are skipped or made up for once.
func TestPlans(t *testing.T) {
	t.Parallel()
	b := layOut(t, drill.Options{}, inFolder(t)).up()
	b.backup(fsm.CopiesSnapshot)
	const every = 2 * time.Second
	// The limit ends the tasks of a dead member.
	often := b.plan(wire.PlanRequest{ID: "often", Action: "sweep", Every: every.String(), Late: "30s", Limit: "15s"})
	blocks := b.plan(wire.PlanRequest{ID: "blocks", Action: "backup", Kind: fsm.CopiesSnapshot, Blocks: 8, Limit: "15s"})
	for range 3 {
		leader := b.Get(b.View().Leader)
		n := b.planned("often").Count
		box.Must(t, b.KillMember(t.Context(), leader))
		// The sweeps may queue behind a backup that waits a minute for the killed member, and behind a task of that member.
		b.Eventually(2*endTime, "the plan fires under the next leader", func(context.Context) error {
			if now := b.planned("often"); now.Count < n+2 {
				return fmt.Errorf("it fired %d times, and %d before: %+v", now.Count, n, now)
			}
			return nil
		})
		box.Must(t, b.StartMember(leader))
		b.fit()
	}
	b.Eventually(endTime, "the plan by blocks", func(context.Context) error {
		if now := b.planned("blocks"); now.Count < 3 {
			return fmt.Errorf("it fired %d times: %s", now.Count, now.Why)
		}
		return nil
	})
	for _, id := range []string{"often", "blocks"} {
		box.Call(t, box.Bind(b.API().UpdatePlan, id), wire.PlanPatch{Disabled: new(true)})
	}
	b.AwaitHealthy()
	now := b.planned("often")
	due, err := time.Parse(time.RFC3339, often.Due)
	box.Must(t, err)
	// The next due time after a firing is later than the firing: two operations for one due time would be closer together than that.
	b.once(now, fsm.KindSweep, func(o wire.Operation) string {
		at, err := time.Parse(time.RFC3339, o.Started)
		if err != nil || at.Before(due) {
			t.Errorf("operation %s was started at %s, and due at %s first: %v", o.ID, o.Started, often.Due, err)
		}
		return fmt.Sprint(at.Sub(due) / every)
	})
	b.once(b.planned("blocks"), fsm.KindBackup, func(o wire.Operation) string {
		if o.Outcome != "done" { // the killed member was working on it, and a sweep may have removed it since
			return ""
		}
		if one := b.record(o.Backup); one.Plan != "blocks" || one.Head < blocks.DueBlock {
			t.Errorf("backup %s of plan %q is of block %d; the first one was due at %d", one.ID, one.Plan, one.Head, blocks.DueBlock)
		}
		return ""
	})
	if most := (b.Head()-blocks.DueBlock)/8 + 1; b.planned("blocks").Count > uint64(most) {
		t.Errorf("the plan by blocks fired more than %d times", most)
	}
	t.Run("missed", func(t *testing.T) {
		b := b.in(t)
		// The interval outlasts the restart, so that only one run is missed.
		for id, policy := range map[string]string{"made-up": wire.CatchUp, "left-out": wire.SkipLate} {
			b.plan(wire.PlanRequest{ID: id, Action: "sweep", Every: "30s", Late: "1s", Missed: policy, Limit: limit})
		}
		b.Eventually(20*time.Second, "that all know of them", func(ctx context.Context) error {
			for _, m := range b.Members {
				if _, err := m.APIClient().Plan(ctx, "left-out"); err != nil {
					return err
				}
			}
			return nil
		})
		due, err := time.Parse(time.RFC3339, b.planned("made-up").Due)
		box.Must(t, err)
		for _, m := range b.Members {
			box.Must(t, b.KillMember(t.Context(), m))
		}
		time.Sleep(time.Until(due) + 3*time.Second) // no leader exists when it is due
		box.Must(t, b.Start())
		b.AwaitHealthy()
		b.Eventually(endTime, "what was missed", func(context.Context) error {
			if up, out := b.planned("made-up"), b.planned("left-out"); up.Count+up.Skipped == 0 || out.Count+out.Skipped == 0 {
				return errors.New("nothing became of it")
			}
			return nil
		})
		if up := b.planned("made-up"); up.Count < 1 || up.Skipped > 0 {
			t.Errorf("what is to be made up for fired %d times, and was skipped %d times: %s", up.Count, up.Skipped, up.Why)
		}
		if out := b.planned("left-out"); out.Skipped != 1 || !strings.Contains(out.Why, "due at") {
			// Too slow a restart misses the next due time too.
			box.ErrorUnlessStalledAt(t, []stall.Period{box.Since(due)},
				"what is to be left out fired %d times, and was skipped %d times: %s", out.Count, out.Skipped, out.Why)
		}
	})
	b.CheckSlots(true)
}

// fit waits until all members are fit, even during other operations.
func (b *sandbox) fit() {
	b.T.Helper()
	b.Eventually(endTime, "all members fit", func(ctx context.Context) error {
		o, err := b.Overview(ctx)
		if err != nil {
			return err
		}
		for _, m := range o.Members {
			if !m.Fit || !m.Alive {
				return fmt.Errorf("%s is not: %s", m.ID, m.Reason)
			}
		}
		return nil
	})
}

// plan creates a plan and returns it.
func (b *sandbox) plan(r wire.PlanRequest) wire.Plan {
	b.T.Helper()
	return box.Call(b.T, b.API().CreatePlan, r).Plan
}

// planned returns the current state of a plan.
func (b *sandbox) planned(id string) wire.Plan {
	b.T.Helper()
	return box.Call(b.T, b.API().Plan, id)
}

// once fails unless a plan started exactly one operation per firing and at most one per due time; due returns an operation's due time, "" if unknown.
func (b *sandbox) once(p wire.Plan, kind string, due func(wire.Operation) string) {
	b.T.Helper()
	n, seen := uint64(0), map[string]string{}
	for _, o := range b.Operations(kind) {
		if o.Plan != p.ID {
			continue
		}
		n++
		if at := due(o); at != "" && seen[at] != "" {
			b.T.Errorf("%s fired twice for %s: operations %s and %s", p.ID, at, seen[at], o.ID)
		} else {
			seen[at] = o.ID
		}
	}
	if n != p.Count {
		b.T.Errorf("%s fired %d times, and started %d operations", p.ID, p.Count, n)
	}
	b.T.Logf("%s fired %d times, and was skipped %d times: %s", p.ID, p.Count, p.Skipped, p.Why)
}
