package fsm

import (
	"cmp"
	"slices"
)

// A plan that verifies often would download a whole data backup every time. This file says when it skips one. The
// planner, the overdue-verification alert and the traffic estimate all use the rule.

// MinVerifyInterval is how long the verification of a data backup stays valid for a plan that also verifies snapshots.
const MinVerifyInterval = 7 * 24 * 3_600_000 // ms

// KindsToVerify returns the kinds of completed backups that a plan's task verifies, sorted.
func KindsToVerify(s *State, t Task) (kinds []string) {
	for _, b := range s.Backups {
		if b.Repository == t.Repository && b.State == BackupDone && (t.Copies == "" || t.Copies == b.Copies) {
			kinds = append(kinds, b.Copies)
		}
	}
	slices.Sort(kinds)
	return slices.Compact(kinds)
}

// VerifyNotBefore returns the time (Unix ms) until which a plan's task skips a kind of backup, or 0. Only data backups are
// skipped, and only if the task also verifies snapshots and the newest data backup is not suspect (possibly damaged).
// Older suspect backups are ignored: they may stay suspect until they expire, since newer ones are verified first.
func VerifyNotBefore(s *State, t Task, kind string) int64 {
	if kind != CopiesData || len(KindsToVerify(s, t)) < 2 {
		return 0
	}
	var verified int64
	var newest Backup
	for _, b := range s.Backups {
		if b.Repository != t.Repository || b.Copies != kind || b.State != BackupDone {
			continue
		}
		if cmp.Or(cmp.Compare(b.Created, newest.Created), cmp.Compare(b.ID, newest.ID)) > 0 {
			newest = b
		}
		if !b.Suspect && (b.Trial || !t.Trial) {
			verified = max(verified, b.Verified)
		}
	}
	if newest.Suspect {
		return 0
	}
	for _, expired := range s.Series {
		switch {
		case expired.Repository != t.Repository || expired.Copies != kind:
		case t.Trial:
			verified = max(verified, expired.TestRestored)
		default:
			verified = max(verified, expired.Verified)
		}
	}
	if verified == 0 {
		return 0
	}
	return verified + MinVerifyInterval
}
