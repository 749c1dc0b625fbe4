package action

import (
	"context"
	"slices"

	"roundtable/fsm"
)

// markUnfinalized stands in for [J7] while an upgrade is not finalized, and the log cannot store the mark. It returns a
// marked copy of the job if its firing was due before a majority of the managers started, and began only after that.
func (r *run) markUnfinalized(ctx context.Context, job fsm.Job) (fsm.Job, error) {
	state, _ := r.cfg.Cluster.View()
	if state.Understood(fsm.ConfirmLog{}) == nil || state.Understood(fsm.ReportAttempt{End: fsm.EndInDoubt}) != nil {
		return job, nil
	}
	f, restarted := *job.Firing, majorityStarted(state)
	if job.NeedsProof() || f.Settled || f.Started < restarted {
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
		due = 0 // the span begins at the due block
	}
	if due < restarted {
		f.Trigger.MayRepeat = true
		job.Firing, job.LostSince, job.Lost = &f, due, fsm.LostLog{Until: restarted}
	}
	return job, nil
}

// majorityStarted returns the time from which at least half of the voters' managers have been running, in Unix ms.
func majorityStarted(state *fsm.State) int64 {
	var starts []int64
	for _, m := range state.Members {
		if !m.Nonvoter {
			starts = append(starts, m.Started)
		}
	}
	if len(starts) == 0 {
		return 0
	}
	slices.Sort(starts)
	return starts[(len(starts)-1)/2]
}
