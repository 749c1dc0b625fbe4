package fsm

import "slices"

// advanceTask starts the next step of a backup operation (see StartNextStep). The previous step must have succeeded;
// one member performs all steps. There is no rollback: a failed operation ends, and a plan retries it as a new
// operation.
func (s *State) advanceTask(o Operation, c StartNextStep, e Entry) error {
	t, now := *o.Task, o.Current()
	other, waits := s.taskBlocker(o)
	switch {
	case c.Step != o.NextStep() || c.Step == "" || c.Fault != "":
		return ErrStep.with("step %q cannot follow %q", c.Step, now.Name)
	case now.Name == StepQueued && waits:
		return other.busyError()
	case t.Cancel:
		return ErrEnded.with("operation %d is being canceled", c.ID)
	case now.hasFailed():
		return ErrStep.with("step %d, %q, failed or timed out", c.Number, now.Name)
	case (c.Step == StepValidate) != (len(c.Members) == 0), len(c.Members) > 1:
		return ErrStep.with("wrong number of members (%d) for step %q", len(c.Members), c.Step)
	}
	if err := checkTaskDeadline(e, c.Step, c.Deadline); err != nil {
		return err
	}
	step := Step{Name: c.Step, Since: e.At}
	for _, id := range c.Members {
		if err := s.checkTaskMember(o, c.Step, id); err != nil {
			return err
		}
		t.Member = id
		step.Assignee = id
		step.Assignments = []Assignment{{Member: id, Incarnation: s.Members[id].Incarnation}}
	}
	if now.Name == StepValidate {
		t.Why = c.Why
		if err := s.beginTask(o, t, e); err != nil {
			return err
		}
	}
	if c.Step == StepReplace {
		h := s.Homes[t.Member]
		h.Restored = max(e.At, 1)
		s.Homes = withKey(s.Homes, t.Member, h)
	}
	if err := s.changeOperation(c.ID, "", func(o *Operation) {
		o.Task = &t
		o.Deadline = c.Deadline
		o.Steps = append(slices.Clip(slices.Clone(o.Steps)), step)
	}); err != nil {
		return err
	}
	if c.Step != StepValidate {
		s.addHistory(e, "operation.step", step.Assignee, "%s %d: %s", o.Kind, o.ID, c.Step)
	}
	return nil
}

// beginTask repeats the start checks before the first step, using the leader's clock, since the operation may have been
// queued for a long time. A backup enters the catalogue before anything is stored, so that no sweep mistakes it for an
// orphan.
func (s *State) beginTask(o Operation, t Task, e Entry) error {
	switch o.Kind {
	case KindBackup:
		if err := s.checkCreateBackup(t); err != nil {
			return err
		}
		s.makeRoom(e)
		s.Backups = withKey(s.Backups, t.Backup, Backup{
			ID: t.Backup, Copies: t.Copies, Repository: t.Repository, State: BackupRunning, Member: t.Member, Operation: o.ID, Plan: t.Plan, Created: e.At,
		})
	case KindRestore, KindVerify:
		if err := s.checkReadBackup(o.Kind, t); err != nil {
			return err
		}
		budget := maxPromptRestores
		if t.Auto && s.useVersion(decisionsSince) {
			budget++ // the count now includes this restore
		}
		e.By = t.Member // the requester was checked at the start
		return s.checkAutoRestore(t, e, budget)
	}
	return nil
}

func (s *State) checkTaskMember(o Operation, step, id string) error {
	m, ok := s.Members[id]
	// StepStore is allowed on a member that has become the holder; it waits for the lease to move (package operations).
	needsNode := (o.usesNodeData() || o.Task.Trial) && step != StepStore
	// A restore does not wait on a lease left by an earlier manager process: no other node may exist to take it over.
	holds := s.Lease.Open() && s.Lease.Holder == id && (o.Kind != KindRestore || s.Lease.Incarnation == m.Incarnation)
	switch {
	case !ok || !m.HasNode():
		return ErrMember.with("%q", id)
	case o.Task.Member != "" && o.Task.Member != id:
		return ErrStep.with("this operation must run on %q", o.Task.Member)
	case needsNode && holds && !s.MayInterrupt(o):
		return ErrHolds.with("%q", id)
	}
	if handoff, ok := s.HandoffOf(id); ok && step == StepSnapshot {
		return handoff.busyError()
	}
	for _, other := range s.RunningOperations() {
		switch {
		case other.ID == o.ID:
		case stepStopsNodes(step) && other.Disruptive(),
			o.usesNodeData() && other.usesNodeData() && other.Task.Member == id && other.Current().Name != StepQueued:
			return other.busyError()
		}
	}
	return nil
}
