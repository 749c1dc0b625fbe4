package status

import (
	"testing"

	"roundtable/fsm"
)

func TestASuspectBackupIsNotGood(t *testing.T) {
	backup := func(id string, at int64, suspect bool) fsm.Backup {
		return fsm.Backup{ID: id, Repository: "main", State: fsm.BackupDone, Created: at, Ended: at, Suspect: suspect}
	}
	state := &fsm.State{Backups: map[string]fsm.Backup{
		"old": backup("old", 1000, false), "new": backup("new", 8000, true),
	}}
	got := BackupSummaries(state, 9000)[0]
	if got.Good != 1 || got.Suspect != 1 || got.Last != "old" || got.AgeSeconds != 8 {
		t.Errorf("got %+v, want one good backup of 8 s, and one suspect", got.BackupStanding)
	}
}
