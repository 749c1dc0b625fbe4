package attach

import (
	"cmp"
	"context"
	"errors"

	"roundtable/node/finalizer"
)

// Detach restores the node's original setup, and returns the home's new path. If the old node does not work, production
// returns to the cluster. If keep is true, the other members keep producing, and the old node stays stopped. Detach
// resumes an interrupted run.
func (s *Steps) Detach(ctx context.Context, r *Record, keep bool) (home string, err error) {
	if err := s.System.validateRecord(ctx, r); err != nil {
		return "", err
	}
	if r.Step == Detached && r.homeRenamed() {
		return "", &Problem{r.Home + " is already detached", ""}
	}
	m := s.newMove(r, "detach")
	m.keep = keep
	defer m.releaseData()
	if err := m.detach(ctx); err != nil {
		return "", m.wrapFailure(ctx, err, "see: roundtable status; then repeat the command")
	}
	return r.Home, nil
}

// detach undoes the steps that the record shows to have run.
func (m *move) detach(ctx context.Context) error {
	r := m.r
	old, err := m.oldNodesWithoutOrphans(ctx)
	switch {
	case err != nil:
		return err
	case r.Step == Detached, r.Step == Kept && m.keep:
		m.oldWorking = true
		return m.undo(ctx, homeStep)
	case r.Step == Preparing:
		m.oldWorking = true
		return m.undoPreparation(context.WithoutCancel(ctx), len(old) > 0)
	case m.keep && len(old) > 0:
		return &Problem{"the old node is running, so it cannot stay stopped", "omit --keep-production, or attach it again"}
	case m.keep:
		return m.keepProduction(ctx)
	}
	return m.switchBack(ctx, len(old) > 0)
}

// undoPreparation undoes an attach that never stopped the old node, or was rolled back to it. It does not start that
// node: if it is down, somebody else has stopped it.
func (m *move) undoPreparation(ctx context.Context, oldRunning bool) error {
	state, _ := m.state(ctx)
	isForeign := chainsDiffer(state.ChainID, m.r.ChainID)
	if oldRunning && m.oldSigns && state.holder() != "" && !isForeign {
		if err := m.yield(ctx, startTimeout); err != nil {
			return err
		}
	}
	if oldRunning {
		m.Say("the old node is running, and is left as it is")
	} else {
		m.Say("the old node is not running, and is left as it is")
		m.reserveData()
	}
	m.r.Peers = m.r.Peers || !m.r.Founded
	if !oldRunning && state.holder() == m.r.Member {
		if err := m.handOverAndLeave(ctx, state); err != nil {
			return err
		}
	}
	return m.undo(ctx, preparationSteps...)
}

// switchBack undoes every step, and returns to the cluster if the old node does not work.
func (m *move) switchBack(ctx context.Context, oldRunning bool) error {
	r := m.r
	if r.Step != Attached { // an interrupted run may have left any of them undone
		m.undone.add(switchSteps...)
	}
	if _, err := m.ensureManager(ctx, !oldRunning); err != nil {
		return err
	}
	now, err := m.checkDetach(ctx)
	isManagerLeftStopped := m.NoSigner || m.noMemberCanSign()
	if err != nil && isManagerLeftStopped && m.mayEndOutage(now.state) {
		now, err = m.checkWithManager(ctx, err)
	}
	if err == nil && !oldRunning && now.state.holder() != "" {
		err = m.awaitGap(ctx, m.round)
		if err == nil {
			now, err = m.checkDetach(ctx)
		}
	}
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case err != nil && m.endsOutage(now.state):
		return m.fallBack(context.WithoutCancel(ctx), err)
	case err != nil:
		return err
	}
	ctx = context.WithoutCancel(ctx)
	r.Produced = m.oldSigns
	m.foundRunning = len(now.old) > 0
	m.foundYielded = r.Step == Attached && now.state.yielded()
	if !m.oldSigns {
		r.Peers = r.Peers || now.state.Members != 1
		if err := m.handOverAndLeave(ctx, now.state); err != nil {
			return err
		}
	}
	if err := m.undo(ctx, switchSteps...); err != nil {
		neverYielded := errors.Is(err, errNoYield) && (oldRunning || now.state.Members == 0)
		if !m.switchBegun || neverYielded {
			return err
		}
		return m.fallBack(ctx, err)
	}
	if err := r.write(Returned); err != nil {
		return err
	}
	return m.undo(ctx, preparationSteps...)
}

// checkDetach runs the checks, unless the old node is running already: then only a yield can keep both from signing.
func (m *move) checkDetach(ctx context.Context) (*survey, error) {
	old, err := m.oldNodes()
	if err != nil {
		return &survey{}, err
	}
	if len(old) > 0 {
		state, _ := m.state(ctx)
		return &survey{state: state, old: old}, nil
	}
	now, refusal := m.check(ctx)
	if refusal != nil && m.endsOutage(now.state) { // the cluster must not join a third node either
		return now, cmp.Or(m.checkSigner(ctx, now), refusal)
	}
	return now, refusal
}

// endsOutage reports whether a refused detach should give production back to the cluster, because an interrupted run
// has left neither side signing.
func (m *move) endsOutage(state State) bool {
	if !m.oldSigns || m.r.Step == Attached {
		return false
	}
	hasNoHolder := state.Members > 0 && state.holder() == ""
	return hasNoHolder && !m.thirdMaySign
}

// mayEndOutage is endsOutage for a manager that an interrupted run has stopped, and that could be started.
func (m *move) mayEndOutage(state State) bool {
	return m.oldSigns && m.r.Step != Attached && state.Members == 0 && m.canStartManager()
}

// checkWithManager starts the manager after a refusal, and repeats the checks: only it can take production back.
func (m *move) checkWithManager(ctx context.Context, refusal error) (*survey, error) {
	if err := m.startManager(ctx); err != nil {
		return &survey{}, errors.Join(refusal, err)
	}
	m.awaitNodeStart(ctx)
	m.awaitNode(ctx, true, stuckTimeout)
	return m.checkDetach(ctx)
}

// ensureManager starts the manager if necessary, since only it can report the cluster's state. If the manager does not
// respond, the State is zero, and an old node that can sign will not be started.
func (m *move) ensureManager(ctx context.Context, withNode bool) (State, error) {
	if _, err := m.state(ctx); err != nil {
		if !m.canStartManager() || m.noMemberCanSign() || m.NoSigner {
			return State{}, nil // the manager cannot start, or is not needed
		}
		if err := m.startManager(ctx); err != nil {
			m.Say("%v", err)
			return State{}, ctx.Err()
		}
	}
	if withNode {
		m.awaitNodeStart(ctx)
	}
	return m.awaitNode(ctx, withNode && m.starts > 0, stuckTimeout), ctx.Err()
}

// awaitNodeStart gives the member's node time to start, because the checks ask it about the chain.
func (m *move) awaitNodeStart(ctx context.Context) {
	// The error is ignored, because the checks report what they cannot tell.
	_ = m.pollUntil(ctx, stuckTimeout, "this member's node", func(ctx context.Context) (string, error) {
		state, err := m.state(ctx)
		mayStart := state.Node == "starting" || state.Node == "backoff" || (state.Node == "stopped" && m.starts > 0)
		if mayStart {
			return "it is not running: " + state.Reason, nil
		}
		return "", err
	})
}

// checkCanLeave refuses to stop the only producer for an old node that would not sign.
func (m *move) checkCanLeave(state State) error {
	if state.holder() == m.r.Member && state.Members == 1 {
		return &Problem{
			m.r.Member + " is the only member and is producing, and the old node would not sign",
			"first give production to another node: roundtable yield",
		}
	}
	return nil
}

// handOverAndLeave takes the member out of a cluster that continues without it.
func (m *move) handOverAndLeave(ctx context.Context, state State) error {
	r := m.r
	if err := m.checkCanLeave(state); err != nil {
		return err
	}
	if state.holder() == r.Member || (state.Lease == nil && state.Members > 1 && m.oldSigns) {
		m.Say("another member takes over production")
		if err := m.pollUntil(ctx, startTimeout, "another member", func(ctx context.Context) (string, error) {
			return "", m.Cluster.HandOver(ctx)
		}); err != nil {
			return err
		}
	}
	if state.holder() != "" && (m.oldSigns || state.holder() == r.Member) {
		if err := m.awaitOtherMember(ctx); err != nil {
			return err
		}
	}
	if state.Members == 0 && !r.Others && r.Peers {
		m.Say("if %s is still a member, remove it from another host: roundtable members remove %s", r.Member, r.Member)
	}
	if state.Members <= 1 {
		return nil
	}
	err := m.leaveCluster(ctx)
	if err != nil && (!state.Needed || state.yielded()) {
		m.Say("%v", err)
		return nil
	}
	return err // without this member the others would have no quorum
}

// yielded reports whether the cluster has yielded production, so that its quorum no longer matters.
func (s State) yielded() bool { return s.holder() == "" && s.Lease != nil && s.Lease.Yielded != 0 }

// awaitOtherMember waits until another member is seen to produce.
func (m *move) awaitOtherMember(ctx context.Context) error {
	p := productionCheck{side: "the cluster", after: m.slot() + 1}
	return m.pollUntil(ctx, readyTimeout/3, "a block from another member", func(ctx context.Context) (string, error) {
		state, err := m.state(ctx)
		if err != nil {
			return "", err
		}
		if state.holder() == m.r.Member {
			p.after = m.slot() + 1
			return m.r.Member + " holds the lease", nil
		}
		result, missing, err := p.evaluate(m.observeCluster(state))
		if result != "" {
			m.Say("%s", result)
		}
		return missing, err
	})
}

// checkKeep refuses to leave production with members that do not have it.
func (m *move) checkKeep(state State) error {
	r := m.r
	switch {
	case r.Others: // an interrupted run has removed the member
	case state.Members == 0:
		return &Problem{"the manager does not answer", "start it first, and check: roundtable status"}
	case r.Step == Attached && state.yielded():
		m.note("a node outside the cluster is producing, and will continue to")
	case state.Members == 1:
		return &Problem{"there is no other member that could continue producing", "omit --keep-production"}
	case r.Step != Attached && m.oldSigns && state.holder() == "" && state.Lease != nil:
		return &Problem{
			"the cluster is not producing, so there is no production to keep", "run attach again to finish it first",
		}
	case state.holder() == "" && state.Lease != nil && !r.Relay:
		m.note("no member holds the lease, and this command does not change that")
	}
	return nil
}

// keepProduction removes the member from the cluster and leaves the old node stopped.
func (m *move) keepProduction(ctx context.Context) error {
	state, err := m.ensureManager(ctx, false)
	if err != nil {
		return err
	}
	if err := m.checkKeep(state); err != nil {
		return err
	}
	ctx = context.WithoutCancel(ctx)
	if len(state.APIs) > 0 {
		m.r.APIs = state.APIs
	}
	if err := m.handOverAndLeave(ctx, state); err != nil {
		return err
	}
	return m.undo(ctx, homeStep, ownNodeStep)
}

// removeMember removes the member once no fallback is needed. Only the member's own manager may remove it, so the
// manager is restarted. Its node does not start, because the data is in use or reserved.
func (m *move) removeMember(ctx context.Context) error {
	r := m.r
	state, stateErr := m.state(ctx)
	if stateErr != nil && r.Peers && m.canStartManager() && !m.NoSigner {
		if stateErr = m.startManager(ctx); stateErr == nil {
			stateErr = m.pollUntil(ctx, stopTimeout, "the member list", func(ctx context.Context) (_ string, err error) {
				if state, err = m.state(ctx); err == nil && state.Members <= 1 {
					return "the manager has not found any other member yet", nil
				}
				return "", err
			})
		}
	}
	switch {
	case stateErr != nil && r.Peers && !r.Others && r.hasHome():
		m.Say("if %s is still a member, remove it from another host: roundtable members remove %s", r.Member, r.Member)
	case state.Members > 1:
		if err := m.leaveCluster(ctx); err != nil && state.Needed && state.holder() != "" {
			return err
		} else if err != nil {
			m.Say("%v", err)
		}
	}
	if err := m.stopManager(ctx); err != nil {
		return err
	}
	if m.undone[oldNodeStep] {
		if old, err := m.oldNodes(); err != nil || len(old) == 0 {
			return errors.Join(errors.New("the old node has exited in the meantime"), err)
		}
	}
	if !m.externalFinalizer { // do not advise displacing the finalizer key of another unmanaged node
		m.warnAboutFinalizerKey()
	}
	return nil
}

// warnAboutFinalizerKey warns that the old node might not vote, because a stopping manager activates another member's
// key.
func (m *move) warnAboutFinalizerKey() {
	config, _ := m.r.oldSettings()
	if !m.r.Peers {
		return
	}
	for _, key := range finalizerKeys(config) {
		m.Say("another member may have the active finalizer key: before you stop that member, activate the old node's key:")
		m.Say("  %s", finalizer.ActivateCommand(cmp.Or(cmp.Or(m.r.Accounts...), "PRODUCER"), key))
	}
}
