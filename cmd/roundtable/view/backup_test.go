package view

import (
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/fsm"
)

func TestADamagedBackupShowsNoExpiry(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		backup wire.Backup
		want   string
	}{
		{wire.Backup{State: fsm.BackupDone}, "by retention"},
		{wire.Backup{State: fsm.BackupDamaged}, "never while damaged"},
		{wire.Backup{State: fsm.BackupDamaged, Expires: "2026-01-02T00:00:00Z"}, "never while damaged"},
		{wire.Backup{State: fsm.BackupDamaged, Pinned: true}, "never"},
	} {
		if got := BackupExpiry(c.backup, now); got != c.want {
			t.Errorf("%+v: got %q, want %q", c.backup, got, c.want)
		}
	}
}

func TestASuspectBackupIsNotCalledGood(t *testing.T) {
	got := backupSummary(wire.BackupStanding{Suspect: 2})
	if !strings.Contains(got, "no good backup yet, 2 suspect") {
		t.Errorf("got %q", got)
	}
}
