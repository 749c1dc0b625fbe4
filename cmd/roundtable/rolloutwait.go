package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/cluster/operations"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/term"
	"roundtable/cmd/roundtable/view"
	"roundtable/fsm"
)

// rolloutBlockedTimeout is how long a rollout must stay blocked before a command gives up. A short delay is normal,
// because members are briefly unfit after a restart or a handoff.
const rolloutBlockedTimeout = 5 * time.Second

// rolloutWait tracks the rollouts that apply a configuration change.
type rolloutWait struct {
	waiter
	revision uint64 // the awaited revision of the overlay (cluster-wide config.ini lines)

	config       wire.ClusterConfig // the last response
	rollout      *trackedOperation  // the last rollout seen running, or nil
	blockedSince time.Time          // when the rollout became blocked, or zero
}

// awaitRollout succeeds once every member reports that its node runs the given overlay revision.
func awaitRollout(ctx context.Context, w waiter, revision uint64) (*rolloutWait, error) {
	r := &rolloutWait{waiter: w, revision: revision}
	return r, w.poll(ctx, &waitTarget{name: "the rollout", check: "check with: roundtable operations --follow"}, r.check)
}

// check polls the rollout's state once.
func (w *rolloutWait) check(ctx context.Context, p *term.Progress) (pending string, done bool, err error) {
	if w.config, err = w.cl.Settings(ctx); err != nil {
		return explain(err).Error(), false, nil // not fatal: keep polling
	}
	r := w.config.Rollout
	if r == nil {
		return "", true, errNoRolloutStatus
	}
	if r.State == operations.RolloutRunning && (w.rollout == nil || w.rollout.Outcome != fsm.Running) {
		w.rollout = track(r.Operation)
		p.Keep("rollout %s", r.Operation)
	}
	if w.rollout != nil && w.rollout.Outcome == fsm.Running {
		return w.refresh(ctx, p, w.rollout), false, nil
	}
	if r.State != operations.RolloutBlocked {
		w.blockedSince = time.Time{}
	} else if w.blockedSince.IsZero() {
		w.blockedSince = time.Now()
	}
	switch {
	case r.Revision < w.revision:
		return "this member has not seen the change yet", false, nil
	case r.Revision > w.revision && r.DiscardedRevision == w.revision:
		return "", true, rolloutFailure(ctx, w.cl, r.Discarded, overlayRestored)
	case r.Revision > w.revision:
		return "", true, exit.New(exit.Failed, "the overlay was changed again before all nodes had it",
			"see: roundtable config get overlay")
	case r.State == operations.RolloutApplied:
		return "", true, nil
	case r.State == operations.RolloutFailed:
		return "", true, rolloutFailure(ctx, w.cl, r.Operation, "")
	case r.State == operations.RolloutBlocked && time.Since(w.blockedSince) >= rolloutBlockedTimeout:
		return "", true, exit.New(exit.Failed, "the configuration is stored, but not every node runs it: "+r.Reason,
			"fix the cause, or start the rollout yourself: roundtable rollout --wait")
	}
	p.Show(r.Reason)
	return r.Reason, false, nil
}

var errNoRolloutStatus = exit.New(exit.Failed,
	"cannot tell whether the nodes run the configuration: the manager did not report it",
	"see: roundtable operations")

const overlayRestored = "; the previous overlay was restored"

func rolloutFailure(ctx context.Context, cl *client.Client, id, consequence string) error {
	o, err := cl.Operation(ctx, id)
	if err != nil {
		return exit.New(exit.Failed, fmt.Sprintf("rollout %s did not succeed%s", id, consequence), "see: roundtable operations "+id)
	}
	return view.Failure(o, consequence)
}

func (w *rolloutWait) summary(out *term.Printer) {
	if w.rollout != nil && w.rollout.Outcome == fsm.Done {
		view.Done(out, w.rollout.Operation)
	}
	out.Line("every node runs this configuration")
}

// followRollout implements operations --follow for a rollout, which may not have started yet. followed is false if
// there is no rollout to report. list holds the cluster's operations, and any running ones must be rollouts.
func followRollout(ctx context.Context, w waiter, list []wire.Operation) (followed bool, err error) {
	c, err := w.cl.Settings(ctx)
	if err != nil {
		return true, err
	}
	switch r := c.Rollout; {
	case r == nil:
		return false, nil
	case isLatestOperation(list, r.Discarded):
		return true, rolloutFailure(ctx, w.cl, r.Discarded, overlayRestored)
	case r.State == operations.RolloutApplied:
		return false, nil
	}
	r, err := awaitRollout(ctx, w, c.Rollout.Revision)
	switch {
	case err != nil:
		return true, err
	case r.rollout != nil:
		return true, w.con.show(r.rollout.raw, r.summary)
	}
	return false, nil // no node needed a restart
}

// isLatestOperation reports whether the failed rollout id is the newest operation. It ignores that rollout's handoffs,
// and the follow-up rollout that reverts the updated members to the previous overlay.
func isLatestOperation(list []wire.Operation, id string) bool {
	i := slices.IndexFunc(list, func(o wire.Operation) bool { return o.ID == id })
	if i < 0 {
		return false
	}
	later := slices.DeleteFunc(slices.Clone(list), func(o wire.Operation) bool {
		return o.Parent != "" || cmp.Or(cmp.Compare(len(o.ID), len(id)), cmp.Compare(o.ID, id)) <= 0
	})
	return len(later) == 0 || (len(later) == 1 && later[0].Kind == fsm.KindRollout && len(list[i].Done) > 0)
}
