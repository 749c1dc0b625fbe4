package jobs

import (
	"maps"
	"slices"
	"time"

	"roundtable/api/status"
	"roundtable/internal/textutil"
)

// All members must raise the same alerts for jobs, so these derive from the replicated state and the members' reports.

// AlertRule returns the alert rule for jobs. No alert is critical, because jobs do not affect production.
func AlertRule() status.Rule { return status.Rule{Check: check} }

func check(s *status.Snapshot, alerts *status.Alerts) {
	for _, id := range slices.Sorted(maps.Keys(s.State.Jobs)) {
		j := job{Job: s.State.Jobs[id], snapshot: s, alerts: alerts}
		j.checkOverrun()
		j.checkTransaction()
		j.checkInDoubt()
		switch {
		case j.Disabled:
		case j.Orphaned():
			j.reportMissingFile()
		default:
			j.checkFailures()
			j.checkProgress()
			j.checkDropped()
			j.checkRemovals()
			j.checkVersions()
		}
	}
	checkRefusedFiles(s.State, alerts)
	checkItemLimits(s.State, alerts)
}

// age returns the time from ms, in Unix milliseconds, to the snapshot.
func age(s *status.Snapshot, ms int64) time.Duration { return s.Now.Sub(time.UnixMilli(ms)) }

func ageText(s *status.Snapshot, ms int64) string { return textutil.FormatDuration(age(s, ms)) }

// reasonSuffix formats an optional reason as an alert detail.
func reasonSuffix(reason string) string {
	if reason == "" {
		return ""
	}
	return ": " + reason
}
