package status

import (
	"maps"
	"slices"
	"time"

	"roundtable/chain"
	"roundtable/cluster/control/operations"
	"roundtable/fsm"
)

// checkBackupAges reports what two runs of a plan should have renewed. Without a plan, no age is too old.
func (s *Snapshot) checkBackupAges(alerts *Alerts) {
	for _, id := range slices.Sorted(maps.Keys(s.State.Plans)) {
		p := s.State.Plans[id]
		o, known := s.State.Operation(p.Operation)
		if p.Disabled || p.Count+p.Skipped == 0 || known && o.Outcome == fsm.Running {
			continue
		}
		switch p.Name {
		case fsm.KindBackup:
			if newest := s.newestBackup(p.Task); s.missedTwoRuns(p, newest) {
				alerts.Add("backup_old", "the newest backup of plan %s is too old", id).
					Detail(": it is from %s, and the plan has been due twice since", timeText(newest)).
					Subject(id).Hint("roundtable plan show %s", id)
			}
		case fsm.KindVerify:
			if since := s.unverifiedSince(p.Task.Repository); s.missedTwoRuns(p, since) {
				alerts.Add("verify_old", "plan %s is overdue for a verification", id).
					Detail(": none since %s, and the plan has been due twice since", timeText(since)).
					Subject(id).Hint("roundtable plan show %s", id)
			}
		}
	}
}

// newestBackup returns when the newest good backup like a task's ended, in Unix ms; 0 if there is none.
func (s *Snapshot) newestBackup(t fsm.Task) (ended int64) {
	for _, b := range s.State.Backups {
		if b.State == fsm.BackupDone && b.Repository == t.Repository && b.Copies == t.Copies {
			ended = max(ended, b.Ended)
		}
	}
	return ended
}

// unverifiedSince returns since when a repository has had good backups and no verification, in Unix ms; 0 if it has
// none. The verified ones may have expired meanwhile.
func (s *Snapshot) unverifiedSince(repository string) int64 {
	var oldest, verified int64
	for _, b := range s.State.Backups {
		if b.State == fsm.BackupDone && b.Repository == repository {
			if verified = max(verified, b.Verified); oldest == 0 || b.Ended < oldest {
				oldest = b.Ended
			}
		}
	}
	return max(oldest, verified)
}

// missedTwoRuns reports whether a plan should have finished two runs since a time in Unix ms, which is 0 for none.
func (s *Snapshot) missedTwoRuns(p fsm.Plan, since int64) bool {
	if p.Blocks > 0 {
		p.Every = int64(p.Blocks) * chain.SlotMillis
	}
	p.Due = 0 // an interval counts from since
	due := time.UnixMilli(since)
	for range 2 {
		var err error
		if due, err = operations.NextDue(p, due); err != nil {
			return false
		}
	}
	return since != 0 && s.age(due.UnixMilli()+p.Jitter) > planGrace
}
