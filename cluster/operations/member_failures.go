package operations

import (
	"context"
	"slices"
	"time"

	"roundtable/fsm"
)

// failureReports decides which failed backups this member reports to its post_hook. It goes by the cluster's state,
// because a backup can fail before its member has done anything, or while that member is down.
type failureReports struct {
	*Coordinator
	started time.Time
	// claimed says, for each failed backup without a member, whether this member reports it. That is decided once, so
	// that a later change of the live members repeats no report.
	claimed map[uint64]bool
}

func newFailureReports(m *Coordinator) *failureReports {
	return &failureReports{Coordinator: m, started: m.now()}
}

// report passes this member's failed backups to the runner. Only the cleanup calls it.
func (r *failureReports) report(ctx context.Context, s *fsm.State) {
	r.claim(s)
	r.backups.ReportFailures(ctx, r.own(s))
}

// claim decides about the failed backups that have no member. Those from before this process started are left to the
// members that were running then.
func (r *failureReports) claim(s *fsm.State) {
	claimed := map[uint64]bool{}
	for _, o := range s.KnownOperations() {
		if !isFailedBackup(o) || o.Task.Member != "" {
			continue
		}
		mine, decided := r.claimed[o.ID]
		if !decided {
			mine = o.Ended >= r.started.UnixMilli() && r.deputy(s, o.Task.Repository) == r.id
		}
		claimed[o.ID] = mine
	}
	r.claimed = claimed
}

// deputy returns the member that reports a backup for which none was chosen: the first live one that has the
// repository. It returns "" if there is none.
func (r *failureReports) deputy(s *fsm.State, repository string) string {
	peers := r.cluster.Peers()
	for _, id := range s.MemberIDs() {
		if s.Members[id].HasNode() && peers[id].Alive && slices.Contains(peers[id].Report.Repositories, repository) {
			return id
		}
	}
	return ""
}

func (r *failureReports) own(s *fsm.State) (list []FailedBackup) {
	for _, o := range s.KnownOperations() {
		if isFailedBackup(o) && (o.Task.Member == r.id || r.claimed[o.ID]) {
			list = append(list, FailedBackup{
				Operation: o.ID, Backup: o.Task.Backup, Repository: o.Task.Repository, Ended: time.UnixMilli(o.Ended),
			})
		}
	}
	return list
}

// isFailedBackup reports whether an operation is a backup that failed. As in the catalogue, a canceled one counts once
// a member had begun it.
func isFailedBackup(o fsm.Operation) bool {
	if o.Kind != fsm.KindBackup {
		return false
	}
	if o.Outcome == fsm.Canceled {
		return slices.ContainsFunc(o.Steps, func(step fsm.Step) bool { return len(step.Assignments) > 0 })
	}
	return o.Outcome == fsm.Failed || o.Outcome == fsm.Expired
}
