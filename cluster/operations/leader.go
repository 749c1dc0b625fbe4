package operations

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"roundtable/cluster/control"
	"roundtable/fsm"
	"roundtable/internal/logkey"
)

// operationLeader proposes the decisions of planRolling and planTask.
//
// It calls Config.Hold with "plan "+step before it proposes a decision for an operation at that step.
type operationLeader struct {
	*Coordinator
	refused map[uint64]uint64 // count of refused handoffs per operation; part of the idempotency key
	logged  map[uint64]string // by operation: last logged reason for waiting, without numbers
}

const (
	// planInterval is how often an operation is rechecked without a state change, since members' reports are not part
	// of the state.
	planInterval   = 250 * time.Millisecond
	leaderClockOff = "the leader's clock is off"
)

func (*operationLeader) Name() string { return "operations" }

// Reconcile plans every running rolling and backup operation.
func (c *operationLeader) Reconcile(ctx context.Context, s *fsm.State) (time.Duration, error) {
	nextRun := time.Duration(0)
	var errs error
	reasons := map[uint64]string{}
	for _, o := range s.RunningOperations() {
		plan := planTask
		switch {
		case o.Rolling():
			plan = planRolling
		case o.Task == nil:
			continue
		}
		nextRun = planInterval
		if c.clockOff() {
			reasons[o.ID] = leaderClockOff
			continue
		}
		in := c.currentInput(s, o)
		d := serializeHalts(in, plan(in))
		if d.wait != "" {
			if d.isProblem {
				reasons[o.ID] = d.wait
			}
			continue
		}
		if c.hold("plan " + o.Current().Name) {
			nextRun = control.HoldWait
			continue
		}
		errs = errors.Join(errs, c.proposeDecision(ctx, s, o, d))
	}
	c.recordWaits(s, reasons)
	return nextRun, errs
}

func (c *operationLeader) recordWaits(s *fsm.State, reasons map[uint64]string) {
	c.waiting.set(reasons)
	for id, reason := range reasons {
		if control.WithoutNumbers(reason) != c.logged[id] {
			c.log.Info("operation waits", "operation", id, logkey.Reason, reason)
			c.logged[id] = control.WithoutNumbers(reason)
		}
	}
	maps.DeleteFunc(c.logged, func(id uint64, _ string) bool {
		o, ok := s.Operation(id)
		return !ok || o.Outcome != fsm.Running
	})
}

func (c *operationLeader) proposeDecision(ctx context.Context, s *fsm.State, o fsm.Operation, d decision) error {
	var command fsm.Command
	key := ""
	switch {
	case d.advance != nil:
		command = *d.advance
	case d.finish != nil:
		command = *d.finish
		c.log.Info("operation ends", "operation", o.ID, "kind", o.Kind, "outcome", d.finish.Outcome, logkey.Reason, d.finish.Reason)
	case d.giveUp != nil:
		command = *d.giveUp
	case d.crash != nil:
		command = *d.crash
	case d.failTrial != nil:
		command = *d.failTrial
	case d.cancel != nil:
		command = *d.cancel
		c.log.Warn("operation is canceled", "operation", o.ID, "kind", o.Kind, logkey.Reason, d.cancel.Reason)
	case d.handoff != "":
		parent := o.ID
		if !o.Disruptive() { // only an operation that may stop nodes can have children
			parent = 0
		}
		command = control.NewHandoff(d.handoff, plannerHandoffTiming, parent, c.now())
		key = c.handoffKey(s, o)
	default:
		return nil
	}
	refusal, err := c.proposeFor(ctx, o, command, key)
	if refusal && d.handoff != "" {
		c.refused[o.ID]++
	}
	return err
}

// proposeFor proposes a command for an operation and reports whether the state machine refused it. A refusal means that
// the decision was outdated, so the next run decides again. A refusal after the deadline expires the operation.
func (c *operationLeader) proposeFor(ctx context.Context, o fsm.Operation, command fsm.Command, key string) (refusal bool, err error) {
	err = control.Propose(ctx, c.cluster, command, key)
	if !control.OnlyRefusals(err) {
		return false, err
	}
	c.log.Debug("refused", "operation", o.ID, logkey.Err, err)
	s, _ := c.cluster.View()
	overdue := c.now().UnixMilli() > max(o.Deadline, c.planView(s, o).stabilityDeadline())
	if overdue && !c.currentInput(s, o).quorumIsNew() && !awaitsBlock(o) {
		err = control.Expire(ctx, c.cluster, o)
	}
	return true, err
}

// handoffKey returns the idempotency key of a handoff attempt. It is the same for every leader and every retry, but
// changes after a refusal, since a refused key stays refused.
func (c *operationLeader) handoffKey(s *fsm.State, o fsm.Operation) string {
	newest := uint64(0)
	for _, child := range s.Operations {
		if child.Parent == o.ID || (!o.Disruptive() && child.Handoff != nil) {
			newest = max(newest, child.ID)
		}
	}
	return fmt.Sprintf("rolling-%d-%d-%d-%d", o.ID, o.StepNumber(), newest, c.refused[o.ID])
}
