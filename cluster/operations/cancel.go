package operations

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"roundtable/fsm"
)

// ErrLate is returned when it is too late to cancel an operation safely.
var ErrLate = &fsm.Refusal{
	Rule: "operation.late", Message: "the operation has gone too far to be canceled", Hint: "wait until it ends or times out, then undo it with another operation",
}

// cancelGrace is how long a canceled operation waits for a member to bring its node back up. After that, the operation
// ends and the member continues on its own.
const cancelGrace = 30 * time.Second

// Cancel ends an operation: within cancelGrace if it is keeping a node stopped, else at once. It returns ErrLate
// for a handoff that is moving production and for a hard fork at or near its block, because finishing is safer.
// Cancel is idempotent.
func (m *Coordinator) Cancel(ctx context.Context, id uint64, _ string) (uint64, error) {
	for {
		s, _ := m.cluster.View()
		o, ok := s.Operation(id)
		if !ok { // this member's state may be behind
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
			index, err := m.cluster.Propose(ctx, m.cancellation(s, o), "")
			if errors.Is(err, fsm.ErrStep) {
				return 0, &fsm.Refusal{Rule: ErrLate.Rule, Message: fmt.Sprintf("%s: %s %d is at %q", ErrLate.Message, o.Kind, id, step), Hint: ErrLate.Hint}
			}
			if errors.Is(err, fsm.ErrEnded) && ctx.Err() == nil {
				continue // it just finished, so check again
			}
			return index, err
		case step != fsm.StepValidate && step != fsm.StepAwait:
			return 0, &fsm.Refusal{Rule: ErrLate.Rule, Message: fmt.Sprintf("%s: %s %d is at %q", ErrLate.Message, o.Kind, id, step), Hint: ErrLate.Hint}
		}
		// Naming the step makes this atomic: if the handoff advances meanwhile, the state machine refuses the entry,
		// and we check again.
		index, err := m.cluster.Propose(ctx, fsm.FinishOperation{ID: id, Step: step, Outcome: fsm.Canceled, Reason: "by an operator"}, "")
		if !errors.Is(err, fsm.ErrStep) || ctx.Err() != nil {
			return index, err
		}
	}
}

// cancellation returns the command that cancels a rolling or backup operation. If EndBy is 0, the state machine refuses
// it during steps that must not be interrupted.
func (m *Coordinator) cancellation(s *fsm.State, o fsm.Operation) fsm.CancelOperation {
	c := fsm.CancelOperation{ID: o.ID, Reason: canceledText(s, o), EndBy: m.now().Add(cancelGrace).UnixMilli()}
	step := o.Current().Name
	head := m.headNum(s)
	awaitsFork := (step == fsm.StepArm || step == fsm.StepFork) && len(o.Roll.Done) == 0
	atFork := awaitsFork && (head == 0 || head+minForkLeadBlocks > o.Roll.Upgrade.AtBlock)
	if atFork {
		c.EndBy = 0
	}
	return c
}

// cancelIsDue reports whether a canceled operation's grace period is over.
func (p *planView) cancelIsDue() bool { return p.op.EndBy != 0 && p.millis() > p.op.EndBy }

// canceledText describes the state that an operation leaves behind if it ends now.
func canceledText(s *fsm.State, o fsm.Operation) string {
	text := "by an operator"
	step := o.Current()
	list := func(prefix string, ids []string) {
		if len(ids) > 0 {
			text += prefix + strings.Join(ids, ", ")
		}
	}
	traits := fsm.TraitsOfStep(step.Name)
	interrupted := traits.Stops && traits.Halts && !step.Finished()
	if r := o.Roll; r != nil {
		text += fmt.Sprintf(", %d of %d were done", len(r.Done), len(r.Members))
		list(": ", r.Done)
		list("; rolled back: ", r.Undone)
		list("; not done: ", slices.DeleteFunc(s.RemainingMembers(o), func(id string) bool {
			return slices.Contains(r.Undone, id) || (interrupted && id == step.Assignee)
		}))
		if holder := s.Lease.Holder; step.Name == fsm.StepHandOver && o.ChangedAt(holder) != 0 {
			text += "; " + holder + " stays the holder, with the change, until you run roundtable handoff MEMBER"
		}
	}
	if interrupted {
		text += fmt.Sprintf("; %s was interrupted at %q, and its node is not known to be back", step.Assignee, step.Name)
	}
	return text
}
