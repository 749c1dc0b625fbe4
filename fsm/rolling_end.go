package fsm

import "slices"

// ReportOperation reports a member's progress in the current step, or its result. Since version 3.
type ReportOperation struct {
	ID          uint64 `json:"id"`
	Number      int    `json:"number"`
	Member      string `json:"member"`
	Incarnation string `json:"incarnation"` // must be the member's current one; older processes are refused
	Percent     int    `json:"percent,omitempty"`
	Text        string `json:"text,omitempty"`
	Ended       bool   `json:"ended,omitempty"`
	Fault       string `json:"fault,omitempty"` // only in the final report of a failed part

	Stored  *BackupContents `json:"stored,omitempty"`  // in StepStore's final report: what the backup contains; version 4
	Damaged bool            `json:"damaged,omitempty"` // Fault reports a damaged backup; version 4
	Summary string          `json:"summary,omitempty"` // as in Assignment; version 6
	Cause   Cause           `json:"cause,omitempty"`   // as in Assignment; version 6

	Deadline  int64 `json:"deadline,omitempty"`  // extends the step's deadline, as work progresses; version 7
	Remaining int64 `json:"remaining,omitempty"` // repository size in bytes when StepSweep ends; version 11
}

// CancelOperation ends a rolling operation immediately if no node is stopped, or else after the current member's step.
// Without EndBy, it is refused during a rollback or after a hard fork has been armed. Since version 3.
type CancelOperation struct {
	ID     uint64 `json:"id"`
	Reason string `json:"reason,omitempty"`
	// EndBy is when the leader ends the operation even if a member has not finished, in Unix ms. If it is set, the
	// cancellation is accepted at any step. Since version 8.
	EndBy int64 `json:"end_by,omitempty"`
}

func (ReportOperation) Kind() string { return "operation.report" }

func (CancelOperation) Kind() string { return "operation.cancel" }

func (c ReportOperation) minVersion() uint32 {
	return max(versionIf(4, c.Stored != nil || c.Damaged), versionIf(detailsVersion, c.Summary != "" || c.Cause != ""),
		versionIf(7, c.Deadline != 0), versionIf(backupCostSince, c.Remaining != 0),
		versionIf(SnapshotCutsSince, c.Stored != nil && c.Stored.Needs != 0))
}

func (c CancelOperation) minVersion() uint32 { return versionIf(8, c.EndBy != 0) }

func (c ReportOperation) clipped() Command {
	c.Text = truncate(c.Text, maxPartText)
	c.Fault = clip(c.Fault)
	c.Summary = truncate(c.Summary, maxPartText)
	return c
}

func (c CancelOperation) clipped() Command {
	c.Reason = clip(c.Reason)
	return c
}

func (c ReportOperation) apply(s *State, e Entry) error {
	if c.Number == 0 {
		return ErrStep.with("a report must specify its step")
	}
	o, err := s.operationAtStep(c.ID, c.Number)
	if err != nil {
		return err
	}
	part, ok := o.Current().AssignmentOf(c.Member)
	switch {
	case !ok:
		return ErrStep.with("%q does not take part in step %d of operation %d", c.Member, c.Number, c.ID)
	case part.Ended != 0:
		return ErrStep.with("%q has already finished its part of step %d of operation %d", c.Member, c.Number, c.ID)
	case c.Incarnation == "" || s.Members[c.Member].Incarnation != c.Incarnation:
		return ErrIncarnation.with("%q now has a different incarnation", c.Member)
	case c.Percent < 0 || c.Percent > 100 || (c.Fault != "" && !c.Ended):
		return ErrStep.with("progress must be 0 to 100 %%, and only the final report can have a fault")
	case c.Deadline != 0 && (o.Strict || c.Deadline-MaxTask > e.At):
		return ErrDeadline.with("the limit of operation %d cannot be extended to %d", c.ID, c.Deadline)
	}
	if o.Task != nil {
		if err := s.reportTask(o, c, e); err != nil {
			return err
		}
	} else if c.Stored != nil || c.Damaged {
		return ErrStep.with("operation %d is not a backup operation", c.ID)
	}
	part.Percent = c.Percent
	part.Text = truncate(c.Text, maxPartText)
	part.Cause = Cause(truncate(string(c.Cause), maxPartText))
	if c.Ended {
		part.Ended = max(e.At, 1)
		part.Fault = clip(c.Fault)
		part.Summary = truncate(c.Summary, maxPartText)
	}
	if err := s.changeOperation(c.ID, "", func(o *Operation) {
		o.Deadline = max(o.Deadline, c.Deadline)
		o.report(part, e.At)
	}); err != nil {
		return err
	}
	s.beginTrial(c.ID, c.Member)
	if c.Fault != "" {
		s.addHistory(e, "operation.fault", c.Member, "%s %d: %s: %s", o.Kind, o.ID, o.Current().Name, c.Fault)
	}
	return nil
}

// report records a part of the current step. When the step is over, the deadline is extended so that the leader can
// start the next one. Even if the member's clock is wrong, the deadline never moves earlier, and the extension is
// bounded.
func (o *Operation) report(part Assignment, at int64) {
	step := o.Current()
	wasOver := step.Finished()
	step.Assignments = slices.Clone(step.Assignments)
	step.Assignments[slices.IndexFunc(step.Assignments, func(p Assignment) bool { return p.Member == part.Member })] = part
	o.Steps = slices.Clone(o.Steps)
	o.Steps[len(o.Steps)-1] = step
	if !wasOver && step.Finished() {
		more := int64(PlanTime)
		if !o.Disruptive() {
			more = MaxStep // another operation may have to finish first
		}
		o.Deadline = min(max(o.Deadline, at+more), o.Deadline+more)
	}
	if o.Roll != nil {
		r := *o.Roll
		if part.Ended != 0 && part.Fault == "" {
			r.markDone(step.Name, part.Member)
		}
		o.Roll = &r
	}
}

func (r *Roll) markDone(step, member string) {
	switch traits := TraitsOfStep(step); {
	case traits.Applies():
		r.Done = append(slices.Clip(slices.Clone(r.Done)), member)
	case traits.Undoes:
		r.Undone = append(slices.Clip(slices.Clone(r.Undone)), member)
	}
}

// IsNoOpUpgrade reports whether an upgrade is a no-op, because all its members already report that version.
func (s *State) IsNoOpUpgrade(o Operation) bool {
	if o.Kind != KindUpgrade {
		return false
	}
	return !slices.ContainsFunc(s.RemainingMembers(o), func(id string) bool {
		h := s.Homes[id]
		return h.Reported.Tag != o.Roll.Upgrade.Tag || (h.Tag != "" && h.Tag != h.Reported.Tag)
	})
}

// checkFinish refuses an invalid outcome for a rolling operation. Done requires that all members are finished and that
// a hard fork is at its resume step; an upgrade with nothing to do is also done. Canceled requires that an operator
// canceled it and, without EndBy, that no node is stopped.
func (s *State) checkFinish(o Operation, c FinishOperation) error {
	step := o.Current()
	switch {
	case c.Number != o.StepNumber():
		return ErrStep.with("operation %d is at step %d, not %d", o.ID, o.StepNumber(), c.Number)
	case c.Outcome == Canceled && o.EndBy == 0 && (!o.Roll.Cancel || step.hasFailed()):
		return ErrStep.with("a rolling operation must be canceled with %s", CancelOperation{}.Kind())
	case c.Outcome != Done, step.Name == StepValidate && s.IsNoOpUpgrade(o):
		return nil
	case o.Roll.Fault != "" || len(s.RemainingMembers(o)) > 0 || len(o.Roll.Crashed) > 0 || o.Roll.Verdict != nil:
		return ErrStep.with("operation %d has unfinished members", o.ID)
	case o.Roll.Upgrade != nil && o.Roll.Upgrade.HardFork && step.Name != StepResume:
		return ErrStep.with("a hard fork completes at step %q, not at %q", StepResume, step.Name)
	}
	return nil
}

func (c CancelOperation) apply(s *State, e Entry) error {
	o, err := s.operationAtStep(c.ID, 0)
	if err != nil {
		return err
	}
	if c.EndBy != 0 {
		return s.cancelBy(o, c, e)
	}
	if o.Task != nil {
		return s.cancelTask(o, c, e)
	}
	step := o.Current()
	switch {
	case o.Roll.Fault != "" || (stepStopsNodes(step.Name) && step.Faults() != ""):
		return ErrStep.with("operation %d is being rolled back, or will end by itself", c.ID)
	case step.Name == StepArm || step.Name == StepFork || step.Name == StepResume:
		return ErrStep.with("operation %d is a hard fork that is already under way", c.ID)
	case !stepStopsNodes(step.Name) || step.Finished():
		return s.endOperation(e, c.ID, "", Canceled, c.Reason)
	case o.Roll.Cancel:
		return nil
	}
	s.addHistory(e, "operation.cancel", "", "%s %d stops after %s", o.Kind, o.ID, step.Assignee)
	return s.changeOperation(c.ID, "", func(o *Operation) {
		r := *o.Roll
		r.Cancel = true
		o.Roll = &r
	})
}

// cancelBy cancels an operation at any step. It waits until EndBy only if a node has to be brought back up.
func (s *State) cancelBy(o Operation, c CancelOperation, e Entry) error {
	step := o.Current()
	switch {
	case !stepStopsNodes(step.Name) || step.Name == StepFork || (!step.hasFailed() && step.Name != StepReplace):
		return s.endOperation(e, c.ID, "", Canceled, c.Reason)
	case o.EndBy != 0:
		return nil
	}
	s.addHistory(e, "operation.cancel", step.Assignee, "%s %d stops after %s", o.Kind, o.ID, step.Assignee)
	return s.changeOperation(c.ID, "", func(o *Operation) {
		o.EndBy = c.EndBy
		if o.Roll != nil {
			o.Roll = new(*o.Roll)
			o.Roll.Cancel = true
		} else {
			o.Task = new(*o.Task)
			o.Task.Cancel = true
		}
	})
}
