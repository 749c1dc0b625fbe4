package sim_test

import (
	"context"
	"fmt"
	"slices"
	"time"

	"roundtable/cluster/control"
	"roundtable/cluster/operations"
	"roundtable/fsm"
)

// maxIdle is how long a step may go without progress.
const maxIdle = 2 * time.Minute

// overlap draws an operation and two things that fall into it, such as a member that stays away for longer than maxIdle.
// It must end a schedule: a request in a step with Settle is expected to succeed.
func overlap(d dice) []step {
	command := func() step {
		return pick(d.Rand,
			operation(d)[0],
			step{Kind: "rollout", Way: pick(d.Rand, "good", "good", badConfig), For: d.between(time.Second, 20*time.Second)},
			step{Kind: "backup", Who: d.anyone(), Way: pick(d.Rand, fsm.CopiesData, fsm.CopiesSnapshot)})
	}
	away := step{Kind: "kill", Who: pick(d.Rand, "busy", "busy", d.anyone()), For: span(maxIdle + 20*time.Second)}
	cancel := step{Kind: "cancel", Who: d.anyone()}
	others := []step{
		pick(d.Rand, away, away, step{Kind: "handoff", Who: d.anyone(), To: "busy", When: "now"}, storm(d)[0]),
		pick(d.Rand, cancel, command()),
	}
	d.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	others[0].After, others[1].After = d.between(0, 8*time.Second), d.between(0, 4*time.Second)
	return append([]step{command()}, others...)
}

// busy returns the member on which an operation is working, or else a standby.
func (w *world) busy() *member {
	if s := w.newest(); s != nil {
		for _, o := range s.RunningOperations() {
			if m := w.named(o.Current().Assignee); m != nil && o.Handoff == nil {
				return m
			}
		}
	}
	return w.who("standby")
}

// changeConfig changes the files of all members. A bad change is corrected at the end of the step.
func (w *world) changeConfig(st step, _ *member) (func() error, error) {
	offer := func(config string) {
		for _, m := range w.members {
			m.homeNow.offer(config)
		}
	}
	good := fmt.Sprint("c", time.Now().UnixMilli())
	if st.Way != badConfig {
		offer(good)
		return nil, nil
	}
	offer(badConfig)
	return func() error { offer(good); return nil }, nil
}

// awaitsRollout reports whether a configuration must still reach a member by itself: no operator has canceled it.
func (w *world) awaitsRollout(s *fsm.State, m *member) bool {
	offer := m.homeNow.View().OfferedConfig
	return w.sched.Overlaps && offer != "" && !slices.ContainsFunc(s.Operations, func(o fsm.Operation) bool {
		return o.Rolling() && o.Roll.Configs[m.id] == offer && (o.Outcome == fsm.Canceled || o.Roll.Cancel)
	})
}

// request makes a request of a member. It may be refused, or get no answer.
func (w *world) request(asked *member, call func(context.Context) (uint64, error)) {
	if asked.up() {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		index, err := call(ctx)
		w.note("asked at %s: entry %d, %v", asked.id, index, err)
	}
}

func (w *world) startBackup(st step, asked *member) (func() error, error) {
	w.request(asked, func(ctx context.Context) (uint64, error) {
		return asked.operations.StartTask(ctx, fsm.KindBackup, fsm.Task{Copies: st.Way}, operations.RequestOptions{})
	})
	return nil, nil
}

func (w *world) cancelOperation(_ step, asked *member) (func() error, error) {
	if s := w.newest(); s != nil && len(s.RunningOperations()) > 0 {
		w.request(asked, func(ctx context.Context) (uint64, error) {
			return asked.operations.Cancel(ctx, s.RunningOperations()[0].ID, "")
		})
	}
	return nil, nil
}

// progress is how far an operation has come, and since when.
type progress struct {
	state string
	since time.Time
}

// checkProgress fails a schedule in which an operation's step idles. Scripts, which have no steps, wait on purpose.
func (w *world) checkProgress() {
	s := w.newest()
	if s == nil || len(w.sched.Steps) == 0 {
		return
	}
	for _, o := range s.RunningOperations() {
		state := fmt.Sprintf("step %d, %s", o.StepNumber(), o.Current().Name)
		for _, p := range o.Current().Assignments {
			state += fmt.Sprintf(", %s at %d%%: %s", p.Member, p.Percent, control.WithoutNumbers(p.Text))
		}
		if last := w.progress[o.ID]; state != last.state {
			w.progress[o.ID] = progress{state, time.Now()}
		} else if time.Since(last.since) > maxIdle {
			w.fail(fmt.Errorf("%s %d has idled for %s at %s", o.Kind, o.ID, maxIdle, state))
		}
	}
}
