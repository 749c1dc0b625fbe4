package attach

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"
)

const (
	// minUptime is how long a process must use the data directory before it counts as running. A nodeos that fails to
	// start exits sooner.
	minUptime = time.Second
	// stuckTimeout is how long a running node may stay unfit for an unchanged reason.
	stuckTimeout = time.Minute
)

// startOwnNode lets the manager start its node on the data.
func (m *move) startOwnNode(ctx context.Context) error {
	if err := m.recordStep(Taking); err != nil {
		return err
	}
	return m.startManager(ctx)
}

// takeProduction lets the cluster take over if the old node was the producer, and waits until the result is seen.
func (m *move) takeProduction(ctx context.Context) error {
	t := &takeover{move: m}
	// No time limit is needed while the node is starting, because the manager aborts a hung start.
	isStarting := func() bool { state, _ := m.state(ctx); return state.Node == "starting" }
	if err := m.pollWhile(ctx, readyTimeout, "the cluster", t.step, isStarting); err != nil {
		if _, broken := errors.AsType[*Problem](err); t.result != "" && !broken { // this member's node is merely slow
			return &noRollbackError{err}
		}
		return err
	}
	switch {
	case m.foundYielded:
		m.Say("the cluster had yielded before this command, and signs nothing until you run roundtable takeover")
	case m.oldSigns:
		m.Say("%s", t.result)
	case m.r.Relay:
		m.Say("the node of %s is synced and serving", m.r.Member)
	default:
		m.Say("the node of %s is ready to produce; it signs nothing until it gets the lease", m.r.Member)
		if m.r.Founded && t.last.holder() == "" {
			m.Say("production stays with the node outside the cluster until you run roundtable takeover")
		}
	}
	if m.lastResort && !t.last.Ready && m.command == "attach" {
		return nil // not attached yet: a repeated attach checks this member's node again
	}
	m.r.Launched = time.Time{}
	if err := m.r.write(Attached); err != nil {
		return &noRollbackError{err}
	}
	return nil
}

// takeover monitors the cluster from the old node's exit until the cluster is confirmed to work.
type takeover struct {
	*move
	last       State
	result     string           // evidence that the cluster works; empty until then
	oldPID     int              // an old node that is running again
	oldSince   time.Time        // when oldPID appeared
	ownSince   time.Time        // since when only the manager's node has used the data
	reason     string           // why this member is unfit
	reasonAt   time.Time        // when reason last changed, or the node was last neither running nor failed
	production *productionCheck // nil before the cluster has taken over
}

func (t *takeover) step(ctx context.Context) (missing string, err error) {
	if missing, err := t.checkOld(); missing != "" || err != nil {
		return missing, err
	}
	state, err := t.liveState(ctx)
	if err != nil {
		return "", err
	}
	t.last = state
	if state.Node == "failed" && !t.lastResort {
		return "", &Problem{"nodeos failed to start under the manager: " + state.Reason, ""}
	}
	if t.oldSigns && !t.foundYielded && t.result == "" {
		if missing, err = t.takeOverProduction(ctx, state); err != nil {
			missing = err.Error()
		}
		if _, final := errors.AsType[*Problem](err); final {
			t.mustYieldNow = true
			return "", err
		}
	}
	needsOwnNode := !t.lastResort || t.foundYielded
	if missing == "" && !state.Ready && needsOwnNode {
		missing = "this member's node is not ready: " + state.Reason
	}
	// A node that is loading or replaying may take a long time. A running one that stays unfit for the same reason will
	// not recover.
	if missing != t.reason || (state.Node != "running" && state.Node != "failed") {
		t.reason = missing
		t.reasonAt = t.Now()
	}
	isStuck := missing != "" && t.since(t.reasonAt) > stuckTimeout
	awaitsBlock := t.production != nil && !t.production.readyAt.IsZero() && t.result == ""
	if isStuck && !awaitsBlock {
		return "", &Problem{missing, ""}
	}
	return missing, nil
}

// checkOld makes sure that the old node stays stopped.
func (t *takeover) checkOld() (missing string, err error) {
	const hint = "stop the supervisor or timer that starts it, or specify commands that stop and start it: " +
		"--stop-command, --start-command"
	old, err := t.oldNodes()
	if err != nil {
		return "", err
	}
	if guarded, err := t.r.hasGuardFile(); err != nil {
		return "", err
	} else if !guarded && !t.lastResort {
		return "", &Problem{"something has rewritten " + t.r.Config + ", so the old node can be started again", hint}
	}
	if len(old) == 0 {
		t.oldSince = time.Time{}
		return "", nil
	}
	if old[0].PID != t.oldPID || t.oldSince.IsZero() {
		t.oldPID = old[0].PID
		t.oldSince = t.Now()
	} else if t.since(t.oldSince) > minUptime {
		t.mustYieldNow = true
		return "", &Problem{"the old node was started again: " + processList(old), hint}
	}
	return processList(old) + " is using the data", nil
}

// takeOverProduction takes over as soon as that is safe, and waits for confirmation that the cluster is producing.
func (t *takeover) takeOverProduction(ctx context.Context, state State) (missing string, err error) {
	if state.holder() == "" && (t.production == nil || (state.Lease != nil && state.Lease.Yielded != 0)) {
		if missing, err := t.takeoverBlocker(state); missing != "" || err != nil {
			return missing, err
		}
		t.yielded = false // clear it first, in case the response is lost
		if err := t.Cluster.TakeOver(ctx); err != nil {
			return "", err
		}
	}
	if t.production == nil {
		t.production = &productionCheck{side: "the cluster", after: t.slot()}
	}
	t.result, missing, err = t.production.evaluate(t.observeCluster(state))
	return missing, err
}

// takeoverBlocker returns why the cluster cannot take over yet, or "". The manager's node must already be using the
// data, so that no old node can start on it.
func (t *takeover) takeoverBlocker(state State) (missing string, err error) {
	if !t.lastResort && state.Node != "running" {
		isRunning, err := t.managedNodeRunning()
		t.ownSince = cmp.Or(t.ownSince, t.Now())
		if !isRunning {
			t.ownSince = time.Time{}
		}
		if !isRunning || t.since(t.ownSince) < minUptime {
			return "this member's node has not started: " + state.Reason, err
		}
	}
	if state.Fit == "" {
		return "no member is fit to produce: " + state.Reason, nil
	}
	return "", nil
}

func (m *move) observeCluster(state State) observation {
	s := observation{now: m.Now(), round: m.round, verified: true}
	switch l := state.Lease; {
	case l == nil: // signed blocks are not reported, so a fit member is enough
		s.round = Round{}
		if state.Fit == "" {
			s.notReadyReason = "no member is fit to produce"
		}
		return s
	case state.holder() == "":
		s.notReadyReason = "no member holds the lease"
	case len(m.round.Schedule) == 0:
		s.notReadyReason = "the schedule is not known yet"
	default:
		s.verified = l.Fit
	}
	s.signed = state.Lease.Signed
	return s
}

// fallBack redoes the steps that were undone, after the old node has failed to take over.
func (m *move) fallBack(ctx context.Context, reason error) error {
	if !m.oldSigns || !m.canStartManager() {
		return reason
	}
	m.Say("the old node failed to take over, falling back to the cluster: %v", reason)
	m.switchBegun = true
	m.lastResort = true
	if err := m.act(ctx, m.undone.among(switchSteps)...); err != nil {
		return errors.Join(reason, fmt.Errorf("the cluster did not take over either: %w", err))
	}
	return reason
}
