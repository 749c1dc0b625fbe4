package operations

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"roundtable/cluster/control"
	"roundtable/cluster/health"
	"roundtable/fsm"
	"roundtable/internal/backoff"
)

// retentionController expires backups that are past their expiry time or that a repository's retention policy does not
// keep. It runs on every member with repositories, since the leader may be a witness or lack the repository. One member
// acts for each repository (retentionMember). Even if two act concurrently, the state machine keeps the newest
// completed backup of each kind.
type retentionController struct {
	*Coordinator
}

const retentionInterval = 10 * time.Second

func (*retentionController) Name() string { return "retention" }

// Reconcile proposes the result of planRetention.
func (c *retentionController) Reconcile(ctx context.Context, s *fsm.State) (time.Duration, error) {
	if !c.mayRemoveBackups(s) || s.Members[c.id].Incarnation != c.incarnation {
		return retentionInterval, nil
	}
	leader, _ := c.cluster.Leader()
	var errs error
	for _, name := range c.backups.Repositories() {
		if leader == "" || retentionMember(s, c.cluster.Peers(), leader, name) != c.id {
			continue
		}
		for _, e := range planSafeRetention(s, c.cluster.Peers(), name, c.backups.Expired, c.now()) {
			errs = errors.Join(errs, control.Propose(ctx, c.cluster, e, ""))
		}
	}
	return retentionInterval, errs
}

// retentionMember returns the member that applies a repository's retention: the leader if it has the repository, else the first
// live member that has it.
func retentionMember(s *fsm.State, peers map[string]health.Peer, leader, repository string) string {
	has := func(id string) bool {
		p := peers[id]
		return p.Alive && p.Report.Incarnation == s.Members[id].Incarnation && slices.Contains(p.Report.Repositories, repository)
	}
	if has(leader) {
		return leader
	}
	for _, id := range s.MemberIDs() {
		if has(id) {
			return id
		}
	}
	return ""
}

// planRetention returns which of a repository's backups to expire; expired applies the retention policy. It skips those
// that the state machine would refuse to expire: the newest of each kind, and any that are pinned or in use.
func planRetention(s *fsm.State, repository string, expired func(string, []fsm.Backup, time.Time) []string, now time.Time) []fsm.ExpireBackup {
	var done []fsm.Backup
	for _, id := range slices.Sorted(maps.Keys(s.Backups)) {
		if b := s.Backups[id]; b.Repository == repository && b.State == fsm.BackupDone {
			done = append(done, b)
		}
	}
	var list []fsm.ExpireBackup
	gone := expired(repository, slices.Clone(done), now)
	for _, b := range done {
		why := ""
		switch {
		case b.Expires > 0 && b.Expires <= now.UnixMilli():
			why = "its retention period ended at " + time.UnixMilli(b.Expires).UTC().Format(time.RFC3339)
		case slices.Contains(gone, b.ID):
			why = "no retention rule keeps it"
		}
		if why == "" || b.Pinned || s.IsNewestBackup(b) || inUse(s, b.ID) {
			continue
		}
		list = append(list, fsm.ExpireBackup{ID: b.ID, Why: why, Retention: true, Expires: b.Expires})
	}
	return list
}

// inUse reports whether a running operation uses a backup.
func inUse(s *fsm.State, backup string) bool {
	return slices.ContainsFunc(s.RunningOperations(), func(o fsm.Operation) bool { return o.Task != nil && o.Task.Backup == backup })
}

// sweepController starts sweeps for failed and expired backups; it runs only while this member leads.
type sweepController struct {
	*Coordinator
}

const (
	sweepInterval    = 10 * time.Minute // minimum interval per repository; doubled after each failure
	maxSweepInterval = 6 * time.Hour
)

func (*sweepController) Name() string { return "sweep" }

// Reconcile starts a sweep for one of the repositories that planSweep returns.
func (c *sweepController) Reconcile(ctx context.Context, s *fsm.State) (time.Duration, error) {
	if !c.mayRemoveBackups(s) {
		return retentionInterval, nil
	}
	if c.planView(s, fsm.Operation{}).forkIsNearReason() != "" {
		return retentionInterval, nil
	}
	var errs error
	for _, repository := range planSweep(s, c.now()) {
		t := fsm.Task{Repository: repository, Limit: c.taskLimit(fsm.KindSweep, 0).Milliseconds()}
		t.Avoid = failedSweepers(s, repository, c.now())
		if c.taskBlocker(s, fsm.KindSweep, t) != "" {
			continue
		}
		err := control.Propose(ctx, c.cluster, c.newTask(fsm.KindSweep, t, 0), "")
		if !control.OnlyRefusals(err) {
			return retentionInterval, err
		}
		errs = errors.Join(errs, err)
	}
	return retentionInterval, errs
}

// planSweep returns the repositories to sweep now: those with failed or expired backups, no running writer, and no
// recent sweep.
func planSweep(s *fsm.State, now time.Time) []string {
	due := map[string]bool{}
	for _, b := range s.Backups {
		if condemned, _ := s.ShouldSweep(b.Repository, b.ID); condemned {
			due[b.Repository] = true
		}
	}
	for repository := range due {
		task := fsm.Operation{Kind: fsm.KindSweep, Task: &fsm.Task{Repository: repository}, Outcome: fsm.Running}
		if s.Waits(task) || now.Before(nextSweep(s, repository)) {
			delete(due, repository)
		}
	}
	return slices.Sorted(maps.Keys(due))
}

// nextSweep returns the earliest time of a repository's next automatic sweep.
func nextSweep(s *fsm.State, repository string) time.Time {
	failures := 0
	ended := int64(0)
	for _, o := range slices.Backward(s.KnownOperations()) {
		if o.Kind != fsm.KindSweep || o.Task == nil || o.Task.Repository != repository || o.Outcome == fsm.Running {
			continue
		}
		ended = cmp.Or(ended, o.Ended)
		if o.Outcome == fsm.Done {
			break
		}
		failures++
	}
	if ended == 0 {
		return time.Time{}
	}
	return time.UnixMilli(ended).Add(backoff.Delay(sweepInterval, maxSweepInterval, failures))
}

// mayRemoveBackups reports whether retention and sweeps may work. A held cluster's backups may be another's by now.
func (m *Coordinator) mayRemoveBackups(s *fsm.State) bool {
	return len(s.Backups) > 0 && m.holdReason(s) == "" && m.clockProblem() == ""
}

// holdReason returns why nothing may write to a repository by itself, or "".
func (m *Coordinator) holdReason(s *fsm.State) string {
	switch {
	case s.Hold != nil:
		return "the cluster is held"
	case health.MayBeSuperseded(s, m.cluster.Peers()):
		return "a restored cluster may have taken over"
	}
	return ""
}
