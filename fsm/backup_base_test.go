package fsm

import (
	"slices"
	"testing"
)

func TestOwnOlderBackupsDoNotDisplaceTheNewest(t *testing.T) {
	backups := map[string]BackupBase{
		"own older": {true, true, 1}, "own": {true, true, 2}, "other": {true, false, 3}, "newest": {true, false, 4},
		"snapshot": {false, true, 5},
	}
	got := []string{"snapshot", "own older", "other", "newest", "own"}
	SortBackupBases(got, func(id string) BackupBase { return backups[id] })
	if want := []string{"own", "newest", "other", "own older", "snapshot"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
