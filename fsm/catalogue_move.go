package fsm

func (c PutBackup) minVersion() uint32 {
	return max(versionIf(12, c.From != ""), versionIf(SnapshotCutsSince, c.Backup.Of.Needs != 0))
}

// moveBackup lists a backup in the repository where a scan has found it, which may be its former one with a new name,
// or a copy of that. The entry keeps its settings and any known damage, but no verification, since these may be other
// bytes. The scan may pin it. A failed or expired backup never moves, so that no sweep deletes it from a copy.
func (s *State) moveBackup(e Entry, found Backup, from string) error {
	b, listed := s.Backups[found.ID]
	switch {
	case listed && b.Repository == found.Repository: // a repeated request
		return nil
	case !listed || b.Repository != from:
		return ErrBackup.with("%q is not listed in repository %q", clip(found.ID), clip(from))
	case b.State != BackupDone && b.State != BackupDamaged:
		return ErrBackup.with("%q is %s", b.ID, b.State)
	case b.Of.Manifest != found.Of.Manifest:
		return ErrBackup.with("%q differs from the backup with that ID in repository %q", b.ID, b.Repository)
	}
	for _, o := range s.RunningOperations() {
		if o.Task != nil && o.Task.Backup == b.ID {
			return ErrBackup.with("%q is in use by %s %d", b.ID, o.Kind, o.ID)
		}
	}
	b.Repository = found.Repository
	b.Pinned = b.Pinned || found.Pinned
	b.Verified = 0
	b.Trial = false
	s.Backups = withKey(s.Backups, b.ID, b)
	s.pruneSeries()
	s.addHistory(e, "backup.found", b.Member, "%s in %s, which was listed in %s", b.ID, b.Repository, from)
	return nil
}
