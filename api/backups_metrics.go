package api

import (
	"github.com/prometheus/client_golang/prometheus"

	"roundtable/api/status"
	"roundtable/fsm"
	"roundtable/internal/metrics"
)

var backupMetrics metrics.Set

var (
	metricBackups = backupMetrics.Gauge("backups",
		"Backups in the catalog. Damaged ones cannot be restored: replace them and check the storage.",
		"repository", "kind", "state")
	metricBackupLast = backupMetrics.Gauge("backup_last_success_timestamp_seconds",
		"Unix time at which the newest valid backup finished; 0 if backups are planned but none exists. If it is "+
			"too old, check roundtable backup list and roundtable operations.", "repository", "kind")
	metricBackupVerified = backupMetrics.Gauge("backup_last_verified_timestamp_seconds",
		"Unix time a valid backup last passed verification; 0 if never. Schedule one with roundtable plan add.",
		"repository", "kind")
	metricBackupPlanned = backupMetrics.Gauge("backup_planned",
		"1 if an enabled plan makes (action backup) or verifies (action verify) such backups.",
		"repository", "kind", "action")
	metricBackupBytes = backupMetrics.Gauge("backup_bytes",
		"Bytes of the newest valid backup: size (apparent file size), data (without sparse holes) and stored "+
			"(added to the repository).",
		"repository", "kind", "what")
	metricBackupStored = backupMetrics.Gauge("backup_stored_bytes",
		"Bytes that the backups take in the repository, including what they share with removed ones.", "repository", "kind")
	metricBackupSeconds = backupMetrics.Gauge("backup_seconds",
		"Duration of the newest valid backup.", "repository", "kind")
	metricPlanDue = backupMetrics.Gauge("plan_due_timestamp_seconds",
		"Unix time of the next run; absent for disabled or block-based plans. If overdue, see roundtable plan show.",
		"plan", "action")
	metricPlanFired = backupMetrics.Gauge("plan_fired_timestamp_seconds",
		"Unix time the last run started; 0 if never.", "plan", "action")
	metricPlanFirings = backupMetrics.Counter("plan_firings_total", "Runs started, cluster-wide.", "plan", "action")
	metricPlanSkipped = backupMetrics.Counter("plan_skipped_total",
		"Runs skipped, cluster-wide; see roundtable plan show.", "plan", "action")
	metricPlanFailing = backupMetrics.Gauge("plan_failing",
		"1 if the last run failed; see roundtable operations.", "plan", "action")
)

func (b *backups) Describe(ch chan<- *prometheus.Desc) { backupMetrics.Describe(ch) }

func (b *backups) Collect(ch chan<- prometheus.Metric) {
	state := b.state()
	out := metrics.Writer(ch)
	for _, s := range status.BackupSummaries(state, b.cfg.Now().UnixMilli()) {
		for _, name := range backupStates {
			out.Value(metricBackups, float64(s.States[name]), s.Repository, s.Kind, string(name))
		}
		out.Value(metricBackupLast, status.FormatSeconds(0, s.Newest.Ended), s.Repository, s.Kind)
		out.Value(metricBackupVerified, status.FormatSeconds(0, s.VerifiedAt), s.Repository, s.Kind)
		out.Value(metricBackupStored, float64(s.Stored), s.Repository, s.Kind)
		for _, action := range []string{fsm.KindBackup, fsm.KindVerify} {
			out.Flag(metricBackupPlanned, isPlanned(state, action, s.Repository, s.Kind), s.Repository, s.Kind, action)
		}
		if s.Last == "" {
			continue
		}
		out.Value(metricBackupBytes, float64(s.Newest.Of.Size), s.Repository, s.Kind, "size")
		out.Value(metricBackupBytes, float64(s.Newest.Of.Data), s.Repository, s.Kind, "data")
		out.Value(metricBackupBytes, float64(s.Newest.Of.Stored), s.Repository, s.Kind, "stored")
		out.Value(metricBackupSeconds, status.FormatSeconds(s.Newest.Created, s.Newest.Ended), s.Repository, s.Kind)
	}
	for id, p := range state.Plans {
		if !p.Disabled && p.Due != 0 {
			out.Value(metricPlanDue, status.FormatSeconds(0, p.Due), id, p.Name)
		}
		out.Value(metricPlanFired, status.FormatSeconds(0, p.Fired), id, p.Name)
		out.Count(metricPlanFirings, p.Count, id, p.Name)
		out.Count(metricPlanSkipped, p.Skipped, id, p.Name)
		out.Flag(metricPlanFailing, !p.Disabled && status.PlanFailing(state, p), id, p.Name)
	}
}

func isPlanned(state *fsm.State, action, repository, kind string) bool {
	for _, p := range state.Plans {
		coversKind := p.Task.Copies == kind || p.Task.Copies == "" // a verify plan may cover any kind
		if !p.Disabled && p.Name == action && p.Task.Repository == repository && coversKind {
			return true
		}
	}
	return false
}
