package operations

import (
	"context"
	"errors"
	"fmt"

	"roundtable/fsm"
)

// ErrLate is the refusal of a cancellation after the last safe moment.
var ErrLate = &fsm.Refusal{
	Rule: "operation.late", Message: "the operation has gone too far to be canceled", Hint: "wait until it ends or times out, then undo it with another operation",
}

// Cancel ends an operation if that is safe: before any node is stopped, a rolling operation after the current member, a
// copy of a node's data once the node is back. Otherwise it returns ErrLate. Repeating it is no error.
func (m *Coordinator) Cancel(ctx context.Context, id uint64, _ string) (uint64, error) {
	for {
		s, _ := m.cluster.View()
		o, ok := s.Operation(id)
		if !ok { // this member may lag
			if err := m.cluster.Barrier(ctx); err != nil {
				return 0, err
			}
			s, _ = m.cluster.View()
			o, ok = s.Operation(id)
		}
		step := o.Current().Name
		switch {
		case !ok:
			return 0, &fsm.Refusal{Rule: fsm.ErrOperation.Rule, Message: fmt.Sprintf("%s: %d", fsm.ErrOperation.Message, id), Hint: fsm.ErrOperation.Hint}
		case o.Outcome == fsm.Canceled:
			return s.Index, nil
		case o.Outcome != fsm.Running:
			return 0, &fsm.Refusal{Rule: fsm.ErrEnded.Rule, Message: fmt.Sprintf("%s: operation %d is %s", fsm.ErrEnded.Message, id, o.Outcome)}
		case o.Rolling() || o.Task != nil:
			reason := "by an operator"
			if o.Rolling() {
				reason += ", " + through(s, o)
			}
			index, err := m.cluster.Propose(ctx, fsm.CancelOperation{ID: id, Reason: reason}, "")
			if errors.Is(err, fsm.ErrStep) {
				return 0, &fsm.Refusal{Rule: ErrLate.Rule, Message: fmt.Sprintf("%s: %s %d is at %q", ErrLate.Message, o.Kind, id, step), Hint: ErrLate.Hint}
			}
			if errors.Is(err, fsm.ErrEnded) && ctx.Err() == nil {
				continue // it ended meanwhile: look again
			}
			return index, err
		case step != fsm.StepValidate && step != fsm.StepAwait:
			return 0, &fsm.Refusal{Rule: ErrLate.Rule, Message: fmt.Sprintf("%s: %s %d is at %q", ErrLate.Message, o.Kind, id, step), Hint: ErrLate.Hint}
		}
		// The step makes this atomic: if the holder moves on to the next step meanwhile, the state refuses the entry, and
		// we look again.
		index, err := m.cluster.Propose(ctx, fsm.FinishOperation{ID: id, Step: step, Outcome: fsm.Canceled, Reason: "by an operator"}, "")
		if !errors.Is(err, fsm.ErrStep) || ctx.Err() != nil {
			return index, err
		}
	}
}
