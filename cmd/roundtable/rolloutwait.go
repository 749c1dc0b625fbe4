package main

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"roundtable/api"
	"roundtable/cluster/control/operations"
	"roundtable/fsm"
)

// blockedTime is how long a rollout must stay blocked before a command gives up: members look unfit for a moment after a
// restart or a handoff.
const blockedTime = 5 * time.Second

// rolloutWait follows a change of the configuration through the rollouts that it takes.
type rolloutWait struct {
	*app
	revision uint64 // of the overlay that is waited for

	config  api.ClusterConfig // the last answer
	rider   *rider            // of the last rollout that was seen running; nil: none
	blocked time.Time         // since when; zero: it is not
}

// awaitRollout returns nil once every member has reported that its node runs that revision of the overlay. ctx lasts for
// timeout, or 0: until it is canceled.
func (a *app) awaitRollout(ctx context.Context, revision uint64, timeout time.Duration) (*rolloutWait, error) {
	a.servers, _ = a.withMembers(ctx, a.servers, a.servers[0])
	w := &rolloutWait{app: a, revision: revision}
	return w, a.await(ctx, timeout, &awaited{what: "the rollout", again: "look again with: roundtable operations --follow"}, w.look)
}

// look asks once. As in ride, a server that does not answer is asked again.
func (w *rolloutWait) look(ctx context.Context, p *progress) (missing string, done bool, err error) {
	w.config = api.ClusterConfig{}
	if _, err = w.call(ctx, http.MethodGet, "/cluster/config", nil, &w.config); err != nil {
		return err.Error(), false, nil //nolint:nilerr // it is shown, and asked again
	}
	r := w.config.Rollout
	if r == nil {
		return "", true, errNoRolloutStatus
	}
	if r.State == operations.RolloutRunning && (w.rider == nil || w.rider.last.Outcome != fsm.Running) {
		w.rider = w.newRider()
		w.rider.last = api.Operation{ID: r.Operation, Outcome: fsm.Running}
		p.keep("rollout %s", r.Operation)
	}
	if w.rider != nil && w.rider.last.Outcome == fsm.Running {
		text, _ := w.rider.look(ctx, p, w.rider.last.ID)
		return text, false, nil
	}
	if r.State != operations.RolloutBlocked {
		w.blocked = time.Time{}
	} else if w.blocked.IsZero() {
		w.blocked = time.Now()
	}
	switch {
	case r.Revision < w.revision:
		return "this member has not seen the change yet", false, nil
	case r.Revision > w.revision && r.DiscardedRevision == w.revision:
		return "", true, w.rolloutFailure(ctx, r.Discarded, overlayRestored)
	case r.Revision > w.revision:
		return "", true, &failure{exitFailed, "the overlay was changed again before all nodes had it", "see: roundtable config get overlay"}
	case r.State == operations.RolloutApplied:
		return "", true, nil
	case r.State == operations.RolloutFailed:
		return "", true, w.rolloutFailure(ctx, r.Operation, "")
	case r.State == operations.RolloutBlocked && time.Since(w.blocked) >= blockedTime:
		return "", true, &failure{exitFailed, "the configuration is stored, but not every node runs it: " + r.Reason,
			"remove the cause, or start the rollout yourself: roundtable rollout --wait"}
	}
	p.show(w.now(), r.Reason)
	return r.Reason, false, nil
}

var errNoRolloutStatus = &failure{exitFailed, "whether the nodes run the configuration is not known: this manager is too old to say",
	"upgrade Roundtable on it, or see: roundtable operations"}

const overlayRestored = "; the previous overlay was restored"

// rolloutFailure is the error for a rollout that failed or was canceled.
func (a *app) rolloutFailure(ctx context.Context, id, consequence string) error {
	var o api.Operation
	if _, err := a.call(ctx, http.MethodGet, operationPath(id), nil, &o); err != nil {
		return &failure{exitFailed, fmt.Sprintf("rollout %s did not succeed%s", id, consequence), "see: roundtable operations " + id}
	}
	f := failureOf(o)
	f.message += consequence
	return f
}

// summary is the line for a wait that succeeded.
func (w *rolloutWait) summary(out *printer) {
	if w.rider != nil && w.rider.last.Outcome == fsm.Done {
		printDone(out, w.rider.last)
	}
	out.line("every node runs this configuration")
}

// followRollout is operations --follow for a rollout, which may not have started yet. followed is false if there is no
// rollout to report on. list has the cluster's operations, none of another kind running.
func (a *app) followRollout(ctx context.Context, list []api.Operation) (followed bool, err error) {
	var c api.ClusterConfig
	if _, err := a.call(ctx, http.MethodGet, "/cluster/config", nil, &c); err != nil {
		return true, err
	}
	switch r := c.Rollout; {
	case r == nil:
		return false, nil
	case endsWith(list, r.Discarded):
		return true, a.rolloutFailure(ctx, r.Discarded, overlayRestored)
	case r.State == operations.RolloutApplied:
		return false, nil
	}
	w, err := a.awaitRollout(ctx, c.Rollout.Revision, 0)
	switch {
	case err != nil:
		return true, err
	case w.rider != nil:
		return true, a.show(w.rider.raw, w.summary)
	}
	return false, nil // no node needed a restart
}

// endsWith reports whether a failed rollout is the newest operation, apart from its handoffs and from the rollout that
// brings the members it had finished back to the previous overlay.
func endsWith(list []api.Operation, id string) bool {
	i := slices.IndexFunc(list, func(o api.Operation) bool { return o.ID == id })
	if i < 0 {
		return false
	}
	later := slices.DeleteFunc(slices.Clone(list), func(o api.Operation) bool {
		return o.Parent != "" || cmp.Or(cmp.Compare(len(o.ID), len(id)), cmp.Compare(o.ID, id)) <= 0
	})
	return len(later) == 0 || len(later) == 1 && later[0].Kind == fsm.KindRollout && len(list[i].Done) > 0
}
