package operations

import (
	"cmp"
	"context"
	"slices"
	"time"

	"roundtable/cluster/control"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// timeCorrector repairs the times that a wrong clock has stored; it runs only while this member leads.
type timeCorrector struct {
	*Coordinator
	checked time.Time
}

// timeCheckInterval is how often the state is searched for wrong times.
const timeCheckInterval = 5 * time.Second

func (*timeCorrector) Name() string { return "times" }

// Reconcile proposes fsm.CorrectTimes if that would change anything.
func (c *timeCorrector) Reconcile(ctx context.Context, s *fsm.State) (time.Duration, error) {
	now := c.now()
	if now.Sub(c.checked).Abs() < timeCheckInterval { // the state changes with every slot
		return timeCheckInterval, nil
	}
	c.checked = now
	clockIsTrusted := c.clockProblem() == "" && !c.currentInput(s, fsm.Operation{}).quorumIsNew() &&
		control.ChainTimeIsNotBehind(s, c.cluster.Peers(), now)
	if !clockIsTrusted {
		return timeCheckInterval, nil
	}
	_, dryRun := s.Apply(fsm.Entry{Index: s.Index + 1, At: now.UnixMilli(), By: c.id, Command: fsm.CorrectTimes{}})
	if nothingIsWrong := dryRun.Err != nil; nothingIsWrong {
		return timeCheckInterval, nil //nolint:nilerr // a refusal is the usual outcome
	}
	return timeCheckInterval, control.Propose(ctx, c.cluster, fsm.CorrectTimes{}, "")
}

// planReschedule returns the command that adapts a plan's due time to a clock that was changed, or nil.
func planReschedule(s *fsm.State, p fsm.Plan, now time.Time) *fsm.ReschedulePlan {
	if p.Due == 0 {
		return nil
	}
	move := &fsm.ReschedulePlan{ID: p.ID, Due: p.Due}
	if _, ok := p.Former.Resumable(p.Due, now.UnixMilli()); ok {
		return move
	}
	due := time.UnixMilli(p.Due)
	next, err := NextDue(fsm.Plan{Every: p.Every, Cron: p.Cron}, now)
	if err != nil || due.Sub(next) <= control.ChainTimeTolerance || next.UnixMilli() == p.FiredAt {
		return nil
	}
	move.Next = next.UnixMilli()
	move.Since = p.Due - p.Every
	if p.Cron != "" {
		move.Since, err = scheduleOf(p).Latest(move.Next, p.Due-1)
		if err != nil {
			return nil
		}
	}
	return move
}

// planSafeRetention is planRetention for a clock that may be wrong, or may have been.
func planSafeRetention(s *fsm.State, peers map[string]health.Peer, repository string,
	expired func(string, []fsm.Backup, time.Time) []string, now time.Time,
) []fsm.ExpireBackup {
	corrected := *s
	corrected.Backups = s.CorrectedBackups(now.UnixMilli())
	expiredSafely := func(repository string, all []fsm.Backup, reached time.Time) []string {
		return sparingKept(all, expired(repository, slices.Clone(all), reached), expired(repository, slices.Clone(all), now))
	}
	list := planRetention(&corrected, repository, expiredSafely, control.ChainTimeReached(s, peers, now))
	// The state machine goes by the stored dates, so these wait until timeCorrector has been at work.
	return slices.DeleteFunc(list, func(e fsm.ExpireBackup) bool {
		stored := s.Backups[e.ID]
		return stored != corrected.Backups[e.ID] || s.IsNewestBackup(stored)
	})
}

// sparingKept returns the backups that have expired both by the chain's time and by the clock. By an earlier time, more
// backups count as recent, and a size limit then displaces old ones that the rules keep. In place of those, it returns
// the oldest of the others that have expired by the clock.
func sparingKept(all []fsm.Backup, byChain, byClock []string) (gone []string) {
	var spare []fsm.Backup
	for _, b := range all {
		switch {
		case !slices.Contains(byClock, b.ID):
		case slices.Contains(byChain, b.ID):
			gone = append(gone, b.ID)
		default:
			spare = append(spare, b)
		}
	}
	if exceedsLimit := len(gone) < len(byChain); !exceedsLimit || len(spare) == 0 {
		return gone
	}
	oldest := slices.MinFunc(spare, func(a, b fsm.Backup) int { return cmp.Compare(a.Created, b.Created) })
	return append(gone, oldest.ID)
}
