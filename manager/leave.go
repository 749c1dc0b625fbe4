package manager

import (
	"context"
	"errors"
	"slices"
	"time"

	"roundtable/cluster"
	"roundtable/cluster/control"
	"roundtable/fsm"
	"roundtable/internal/clock"
	"roundtable/internal/logkey"
)

// addHandoffSteps adds the shutdown steps that hand production over.
func (m *manager) addHandoffSteps(context.Context) error {
	m.stack.push("finalizer key", control.MoveFinalizerKeyTime, m.transferKey)
	m.stack.push("lease", leaseCloseTimeout, m.stepAside) // the API is still up and shows the progress
	m.stack.push("readiness", time.Second, func(context.Context) error {
		m.server.Drain()
		return nil
	})
	return nil
}

// stepAside hands production over. If there is no leader, or its response is lost, at worst the lease expires, so the
// shutdown still counts as clean.
func (m *manager) stepAside(ctx context.Context) error {
	err := m.control.GiveUpLease(ctx)
	switch {
	case errors.Is(err, cluster.ErrLagging): // the release is committed
		return nil
	case errors.Is(err, cluster.ErrNoLeader), errors.Is(err, cluster.ErrUnknownOutcome):
		m.log.Warn("letting the lease expire", logkey.Err, err)
		return nil
	}
	return err
}

// addStopDelaySteps adds the first shutdown steps, during which everything is still running.
func (m *manager) addStopDelaySteps(context.Context) error {
	m.mayDelay.Store(true)
	limit := func() time.Duration { return leaseCloseTimeout + m.config().Manager.StopDelay.D() + time.Second }
	m.stack.pushWithTimeoutFunc("stop delay", limit, m.leave)
	m.stack.push("finalizer key of the last producer", control.MoveFinalizerKeyTime, m.transferKeyBeforeLease)
	m.stack.push("majority check", time.Second, m.warnOfLostMajority)
	if m.opts.Keeper != nil {
		m.stack.push("handoff for a reload", 3*leaseCloseTimeout, m.handOffForReload)
	}
	return nil
}

// handOffForReload hands production over between windows, since a reload is not urgent. If that fails, later shutdown
// steps release the lease immediately.
func (m *manager) handOffForReload(ctx context.Context) error {
	s, _ := m.cluster.View()
	if !m.opts.Keeper.KeepsNode() || !m.control.Holds(s.Lease) {
		return nil
	}
	id, err := m.control.Handoff(ctx, "", "safe", "")
	for ; err == nil; err = clock.Sleep(ctx, control.HoldWait) {
		s, _ = m.cluster.View()
		if o, _ := s.Operation(id); o.Outcome != fsm.Running {
			return nil
		}
	}
	m.log.Warn("no handoff before the reload", logkey.Err, err)
	return nil
}

// warnOfLostMajority warns if stopping this member loses the quorum. It can only warn, because a signal cannot be
// refused.
func (m *manager) warnOfLostMajority(context.Context) error {
	if risk := m.status.Snapshot().StopRisk(m.cfg.Manager.ID); risk != "" {
		m.log.Warn("stopping this member loses the majority", logkey.Reason, risk)
	}
	return nil
}

// stopDelay returns how long the node keeps running after this member reports "not ready". It is 0 unless production
// has definitely moved elsewhere, because delaying the node's restart could otherwise cost slots.
func (m *manager) stopDelay() time.Duration {
	if !m.mayDelay.Load() || m.service.drained.Load() || !m.announcesNodeStop() {
		return 0
	}
	if s, _ := m.cluster.View(); !m.cfg.Cluster.NoProducer && (!s.Lease.Open() || m.control.Holds(s.Lease)) {
		return 0
	}
	return m.config().Manager.StopDelay.D()
}

// leave tells load balancers that this manager is stopping, and waits for manager.stop_delay. Production is handed over
// immediately.
func (m *manager) leave(ctx context.Context) error {
	delay := m.config().Manager.StopDelay.D()
	if delay <= 0 || m.local == nil || !m.startDraining(ctx) {
		m.mayDelay.Store(false)
		return nil
	}
	drainedAt := time.Now()
	if !m.record().Relay { // a relay's readiness follows its service state, and it may return to service
		m.server.Drain()
	}
	bounded, cancel := context.WithTimeout(ctx, leaseCloseTimeout)
	defer cancel()
	err := m.stepAside(bounded)
	delay = m.stopDelay()
	m.mayDelay.Store(false)
	_ = clock.Sleep(ctx, delay-time.Since(drainedAt))
	m.service.mustLeave.Store(true) // too late to resume service
	return err
}

// transferKeyBeforeLease moves the active finalizer key to another member before the lease is released,
// if no member will produce afterward. Activating the new key may then need our blocks, and waiting for it after the
// release would cost slots. Otherwise the handoff is more urgent, and transferKey moves the key after the release.
// Either way, the node keeps voting until the key has moved.
func (m *manager) transferKeyBeforeLease(ctx context.Context) error {
	s, _ := m.cluster.View()
	standby := func(c control.Candidate) bool { return c.Fit && c.ID != s.Lease.Holder }
	if m.control.Holds(s.Lease) && !slices.ContainsFunc(m.control.Candidates(), standby) {
		return m.transferKey(ctx)
	}
	return nil
}

func (m *manager) transferKey(ctx context.Context) error {
	if !m.opts.Keeper.KeepsNode() {
		m.transferKeyOnce.Do(func() { m.transferOwnKey(ctx) })
	}
	return nil
}
