package api

import (
	"github.com/prometheus/client_golang/prometheus"

	"roundtable/api/internal/format"
	"roundtable/api/status"
)

var backupMetrics metricSet

var (
	metricBackups = backupMetrics.gauge("backups",
		"Backups in the catalog. Damaged ones cannot be restored: replace them and check the storage.",
		"repository", "kind", "state")
	metricBackupLast = backupMetrics.gauge("backup_last_success_timestamp_seconds",
		"Unix time at which the newest valid backup finished; 0 if backups are planned but none exists. If it is "+
			"too old, check roundtable backup list and roundtable operations.", "repository", "kind")
	metricBackupVerified = backupMetrics.gauge("backup_last_verified_timestamp_seconds",
		"Unix time a valid backup last passed verification; 0 if never. Schedule one with roundtable plan add.",
		"repository", "kind")
	metricBackupBytes = backupMetrics.gauge("backup_bytes",
		"Bytes of the newest valid backup: size (apparent file size), data (without sparse holes) and stored "+
			"(added to the repository).",
		"repository", "kind", "what")
	metricBackupStored = backupMetrics.gauge("backup_stored_bytes",
		"Total bytes that valid backups added to the repository.", "repository", "kind")
	metricBackupSeconds = backupMetrics.gauge("backup_seconds",
		"Duration of the newest valid backup.", "repository", "kind")
	metricPlanDue = backupMetrics.gauge("plan_due_timestamp_seconds",
		"Unix time of the next run; absent for disabled or block-based plans. If overdue, see roundtable plan show.",
		"plan", "action")
	metricPlanFired = backupMetrics.gauge("plan_fired_timestamp_seconds",
		"Unix time the last run started; 0 if never.", "plan", "action")
	metricPlanFirings = backupMetrics.counter("plan_firings_total", "Runs started, cluster-wide.", "plan", "action")
	metricPlanSkipped = backupMetrics.counter("plan_skipped_total",
		"Runs skipped, cluster-wide; see roundtable plan show.", "plan", "action")
	metricPlanFailing = backupMetrics.gauge("plan_failing",
		"1 if the last run failed; see roundtable operations.", "plan", "action")
)

func (b *backups) Describe(ch chan<- *prometheus.Desc) { backupMetrics.describe(ch) }

func (b *backups) Collect(ch chan<- prometheus.Metric) {
	state, out := b.state(), metricWriter(ch)
	for _, s := range status.BackupSummaries(state, b.cfg.Now().UnixMilli()) {
		for _, name := range backupStates {
			out.value(metricBackups, float64(s.States[name]), s.Repository, s.Kind, string(name))
		}
		out.value(metricBackupLast, format.Seconds(0, s.Newest.Ended), s.Repository, s.Kind)
		out.value(metricBackupVerified, format.Seconds(0, s.VerifiedAt), s.Repository, s.Kind)
		out.value(metricBackupStored, float64(s.Stored), s.Repository, s.Kind)
		if s.Last == "" {
			continue
		}
		out.value(metricBackupBytes, float64(s.Newest.Of.Size), s.Repository, s.Kind, "size")
		out.value(metricBackupBytes, float64(s.Newest.Of.Data), s.Repository, s.Kind, "data")
		out.value(metricBackupBytes, float64(s.Newest.Of.Stored), s.Repository, s.Kind, "stored")
		out.value(metricBackupSeconds, format.Seconds(s.Newest.Created, s.Newest.Ended), s.Repository, s.Kind)
	}
	for id, p := range state.Plans {
		if !p.Disabled && p.Due != 0 {
			out.value(metricPlanDue, format.Seconds(0, p.Due), id, p.Name)
		}
		out.value(metricPlanFired, format.Seconds(0, p.Fired), id, p.Name)
		out.count(metricPlanFirings, p.Count, id, p.Name)
		out.count(metricPlanSkipped, p.Skipped, id, p.Name)
		out.flag(metricPlanFailing, !p.Disabled && status.PlanFailing(state, p), id, p.Name)
	}
}
