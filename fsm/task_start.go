package fsm

import "slices"

// startTask validates the request and fills in the operation from the state.
func (s *State) startTask(c StartOperation, e Entry, o *Operation) error {
	t := *c.Task
	t.Cancel = false
	t.Why = ""
	if err := s.checkStartTask(c.Name, t, e); err != nil {
		return err
	}
	o.Task = &t
	running := 0
	for _, r := range s.RunningOperations() {
		if r.Task == nil {
			continue
		}
		if c.Name == KindBackup && r.Kind == KindBackup && r.Task.Backup == t.Backup {
			return ErrAsked.with("operation %d is already creating backup %q", r.ID, t.Backup)
		}
		running++
	}
	other, waits := s.taskBlocker(*o)
	first := StepValidate
	switch {
	case running >= maxTasks:
		return busyError("%d operations on backups run or wait already", running)
	case waits && !c.Queue:
		return other.busyError()
	case waits:
		first = StepQueued
	case c.Queue:
		if err := checkTaskDeadline(e, StepQueued, o.Deadline); err != nil {
			return err
		}
		o.Deadline = e.At + PlanTime // the requested deadline was only for waiting in the queue
	}
	if err := checkTaskDeadline(e, first, o.Deadline); err != nil {
		return err
	}
	o.Steps = []Step{{Name: first, Since: e.At}}
	return nil
}

func (s *State) checkStartTask(kind string, t Task, e Entry) error {
	if err := s.validateTaskFields(kind, t); err != nil {
		return err
	}
	switch kind {
	case KindBackup:
		return s.checkCreateBackup(t)
	case KindRestore, KindVerify:
		if err := s.checkReadBackup(kind, t); err != nil {
			return err
		}
		return s.checkAutoRestore(t, e, maxPromptRestores)
	}
	if t.Backup != "" {
		return ErrAsked.with("a %s works on a whole repository and takes no backup ID", kind)
	}
	return nil
}

func (s *State) checkCreateBackup(t Task) error {
	_, known := s.Backups[t.Backup]
	switch {
	case !isValidBackupID(t.Backup):
		return ErrAsked.with("%q is not a valid backup ID", clip(t.Backup))
	case known || s.wasDropped(t.Backup):
		return ErrAsked.with("backup ID %q was already used", t.Backup)
	case s.BackupRoom() <= 0:
		return ErrCatalogue.with("it already holds %d backups, and none has failed or expired", len(s.Backups))
	}
	return nil
}

func (s *State) checkReadBackup(kind string, t Task) error {
	b, known := s.Backups[t.Backup]
	switch {
	case t.Given && (known || !isValidBackupID(t.Backup)):
		return ErrAsked.with("%q is not a valid ID for a given snapshot", clip(t.Backup))
	case t.Given:
		return nil
	case !known:
		return ErrNoBackup.with("%q", clip(t.Backup))
	case b.Repository != t.Repository || (b.State != BackupDone && (b.State != BackupDamaged || kind == KindRestore)):
		return ErrBackup.with("%q is in repository %q and is %s", t.Backup, b.Repository, b.State)
	case kind == KindVerify:
		return nil
	case t.Member == "":
		return ErrAsked.with("a restore needs a member")
	case s.Cluster.ChainID != "" && b.Of.ChainID != s.Cluster.ChainID:
		return ErrBackup.with("%q belongs to chain %s, but the cluster is on chain %s",
			t.Backup, b.Of.ChainID, s.Cluster.ChainID)
	}
	return nil
}

func (s *State) checkAutoRestore(t Task, e Entry, budget int) error {
	switch {
	case t.Auto && e.By != t.Member:
		return ErrAsked.with("a member can request an automatic restore only for its own node")
	case t.Auto && s.restoredRecently(t.Member, e.At) && (!t.Prompt || s.restoresInLastDay(t.Member, e.At) >= budget):
		return ErrBackup.with("a restore of the node of %q was already attempted in the last hour", t.Member)
	}
	return nil
}

// maxPromptRestores is how many automatic restores per day are exempt from the hourly limit. A second crash soon after
// a restore may be bad luck, but repeated crashes suggest that restoring does not help.
const maxPromptRestores = 3

func (s *State) restoresInLastDay(member string, at int64) (count int) {
	const day = 24 * 60 * 60 * 1000
	for _, o := range s.KnownOperations() {
		if o.Kind == KindRestore && o.Task.Auto && o.Task.Member == member && at-o.Started < day {
			count++
		}
	}
	return count
}

// MayRestorePromptly reports whether a member's next automatic restore can skip the hourly limit (Task.Prompt). Before
// entry version 9, a restore that reaches maxPromptRestores is accepted but never starts, because the check at its
// first step counts that restore too.
func (s *State) MayRestorePromptly(member string, at int64) bool {
	return s.VersionInUse() >= decisionsSince || s.restoresInLastDay(member, at)+1 < maxPromptRestores
}

// restoredRecently reports whether a member's node was restored, or the member tried an automatic restore, within the
// last hour. A restore time in the future (the clock is behind) counts too.
func (s *State) restoredRecently(member string, at int64) bool {
	if h := s.Homes[member]; h.Restored != 0 && at-h.Restored < autoRestoreInterval {
		return true
	}
	return slices.ContainsFunc(s.KnownOperations(), func(o Operation) bool {
		autoRestore := o.Kind == KindRestore && o.Task != nil && o.Task.Auto
		return autoRestore && o.Task.Member == member && o.Outcome != Running && at-o.Ended < autoRestoreInterval
	})
}

func (s *State) validateTaskFields(kind string, t Task) error {
	m, member := s.Members[t.Member]
	for _, text := range []string{t.Repository, t.Plan} {
		if text != "" && !isValidName(text) {
			return ErrAsked.with("%q is not a valid name", clip(text))
		}
	}
	operatorsRestore := kind == KindRestore && !t.Auto
	switch {
	case t.Limit <= 0 || t.Limit > MaxTask:
		return ErrAsked.with("the time limit per step is %d ms, but must be 1 to %d", t.Limit, MaxTask)
	case t.Keep < 0 || t.Keep > maxKeep || (t.Keep > 0 && kind != KindBackup):
		return ErrAsked.with("a retention of %d ms is out of range, or the operation is not a backup", t.Keep)
	case t.Given && (!operatorsRestore || t.Repository != "" || t.Member == ""):
		return ErrAsked.with("a given snapshot is only for an operator's restore of a member, without a repository")
	case t.Repository == "" && !t.Given:
		return ErrAsked.with("a %s needs a repository", kind)
	case kind == KindBackup && t.Copies != CopiesSnapshot && t.Copies != CopiesData:
		return ErrAsked.with("the content of a backup cannot be %q: choose %s or %s",
			clip(t.Copies), CopiesData, CopiesSnapshot)
	case kind != KindBackup && t.Copies != "", t.Trial && kind != KindVerify, t.Unknown && kind != KindSweep, t.Auto && kind != KindRestore:
		return ErrAsked.with("a %s cannot have options of another kind of operation", kind)
	case t.Member != "" && !member:
		return ErrMember.with("%q", clip(t.Member))
	case t.Member != "" && !m.HasNode():
		return ErrMember.with("%q is a witness: it has no node", t.Member)
	}
	for i, id := range t.Avoid {
		if _, ok := s.Members[id]; !ok || slices.Contains(t.Avoid[:i], id) {
			return ErrMember.with("%q", clip(id))
		}
	}
	return nil
}
