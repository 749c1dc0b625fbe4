package status

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"roundtable/chain"
	"roundtable/cluster/operations"
	"roundtable/fsm"
)

// checkBackupAges reports planned backups and verifications that are overdue. Without a plan, there is no age limit.
func (s *Snapshot) checkBackupAges(alerts *Alerts) {
	for _, id := range slices.Sorted(maps.Keys(s.State.Plans)) {
		p := s.State.Plans[id]
		o, known := s.State.Operation(p.Operation)
		if p.Disabled || p.Count+p.Skipped == 0 || (known && o.Outcome == fsm.Running) {
			continue
		}
		switch p.Name {
		case fsm.KindBackup:
			s.checkBackupAge(alerts, p)
		case fsm.KindVerify:
			s.checkVerificationAges(alerts, p)
		}
	}
}

// checkBackupAge reports a backup plan that has been due twice, and has no good backup from that time or none at all.
func (s *Snapshot) checkBackupAge(alerts *Alerts, p fsm.Plan) {
	const runs = 2
	var d *Draft
	switch newest := s.newestBackup(p.Task); {
	case s.hasMissedRuns(p, newest, runs):
		d = alerts.Add("backup_old", "the newest backup of plan %s is too old", p.ID).
			Detail(": it is from %s, and the plan has been due twice since", timeText(newest))
	case newest == 0 && p.Count+p.Skipped >= runs && !s.lastRanOtherTask(p):
		d = alerts.Add("backup_old", "plan %s has no good backup", p.ID).
			Detail(": repository %s has none of the kind %s", p.Task.Repository, p.Task.Copies)
	default:
		return
	}
	d.Subject(p.ID).Hint("roundtable plan show %s", p.ID)
}

// lastRanOtherTask reports whether a plan has got another kind or repository since its last run. It keeps its count of
// runs then.
func (s *Snapshot) lastRanOtherTask(p fsm.Plan) bool {
	o, known := s.State.Operation(p.Operation)
	return known && o.Task != nil && (o.Task.Repository != p.Task.Repository || o.Task.Copies != p.Task.Copies)
}

// newestBackup returns when the newest good backup matching a task ended, in Unix ms; 0 if there is none.
func (s *Snapshot) newestBackup(t fsm.Task) (ended int64) {
	for _, b := range s.State.Backups {
		if b.State == fsm.BackupDone && !b.Suspect && b.Repository == t.Repository && b.Copies == t.Copies {
			ended = max(ended, b.Ended)
		}
	}
	return ended
}

// checkVerificationAges reports each kind of backup whose planned verification is more than one run overdue.
func (s *Snapshot) checkVerificationAges(alerts *Alerts, p fsm.Plan) {
	planned := fsm.KindsToVerify(s.State, p.Task)
	kinds := slices.DeleteFunc(BackupSummaries(s.State, s.Now.UnixMilli()), func(b *BackupSummary) bool {
		return b.Repository != p.Task.Repository || !slices.Contains(planned, b.Kind)
	})
	if p.Count+p.Skipped < uint64(len(kinds)) {
		return // a new plan has not yet run for every kind
	}
	runs := len(kinds) + 1
	var overdue, commands []string
	for _, b := range kinds {
		since := s.unverifiedSince(p, b)
		if s.hasMissedRuns(p, max(since, fsm.VerifyNotBefore(s.State, p.Task, b.Kind)), runs) {
			overdue = append(overdue, "no "+b.Kind+" backup has been verified since "+timeText(since))
			commands = append(commands, "roundtable backup verify "+b.newestDone.ID+" --wait")
		}
	}
	if len(overdue) > 0 {
		alerts.Add("verify_old", "plan %s is overdue for a verification", p.ID).
			Detail(": %s", strings.Join(overdue, ", and ")).Subject(p.ID).Hint("%s", commands[0])
	}
}

// unverifiedSince returns a time (Unix ms) after which no backup of this kind has been verified.
func (s *Snapshot) unverifiedSince(p fsm.Plan, b *BackupSummary) int64 {
	removed := b.States[fsm.BackupExpired] > 0 ||
		slices.ContainsFunc(s.State.Dropped, func(d fsm.DroppedBackup) bool { return d.Repository == b.Repository })
	if !removed {
		return max(b.VerifiedAt, b.oldest)
	}
	// A backup that was deleted before entry version 10 took the record of its verification with it. Without a record,
	// any past run may have verified a deleted backup.
	return max(b.VerifiedAt, cmp.Or(b.trackedSince, p.Fired, b.oldest))
}

// hasMissedRuns reports whether a plan should have finished the given number of runs after since (Unix ms). It is false
// if since is 0.
func (s *Snapshot) hasMissedRuns(p fsm.Plan, since int64, runs int) bool {
	if p.Blocks > 0 {
		p.Every = int64(p.Blocks) * chain.SlotMillis
	}
	p.Due = 0 // measure the interval from since
	due := time.UnixMilli(since)
	for range runs {
		var err error
		if due, err = operations.NextDue(p, due); err != nil {
			return false
		}
	}
	return since != 0 && s.age(due.UnixMilli()+p.Jitter) > planGrace
}
