package operations

import (
	"context"
	"errors"
	"testing"

	"roundtable/fsm"
)

// handingOver adds a handoff from a to b at a step to the group's state.
func handingOver(g *group, step string) {
	g.Set(func(s *fsm.State) {
		s.Operations = []fsm.Operation{{
			ID: 7, Kind: fsm.KindHandoff, Handoff: &fsm.Handoff{To: "b", When: "now", From: "a", Epoch: 3}, Outcome: fsm.Running,
			Steps: []fsm.Step{{Name: step, Assignee: "a"}}, Deadline: 1 << 50,
		}}
	})
}

// TestCancel: an operation can be canceled only before any node is stopped. If it moves to the next step at the same
// moment, the entry is refused, since it names the step.
func TestCancel(t *testing.T) {
	for step, want := range map[string]*fsm.Refusal{
		fsm.StepValidate: nil, fsm.StepAwait: nil, fsm.StepStop: ErrLate, fsm.StepStart: ErrLate, fsm.StepVerify: ErrLate,
	} {
		s, peers := world()
		g := newGroup(s, peers)
		m := newMachine(t, g, "a", incA)
		handingOver(g, step)
		for range 2 { // a repeat is no error
			_, err := m.Cancel(t.Context(), 7, "key")
			if want == nil && err != nil || want != nil && !errors.Is(err, want) {
				t.Errorf("%s: %v", step, err)
			}
			o, _ := g.State.Operation(7)
			if want == nil && (o.Outcome != fsm.Canceled || o.Reason != "by an operator") || want != nil && o.Outcome != fsm.Running {
				t.Errorf("%s: %+v", step, o)
			}
		}
	}
	for _, next := range []string{fsm.StepAwait, fsm.StepStop} { // it moves on while the cancellation is on its way
		s, peers := world()
		g := newGroup(s, peers)
		m := newMachine(t, g, "a", incA)
		handingOver(g, fsm.StepValidate)
		g.Before = func(fsm.Command) error {
			g.Before = nil
			handingOver(g, next)
			return nil
		}
		_, err := m.Cancel(t.Context(), 7, "")
		o, _ := g.State.Operation(7)
		if late := next == fsm.StepStop; late && (!errors.Is(err, ErrLate) || o.Outcome != fsm.Running) || !late && (err != nil || o.Outcome != fsm.Canceled) {
			t.Errorf("on to %s meanwhile: %v, %s", next, err, o.Outcome)
		}
	}
	s, peers := world()
	g := newGroup(s, peers)
	m := newMachine(t, g, "a", incA)
	g.Before = func(c fsm.Command) error {
		if f, ok := c.(fsm.FinishOperation); !ok || f.Step == "" { // the state would accept any step
			t.Errorf("proposed: %+v", c)
		}
		return nil
	}
	if _, err := m.Cancel(t.Context(), 9, ""); !errors.Is(err, fsm.ErrOperation) {
		t.Errorf("an operation that nobody knows: %v", err)
	}
	g.Before = nil
	// This member lags: it must not cancel an operation at a step that it does not know.
	m.cluster = (lagging{g, func() { handingOver(g, fsm.StepStop) }})
	if _, err := m.Cancel(t.Context(), 7, ""); !errors.Is(err, ErrLate) {
		t.Errorf("an operation that was not known here yet: %v", err)
	}
}

// lagging catches up at a barrier.
type lagging struct {
	*group
	catch func()
}

func (l lagging) Barrier(context.Context) error {
	l.catch()
	return nil
}
