package attach

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"roundtable/internal/feature/finalizerkey"
	"roundtable/node/options"
)

// Back describes what Detach will do, one item per line, for the confirmation prompt. keep is Detach's argument.
func (r *Record) Back(keep bool) string { return "- " + strings.Join(r.detachSummary(keep), "\n- ") }

func (r *Record) detachSummary(keep bool) []string {
	old, untouched := r.Owner.String(), r.Owner.String()+" keeps its node."
	if r.Owner.Stop != "" { // String would name the stop command
		old, untouched = "The old node", "The old node is left as it is."
	}
	leaves, starts := r.Member+" leaves the cluster and is stopped.", old+" starts with its old configuration."
	switch {
	case r.Step == Preparing:
		return []string{untouched, "The manager is stopped, and its home is renamed."}
	case r.Relay && keep:
		return []string{r.Member + " leaves the cluster.", old + " stays stopped."}
	case r.Relay:
		return []string{
			leaves, starts, "Its ports are closed during the switch, which takes minutes with a large state.",
			"Any public API that you added stops: point your proxy back at nodeos.",
		}
	case keep:
		return []string{r.Member + " leaves the cluster, which continues to produce.", old + " stays stopped."}
	case r.Others:
		return []string{starts, "If the old node can sign, the cluster must yield production first."}
	case r.Produced:
		return []string{
			"The cluster stops producing, after our window if we have one.", r.Member + " is stopped.",
			old + " starts with its old configuration and produces.",
			"No block is signed until nodeos has stopped and started, which takes minutes with a large state: " +
				"each window that passes costs 12 slots.",
		}
	}
	return []string{leaves, starts, "If the chain now requires its key and it is not paused, the cluster yields to it."}
}

// Detach restores the node's original setup, and returns the home's new path. If the old node does not work, production
// returns to the cluster. If keep is true, the other members keep producing, and the old node stays stopped. Detach
// resumes an interrupted run.
func (s *Steps) Detach(ctx context.Context, r *Record, keep bool) (home string, err error) {
	if err := s.System.validateRecord(ctx, r); err != nil {
		return "", err
	}
	m := s.newMove(r, "detach")
	old, err := m.oldNodesWithoutOrphans(ctx)
	switch {
	case err != nil:
	case r.Step == Detached && r.homeRenamed():
		return "", &Problem{r.Home + " is already detached", ""}
	case r.Step == Detached, r.Step == Kept && keep:
		m.oldWorking = true
		home, err = m.cleanUp(ctx, r.Step)
	case len(old) > 0 && r.Step == Preparing:
		m.oldWorking = true
		home, err = m.undoPreparation(ctx)
	case keep && len(old) > 0:
		err = &Problem{
			"the old node is running, so it cannot stay stopped",
			"omit --keep-production, or attach it again",
		}
	case keep:
		home, err = m.keepProduction(ctx)
	default:
		home, err = m.detach(ctx, len(old) > 0)
	}
	if err != nil {
		return "", m.wrapFailure(ctx, err, "see: roundtable status; then repeat the command")
	}
	return home, nil
}

// undoPreparation undoes an attach that left the old node running, or was rolled back to it.
func (m *move) undoPreparation(ctx context.Context) (string, error) {
	ctx = context.WithoutCancel(ctx)
	if state, _ := m.state(ctx); m.oldSigns && state.holder() != "" {
		if err := m.yield(ctx, startTimeout); err != nil {
			return "", err
		}
	}
	m.Say("the old node is running, and is left as it is")
	m.r.Peers = m.r.Peers || !m.r.Founded
	return m.removeMember(ctx)
}

func (m *move) detach(ctx context.Context, oldRunning bool) (string, error) {
	r := m.r
	state, err := m.ensureManager(ctx, !oldRunning)
	if err == nil && !oldRunning {
		err = m.prepareSwitchBack(ctx, state)
	}
	if err = cmp.Or(err, ctx.Err()); err != nil {
		return "", err
	}
	ctx = context.WithoutCancel(ctx)
	r.Produced = m.oldSigns
	if !m.oldSigns {
		r.Peers = r.Peers || state.Members != 1
		if err := m.handOverAndLeave(ctx, state); err != nil {
			return "", err
		}
	}
	if err := m.switchToOld(ctx); err != nil {
		if !m.switchBegun || errors.Is(err, errNoYield) && (oldRunning || state.Members == 0) { // nothing to undo
			return "", err
		}
		return "", m.fallBack(ctx, err)
	}
	if err := r.write(Returned); err != nil {
		return "", err
	}
	return m.removeMember(ctx)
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
	return m.awaitNode(ctx, withNode && m.starts > 0, stuckTimeout), ctx.Err()
}

// prepareSwitchBack waits until it is time to start the old node, or returns why it must not start.
func (m *move) prepareSwitchBack(ctx context.Context, state State) error {
	refusal := m.checkSwitchBack(ctx, state)
	if m.oldSigns {
		known, err := m.checkOtherProducer(ctx, state)
		if err != nil {
			return err
		} else if !known {
			m.Say("production was yielded earlier, and this host cannot query the chain: make sure no other node produces for the account")
		}
	}
	switch {
	case refusal != nil && state.Members > 0 && state.holder() == "" && m.r.Step != Attached:
		return m.fallBack(context.WithoutCancel(ctx), refusal) // after an interrupted run, neither side signs
	case refusal != nil || state.holder() == "":
		return refusal
	}
	return m.awaitGap(ctx, m.round)
}

// checkSwitchBack decides whether the old node will sign, and refuses to switch back if that is certain to fail.
func (m *move) checkSwitchBack(ctx context.Context, state State) error {
	r := m.r
	config, err := r.oldSettings()
	if err != nil {
		return err
	}
	accounts, keys := slices.Concat(r.Accounts, values(config, "producer-name")), slices.Concat(r.Keys, signingKeys(config))
	schedules, scheduleErr := query(ctx, m.host, state.NodeAPI, nodeAPI.Schedule)
	match := compareKeys(schedules, accounts, keys)
	// Earlier releases recorded every unpaused node as the producer. So if their record says that the old node was a
	// standby, it is paused or has no key.
	passive := r.Paused || r.PausedByArgument || startsPaused(config) || len(accounts) == 0 || r.Process.PID == 0
	switch {
	case r.Produced && len(match.missingKeys) > 0 && len(keys) > 0:
		return r.missingKeyError(match)
	case r.Produced, passive:
	case scheduleErr != nil || state.Members == 0:
		m.Say("cannot determine which key the chain requires: the old node will start paused")
		r.Paused = true
	case match.matches:
		m.Say("the chain now requires the old node's key, and that node is not paused: it takes over production")
		m.oldSigns = true
	}
	return m.checkOneTimeOptions(ctx)
}

func values(all []options.Setting, key string) (list []string) {
	for _, s := range all {
		if s.Key == key {
			list = append(list, s.Value)
		}
	}
	return list
}

// handOverAndLeave takes the member out of a cluster that continues without it.
func (m *move) handOverAndLeave(ctx context.Context, state State) error {
	r := m.r
	if state.holder() == r.Member && state.Members == 1 {
		return &Problem{
			r.Member + " is the only member and is producing, and the old node would not sign",
			"first give production to another node: roundtable yield",
		}
	}
	if state.holder() == r.Member || state.Lease == nil && state.Members > 1 && m.oldSigns {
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

// keepProduction removes the member from the cluster and leaves the old node stopped.
func (m *move) keepProduction(ctx context.Context) (string, error) {
	r := m.r
	state, err := m.ensureManager(ctx, false)
	switch {
	case err != nil:
		return "", err
	case r.Others: // an interrupted run has removed the member
	case state.Members == 0:
		return "", &Problem{"the manager does not answer", "start it first, and check: roundtable status"}
	case r.Step == Attached && state.yielded():
		m.Say("a node outside the cluster is producing, and will continue to")
	case state.Members == 1:
		return "", &Problem{"there is no other member that could continue producing", "omit --keep-production"}
	case r.Step != Attached && m.oldSigns && state.holder() == "" && state.Lease != nil:
		return "", &Problem{
			"the cluster is not producing, so there is no production to keep", "run attach again to finish it first",
		}
	case state.holder() == "" && state.Lease != nil && !r.Relay:
		m.Say("no member holds the lease, and this command does not change that")
	}
	ctx = context.WithoutCancel(ctx)
	if len(state.APIs) > 0 {
		r.APIs = state.APIs
	}
	if err := m.handOverAndLeave(ctx, state); err != nil {
		return "", err
	}
	if err := m.stopManager(ctx); err != nil {
		return "", err
	}
	return m.cleanUp(ctx, Kept)
}

// removeMember removes the member once the old node is working and no fallback is needed. Only the member's own manager
// may remove it, so the manager is restarted. Its node does not start, because the old node is using the data.
func (m *move) removeMember(ctx context.Context) (string, error) {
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
			return "", err
		} else if err != nil {
			m.Say("%v", err)
		}
	}
	if err := m.stopManager(ctx); err != nil {
		return "", err
	}
	if old, err := m.oldNodes(); err != nil || len(old) == 0 {
		return "", errors.Join(errors.New("the old node has exited in the meantime"), err)
	}
	if !m.externalFinalizer { // do not advise displacing the finalizer key of another unmanaged node
		m.warnAboutFinalizerKey()
	}
	return m.cleanUp(ctx, Detached)
}

// warnAboutFinalizerKey warns that the old node might not vote, because a stopping manager activates another member's
// key.
func (m *move) warnAboutFinalizerKey() {
	config, _ := m.r.oldSettings()
	for _, provider := range values(config, "signature-provider") {
		if key, _, _ := strings.Cut(provider, "="); strings.HasPrefix(key, "PUB_BLS_") && m.r.Peers {
			m.Say("another member may have the active finalizer key: before you stop that member, activate the old node's key:")
			m.Say("  %s", finalizerkey.ActivateCommand(cmp.Or(cmp.Or(m.r.Accounts...), "PRODUCER"), key))
		}
	}
}
