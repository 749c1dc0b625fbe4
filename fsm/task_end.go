package fsm

// reportTask applies a member's report to the catalogue. A new backup becomes BackupDone only here, when its
// operation is at StepStore and the member's current process reports that it was stored, read back and committed.
func (s *State) reportTask(o Operation, c ReportOperation, e Entry) error {
	t, step := o.Task, o.Current()
	good := c.Ended && c.Fault == ""
	switch {
	case (c.Stored != nil) != (good && step.Name == StepStore):
		return ErrStep.with("the stored backup must be reported at the end of step %q, and only then", StepStore)
	case c.Damaged && (c.Fault == "" || (step.Name != StepCheck && step.Name != StepFetch)):
		return ErrStep.with("damage can only be reported as a fault of step %q or %q", StepCheck, StepFetch)
	}
	if good && step.Name == StepSweep && c.Remaining > 0 {
		s.recordRepositorySize(t.Repository, c.Remaining)
	}
	b, known := s.Backups[t.Backup]
	readable := known && (b.State == BackupDone || b.State == BackupDamaged)
	at := o.clampReportTime(e.At)
	switch {
	case c.Stored != nil:
		if !known || b.State != BackupRunning || b.Operation != o.ID {
			return ErrBackup.with("%q is not being created by operation %d", t.Backup, o.ID)
		}
		if err := c.Stored.check(s.Cluster.ChainID); err != nil {
			return err
		}
		b.State = BackupDone
		b.Of = *c.Stored
		b.Ended = at
		if t.Keep > 0 {
			b.Expires = b.Ended + t.Keep
		}
		s.recordSeries(b, at)
		s.addHistory(e, "backup.done", b.Member, "%s in %s, up to block %d", b.ID, b.Repository, b.Of.Head)
	case c.Damaged && readable:
		b.State = BackupDamaged
		b.Fault = clip(c.Fault)
		b.Suspect = false
		s.markSuspect(b)
		s.addHistory(e, "backup.damaged", c.Member, "%s in %s%s", b.ID, b.Repository, reasonSuffix(c.Fault))
	case good && step.Name == StepCheck && readable:
		if b.Trial && !t.Trial {
			s.keepTestRestore(b, at)
		}
		b.State = BackupDone
		b.Fault = ""
		b.Verified = at
		b.Trial = t.Trial
		b.Suspect = false
	default:
		return nil
	}
	s.Backups = withKey(s.Backups, b.ID, b)
	return nil
}

// runningSuspectSince is the first entry version in which a backup that is still being made can become suspect.
const runningSuspectSince = 12

// markSuspect marks the other backups of a repository as suspect when one is damaged, since they may share data.
// No newer backup references them until they are verified; otherwise the damage would spread to every later backup.
func (s *State) markSuspect(damaged Backup) {
	for id, b := range s.Backups {
		if id == damaged.ID || b.Repository != damaged.Repository || b.Suspect {
			continue
		}
		b.Suspect = b.State == BackupDone
		if b.State == BackupRunning { // it may already have chosen the damaged backup as its base
			b.Suspect = s.useVersion(runningSuspectSince)
		}
		if b.Suspect {
			s.Backups = withKey(s.Backups, id, b)
		}
	}
}

// clampReportTime clamps the time of a member's report to the step's bounds, which come from the leader's clock.
// Otherwise a clock that is a year behind would make a new backup expire immediately.
func (o Operation) clampReportTime(at int64) int64 {
	since := o.Current().Since
	return max(1, min(max(at, since), max(o.Deadline, since)))
}

// checkFinishTask refuses an invalid outcome for a backup operation. The leader may report a failure at any time,
// because it may have lost contact with the member, and other operations should not wait until the deadline.
func (s *State) checkFinishTask(o Operation, c FinishOperation) error {
	step := o.Current()
	switch {
	case c.Number != o.StepNumber():
		return ErrStep.with("operation %d is at step %d, not %d", o.ID, o.StepNumber(), c.Number)
	case c.Outcome == Canceled && o.EndBy == 0 && (!o.Task.Cancel || !step.Finished()):
		return ErrStep.with("a backup operation must be canceled with %s", CancelOperation{}.Kind())
	case c.Outcome == Done && (o.NextStep() != "" || step.hasFailed()):
		return ErrStep.with("step %d, %q, is not the last step, or has not succeeded", o.StepNumber(), step.Name)
	}
	return nil
}

// cancelTask cancels a backup operation, immediately unless it currently has a node stopped.
func (s *State) cancelTask(o Operation, c CancelOperation, e Entry) error {
	step := o.Current()
	switch {
	case step.Name == StepReplace:
		return ErrStep.with("operation %d is replacing a node's data, and will end by itself", c.ID)
	case !stepStopsNodes(step.Name) || step.Finished():
		return s.endOperation(e, c.ID, "", Canceled, c.Reason)
	case o.Task.Cancel:
		return nil
	}
	s.addHistory(e, "operation.cancel", o.Task.Member, "%s %d stops when the node is back%s", o.Kind, o.ID, reasonSuffix(c.Reason))
	return s.changeOperation(c.ID, "", func(o *Operation) {
		t := *o.Task
		t.Cancel = true
		o.Task = &t
	})
}

// endTask cleans up after a backup operation. A backup that was not stored is marked as permanently failed.
func (s *State) endTask(e Entry, o Operation) {
	b, ok := s.Backups[o.Task.Backup]
	if o.Kind != KindBackup || !ok || b.Operation != o.ID || b.State != BackupRunning {
		return
	}
	b.State = BackupFailed
	b.Ended = max(e.At, 1)
	b.Fault = clip(o.Reason)
	b.Suspect = false
	s.Backups = withKey(s.Backups, b.ID, b)
}
