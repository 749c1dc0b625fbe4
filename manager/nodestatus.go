package manager

import (
	"roundtable/api"
	"roundtable/api/status"
	"roundtable/internal/snapshotalert"
)

const (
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
	if work := m.local.View().Work; work != "" {
		alerts.Add(alertNodeWorking, "the node of %s is making progress", s.Self).Detail(": %s", work).
			Member(s.Self).Shared()
	}
	if path := m.local.Supervisor.Replaced(); path != "" {
		alerts.Add(alertProgramReplaced, "the nodeos of %s was replaced while it runs", s.Self).
			Detail(": the next start runs the new %s unchecked", path).Member(s.Self).Shared()
	}
}
