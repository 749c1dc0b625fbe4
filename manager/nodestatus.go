package manager

import (
	"time"

	"roundtable/api"
	"roundtable/api/status"
	"roundtable/api/wire"
	"roundtable/internal/snapshotalert"
)

const (
	alertCannotRecover   = "cannot_recover"
	alertNodeWorking     = "node_working"
	alertProgramReplaced = "program_replaced"
)

// nodeStatus reports what only this member knows about its node.
func (m *manager) nodeStatus(api.Config) api.Extension {
	return api.Extension{Name: "node", Alerts: status.Rule{Check: m.checkNode}}
}

func (m *manager) checkNode(s *status.Snapshot, alerts *status.Alerts) {
	if m.local == nil {
		return
	}
	snapshotalert.Member{
		ID: s.Self, Snapshots: m.local.backup.LocalSnapshots(), Waits: m.operations.SnapshotReason(), Backup: m.config().Backup,
	}.Check(s, alerts)
	m.checkRecovery(s, alerts)
	if work := m.local.View().Work; work != "" {
		alerts.Add(alertNodeWorking, "the node of %s is making progress", s.Self).Detail(": %s", work).
			Member(s.Self).Shared()
	}
	if path := m.local.Supervisor.Replaced(); path != "" {
		alerts.Add(alertProgramReplaced, "the nodeos of %s was replaced while it runs", s.Self).
			Detail(": the next start runs the new %s unchecked", path).Member(s.Self).Shared()
	}
}

// firstSnapshotTime is how long a node may take to make its first chain snapshot before the lack of one is a warning.
const firstSnapshotTime = 30 * time.Minute

// checkRecovery reports a node that a crash would leave down.
func (m *manager) checkRecovery(s *status.Snapshot, alerts *status.Alerts) {
	obstacle := m.local.backup.RecoveryObstacle()
	if obstacle == "" {
		return
	}
	alert := alerts.Add(alertCannotRecover, "the node of %s would not recover from a crash by itself", s.Self).
		Detail(": %s", obstacle).Member(s.Self).Shared()
	if own := m.local.backup.LocalSnapshots(); own.Every > 0 && own.Problem == "" && own.Age(s.Now) < firstSnapshotTime {
		alert.Severity(wire.Info)
	}
}
