package action

import (
	"context"

	"roundtable/fsm"
)

// markMayRepeat marks a copy of the job as MayRepeat if its run was due before a majority of the managers started,
// since an outage may have lost log entries. Rule [J7] takes over once an upgrade is finalized and a leader has
// recorded State.Continuity.
func (r *run) markMayRepeat(ctx context.Context, job fsm.Job) (fsm.Job, error) {
	state, _ := r.cfg.Cluster.View()
	canReportDoubt := state.Understood(fsm.ReportAttempt{End: fsm.EndInDoubt}) == nil
	if state.Continuity.At != 0 || !canReportDoubt {
		return job, nil
	}
	f := *job.Firing
	restarted := state.MajorityStarted()
	if job.NeedsProof() || f.Settled {
		return job, nil
	}
	due := f.Trigger.At
	switch when := job.Spec.When; {
	case f.Trigger.Kind != fsm.TriggerSchedule:
	case when.After != 0 && job.Succeeded != 0:
		due = job.Succeeded + when.After
	case when.ByBlock():
		info, err := r.cfg.Node.Info(ctx)
		if err != nil {
			return job, err
		}
		if head, _, err := r.blockAt(ctx, info, restarted); err != nil || f.Trigger.Block > head {
			return job, err
		}
		due = 0 // the span of doubt starts at the run's due block
	}
	if due < restarted {
		f.Trigger.MayRepeat = true
		job.Firing = &f
		job.LostSince = due
		job.Lost = fsm.LostLog{Until: restarted}
	}
	return job, nil
}
