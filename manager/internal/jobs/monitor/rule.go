// Package monitor has the alerts and the metrics of jobs. The alerts follow from the replicated state and the members'
// reports, so all members raise the same ones.
package monitor

import (
	"maps"
	"slices"
	"time"

	"roundtable/api/status"
	"roundtable/api/wire"
	"roundtable/meter"
)

// copyGrace is the time that an operator has to copy a file to all members.
const copyGrace = 10 * time.Minute

// Rule returns the alert rule for jobs. No alert is critical, because no job affects production.
func Rule() status.Rule {
	warning := func(code string, grace time.Duration) status.AlertType {
		return status.AlertType{Code: code, Severity: wire.Warning, Grace: grace, Link: "troubleshooting.md#jobs"}
	}
	return status.Rule{Check: check, Types: []status.AlertType{
		warning(wire.AlertJobFailing, 0),
		warning(wire.AlertJobOverdue, startPatience),
		warning(wire.AlertJobStuck, laterPatience),
		warning(wire.AlertJobInDoubt, 0),
		warning(wire.AlertJobBehind, behindGrace),
		warning(wire.AlertJobFileRefused, 0),
		warning(wire.AlertJobFilesDiffer, copyGrace),
		warning(wire.AlertJobFileMissing, copyGrace),
		warning(wire.AlertJobEventsDropped, 0),
		warning(wire.AlertJobItemStuck, 0),
		warning(wire.AlertJobItemsFull, 0),
	}}
}

func check(s *status.Snapshot, alerts *status.Alerts) {
	for _, id := range slices.Sorted(maps.Keys(s.State.Jobs)) {
		j := job{Job: s.State.Jobs[id], snapshot: s, alerts: alerts}
		j.checkTransaction()
		j.checkDoubt()
		switch {
		case j.Disabled:
		case j.Orphaned():
			j.add(wire.AlertJobFileMissing, "no member has the file of job %s", id).
				Detail(", so it cannot run: put %s.toml back, or remove the job", id)
		default:
			j.checkFailures()
			j.checkProgress()
			j.checkEvents()
			j.checkRemovals()
			j.checkVersions()
		}
	}
	checkRefusedFiles(s.State, alerts)
	checkItemRoom(s.State, alerts)
}

// age returns how long before the snapshot a time in Unix ms lies.
func age(s *status.Snapshot, ms int64) time.Duration { return s.Now.Sub(time.UnixMilli(ms)) }

func ageText(s *status.Snapshot, ms int64) string { return meter.FormatDuration(age(s, ms)) }

// because returns the detail for a reason, which may be unknown.
func because(reason string) string {
	if reason == "" {
		return ""
	}
	return ": " + reason
}
