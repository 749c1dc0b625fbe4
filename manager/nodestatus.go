package manager

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"roundtable/api"
	"roundtable/api/status"
	"roundtable/api/wire"
	"roundtable/backup/store"
	"roundtable/fsm"
)

const (
	alertBucketRule      = "bucket_rule"
	alertCannotRecover   = "cannot_recover"
	alertNodeWorking     = "node_working"
	alertNodeWrapped     = "node_wrapped"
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
	SnapshotAlerts{
		ID: s.Self, Snapshots: m.local.backup.LocalSnapshots(), Waits: m.operations.SnapshotReason(), Backup: m.config().Backup,
	}.Check(s, alerts)
	m.checkRecovery(s, alerts)
	checkBucketRules(s, alerts, m.local.backup.HarmfulRules())
	if work := m.local.View().Work; work != "" {
		alerts.Add(alertNodeWorking, "the node of %s is making progress", s.Self).Detail(": %s", work).
			Member(s.Self).Shared()
	}
	if st := m.local.Supervisor.Status(); st.Wrapper != "" {
		alerts.Add(alertNodeWrapped, "a wrapper hides the nodeos of %s", s.Self).
			Detail(": %s %s, then restart the node", st.Path, st.Wrapper).
			Member(s.Self).Shared()
	}
	m.checkProgram(s, alerts)
}

// checkBucketRules reports lifecycle rules that destroy backups. rules is keyed by repository.
func checkBucketRules(s *status.Snapshot, alerts *status.Alerts, rules map[string]store.DeletionFinding) {
	for _, name := range slices.Sorted(maps.Keys(rules)) {
		alerts.Add(alertBucketRule, "the bucket of repository %s has a harmful rule", name).
			Detail(": %s; %s", rules[name].Detail, rules[name].Hint).Member(s.Self).Subject(name).Shared()
	}
}

// checkProgram reports a nodeos binary that was replaced while the node was running.
func (m *manager) checkProgram(s *status.Snapshot, alerts *status.Alerts) {
	path := m.local.Supervisor.Replaced()
	differs := m.local.update.Stability().Replaced
	if path == "" && !differs {
		return
	}
	if obstacle := m.local.update.StartObstacle(); obstacle != nil {
		alerts.Add(alertProgramReplaced, "the nodeos of %s runs, but could not start again", s.Self).
			Detail(": %v; correct that on its host before any restart", obstacle).
			Hint("roundtable doctor").Member(s.Self).Shared()
		return
	}
	detail := ": its next start runs the new %s, even after a crash"
	if !differs {
		detail = ": %s has the same content, so a restart changes nothing"
	}
	alert := alerts.Add(alertProgramReplaced, "the nodeos of %s was replaced while it runs", s.Self).
		Detail(detail, cmp.Or(path, m.local.Supervisor.Status().Path, "program")).
		Member(s.Self).Shared()
	if refusal := m.local.update.Stability().Refusal; differs && refusal != "" {
		alert.Detail("; the new binary has failed its check, so first reinstall the previous one, or fix this problem: %s",
			refusal)
	}
	failed := func(id string) bool {
		t := s.State.Homes[id].Trial
		o, _ := s.State.Operation(t.Operation)
		return t.Failed && o.Kind == fsm.KindRestart
	}
	if differs && !failed(s.Self) && slices.ContainsFunc(s.State.MemberIDs(), failed) {
		alert.Detail("; a new binary has failed on other members, so first reinstall the previous one on every host")
	}
}

// firstSnapshotGrace is how long a node may take to write its first chain snapshot before the alert becomes a warning.
const firstSnapshotGrace = 30 * time.Minute

// checkRecovery reports a node that could not recover from a crash.
func (m *manager) checkRecovery(s *status.Snapshot, alerts *status.Alerts) {
	obstacle := m.local.backup.RecoveryObstacle()
	if obstacle == "" {
		return
	}
	alert := alerts.Add(alertCannotRecover, "the node of %s would not recover from a crash by itself", s.Self).
		Detail(": %s", obstacle).Member(s.Self).Shared()
	if own := m.local.backup.LocalSnapshots(); own.Every > 0 && own.Problem == "" &&
		own.Age(s.Now) < firstSnapshotGrace {
		alert.Severity(wire.Info)
	}
}
