package fsm

// PutBackup adds a backup that a running operation found in its repository: a scan adds it as done, and a sweep
// (garbage collection) adds an unknown backup as expired. Thus a backup is never deleted before the state lists it as
// failed or expired. A backup that is or was in the catalogue stays unchanged, unless From is set. Since version 4.
type PutBackup struct {
	Operation   uint64 `json:"operation"`   // the running scan or sweep
	Incarnation string `json:"incarnation"` // current incarnation of the member that runs it
	Backup      Backup `json:"backup"`      // State and Expires are ignored; a sweep uses only the id

	// From is the repository in which the catalogue lists a backup that a scan has found under another name. The entry
	// moves to the scanned repository. Since version 12.
	From string `json:"from,omitempty"`
}

// SetBackup changes a backup's operator-controlled settings. Nil fields are left unchanged. Since version 4.
type SetBackup struct {
	ID      string `json:"id"`
	Pinned  *bool  `json:"pinned,omitempty"`
	Expires *int64 `json:"expires,omitempty"` // Unix ms; 0: left to the retention policy
}

// ExpireBackup marks a backup for deletion by the next sweep. Refused for a pinned backup and for one that is being
// restored or verified. Since version 4.
type ExpireBackup struct {
	ID  string `json:"id"`
	Why string `json:"why,omitempty"`
	// Retention marks an expiry by the retention policy. It is refused for the newest completed backup, and if the
	// backup's expiry time has changed.
	Retention bool  `json:"retention,omitempty"`
	Expires   int64 `json:"expires,omitempty"` // with Retention: the expiry time that the decision was based on
}

// DropBackup removes a failed or expired backup from the catalogue after its removal from the repository.
// Since version 4.
type DropBackup struct {
	ID string `json:"id"`
}

func (PutBackup) Kind() string { return "backup.put" }

func (SetBackup) Kind() string { return "backup.set" }

func (ExpireBackup) Kind() string { return "backup.expire" }

func (DropBackup) Kind() string { return "backup.drop" }

func (c ExpireBackup) clipped() Command {
	c.Why = clip(c.Why)
	return c
}

func (c PutBackup) apply(s *State, e Entry) error {
	o, err := s.operationAtStep(c.Operation, 0)
	if err != nil {
		return err
	}
	b := c.Backup
	step := o.Current()
	part, ok := step.AssignmentOf(step.Assignee)
	found := Backup{ID: b.ID, Repository: b.Repository, State: BackupExpired, Created: max(e.At, 1), Why: "nobody knew it"}
	_, known := s.ShouldSweep(b.Repository, b.ID)
	sweepsUnknown := ok && step.Name == StepSweep && o.Task.Unknown
	switch {
	case !ok || part.Ended != 0 || (step.Name != StepScan && !sweepsUnknown):
		return ErrStep.with("operation %d is not scanning a repository or sweeping unknown backups", c.Operation)
	case c.Incarnation == "" || s.Members[part.Member].Incarnation != c.Incarnation:
		return ErrIncarnation.with("%q now has a different incarnation", part.Member)
	case b.Repository != o.Task.Repository:
		return ErrBackup.with("%q is in repository %q, but operation %d works on %q",
			clip(b.ID), clip(b.Repository), o.ID, o.Task.Repository)
	case c.From != "" && step.Name != StepScan:
		return ErrStep.with("operation %d is not scanning a repository", c.Operation)
	case c.From != "":
		return s.moveBackup(e, b, c.From)
	case known:
		return nil
	case !isValidBackupID(b.ID):
		return ErrBackup.with("%q is not a valid backup ID", clip(b.ID))
	case s.BackupRoom() <= 0:
		return ErrCatalogue.with("it already holds %d backups, and none has failed or expired", len(s.Backups))
	}
	if step.Name == StepScan {
		knownContent := b.Copies == CopiesData || b.Copies == CopiesSnapshot
		validMember := b.Member == "" || isValidName(b.Member)
		if !knownContent || !validMember || b.Created < 0 || b.Ended < 0 {
			return ErrBackup.with("%q has a malformed description: content %q, created at %d by %q",
				b.ID, clip(b.Copies), b.Created, clip(b.Member))
		}
		if err := b.Of.check(s.Cluster.ChainID); err != nil {
			return err
		}
		now := max(e.At, 1)
		found = Backup{ // pinned against early deletion, since its retention settings are lost
			// A time in the future would make it the newest backup for a long time.
			ID: b.ID, Copies: b.Copies, Repository: b.Repository, State: BackupDone, Of: b.Of, Member: b.Member, Pinned: true, Created: min(b.Created, now), Ended: min(max(b.Ended, b.Created), now),
		}
	}
	s.makeRoom(e)
	s.Backups = withKey(s.Backups, b.ID, found)
	s.addHistory(e, "backup.found", found.Member, "%s in %s, which is %s", b.ID, b.Repository, found.State)
	return nil
}

func (c SetBackup) apply(s *State, e Entry) error {
	b, ok := s.Backups[c.ID]
	switch {
	case !ok:
		return ErrNoBackup.with("%q", clip(c.ID))
	case b.State != BackupDone && b.State != BackupDamaged:
		return ErrBackup.with("%q is %s", c.ID, b.State)
	case c.Pinned == nil && c.Expires == nil:
		return ErrAsked.with("no change was specified")
	case c.Expires != nil && *c.Expires < 0:
		return ErrAsked.with("the expiry time %d is negative", *c.Expires)
	}
	if c.Pinned != nil {
		b.Pinned = *c.Pinned
	}
	if c.Expires != nil {
		b.Expires = *c.Expires
	}
	s.Backups = withKey(s.Backups, b.ID, b)
	s.addHistory(e, "backup.set", b.Member, "%s: pinned %v, expires %d", b.ID, b.Pinned, b.Expires)
	return nil
}

func (c ExpireBackup) apply(s *State, e Entry) error {
	b, ok := s.Backups[c.ID]
	switch {
	case !ok:
		return ErrNoBackup.with("%q", clip(c.ID))
	case b.failedOrExpired():
		return nil
	case b.State == BackupRunning:
		return ErrBackup.with("%q is still in progress: cancel operation %d", c.ID, b.Operation)
	case b.Pinned:
		return ErrBackup.with("%q is pinned", c.ID)
	case c.Retention && b.Expires != c.Expires:
		return ErrBackup.with("%q expires at %d, not at %d", c.ID, b.Expires, c.Expires)
	case c.Retention && s.IsNewestBackup(b):
		return ErrBackup.with("%q is the newest %s backup in %s", c.ID, b.Copies, b.Repository)
	}
	for _, o := range s.RunningOperations() {
		if o.Task != nil && o.Task.Backup == c.ID {
			return o.busyError()
		}
	}
	s.recordSeries(b, e.At)
	b.State, b.Why = BackupExpired, clip(c.Why)
	s.Backups = withKey(s.Backups, b.ID, b)
	s.addHistory(e, "backup.expired", b.Member, "%s%s", b.ID, reasonSuffix(c.Why))
	return nil
}

func (c DropBackup) apply(s *State, e Entry) error {
	b, ok := s.Backups[c.ID]
	switch {
	case !ok:
		return nil
	case !b.failedOrExpired():
		return ErrBackup.with("%q is %s", c.ID, b.State)
	}
	s.dropBackup(e, c.ID)
	return nil
}
