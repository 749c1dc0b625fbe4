package manager

import (
	"cmp"
	"time"

	"roundtable/api/status"
	"roundtable/api/wire"
	"roundtable/cluster/operations"
	"roundtable/config"
	"roundtable/fsm"
)

// A member's local chain snapshots can be refused, postponed or overdue. This file has the alerts for that.

// SnapshotAlerts is what a member knows about its own snapshots.
type SnapshotAlerts struct {
	ID        string
	Snapshots operations.Snapshots
	Waits     string // why the due snapshot is postponed
	Backup    config.Backup
}

// Check adds an info alert as soon as a snapshot is postponed, and a warning after two intervals without a snapshot. A
// postponement needs no warning while the member can recover from a backup by itself. A member that cannot take its
// next snapshot, for example for lack of space, gets a warning immediately, because waiting will not help.
func (m SnapshotAlerts) Check(s *status.Snapshot, alerts *status.Alerts) {
	age := m.Snapshots.Age(s.Now)
	limit := 2 * m.Snapshots.Every
	if limit > 0 && age <= limit && m.Snapshots.Problem != "" {
		alerts.Add("snapshot_old", "member %s cannot take its next chain snapshot", m.ID).
			Detail(": %s", m.Snapshots.Problem).Member(m.ID).Shared()
		return
	}
	if limit == 0 || (age <= limit && m.Waits == "") {
		return
	}
	d := alerts.Add("snapshot_old", "member %s has no recent chain snapshot to recover from", m.ID).
		Detail(": none for %s", age.Round(time.Second)).Member(m.ID).Shared()
	if reason := cmp.Or(m.Snapshots.Problem, m.Waits); reason != "" {
		d.Detail("; %s", reason)
	}
	if age <= limit || (m.Waits != "" && m.Snapshots.Problem == "" && m.hasRecentBackup(s)) {
		d.Severity(wire.Info)
	}
}

func (m SnapshotAlerts) hasRecentBackup(s *status.Snapshot) bool {
	oldest := s.Now.Add(-2 * max(m.Snapshots.Every, 24*time.Hour)).UnixMilli()
	for _, b := range s.State.Backups {
		_, reachable := m.Backup.Repositories[b.Repository]
		good := b.State == fsm.BackupDone && !b.Suspect && b.Of.ChainID == s.State.Cluster.ChainID
		if reachable && good && b.Created > oldest {
			return m.Backup.AutoRestore != config.RestoreOff
		}
	}
	return false
}
