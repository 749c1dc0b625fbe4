package manager

import (
	"time"

	"roundtable/api"
	"roundtable/api/status"
	"roundtable/api/wire"
)

const (
	alertSnapshotOld     = "snapshot_old"
	alertNodeWorking     = "node_working"
	alertProgramReplaced = "program_replaced"
)

// nodeStatus reports what only this member knows about its node.
func (m *manager) nodeStatus(api.Config) api.Extension {
	return api.Extension{Name: "node", Alerts: status.Rule{Check: m.checkNode, Types: []status.AlertType{
		{Code: alertSnapshotOld, Severity: wire.Warning, Link: "troubleshooting.md#a-chain-snapshot-is-overdue"},
		{Code: alertNodeWorking, Severity: wire.Info, Link: "install.md#sizing-for-a-main-net"},
		{Code: alertProgramReplaced, Severity: wire.Warning, Link: "troubleshooting.md#nodeos-was-replaced"},
	}}}
}

func (m *manager) checkNode(s *status.Snapshot, alerts *status.Alerts) {
	if m.local == nil {
		return
	}
	if own := m.local.backup.LocalSnapshots(); own.Every > 0 && own.Age(s.Now) > 2*own.Every {
		d := alerts.Add(alertSnapshotOld, "member %s has no recent chain snapshot to recover from", s.Self).
			Detail(": none for %s", own.Age(s.Now).Round(time.Second)).Member(s.Self).Shared()
		if own.Problem != "" {
			d.Detail("; %s", own.Problem)
		}
	}
	if work := m.local.View().Work; work != "" {
		alerts.Add(alertNodeWorking, "the node of %s is making progress", s.Self).Detail(": %s", work).
			Member(s.Self).Shared()
	}
	if path := m.local.Supervisor.Replaced(); path != "" {
		alerts.Add(alertProgramReplaced, "the nodeos of %s was replaced while it runs", s.Self).
			Detail(": the next start runs the new %s unchecked", path).Member(s.Self).Shared()
	}
}
