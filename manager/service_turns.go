package manager

import (
	"context"
	"time"

	"roundtable/cluster/serving"
	"roundtable/internal/clock"
)

func (m *manager) isDraining() bool {
	return m.service.leaving.Load() || m.service.drained.Load()
}

// drain reports "not ready" before the node stalls or stops, then waits until load balancers have had time to notice
// and the node has answered its last request. If no other member can take its clients, the node serves until it stops.
func (m *manager) drain(ctx context.Context) {
	if v := m.service.verdict.Load(); v.Problem != "" || !v.Covered {
		return
	}
	m.service.drained.Store(true)
	limit := time.Now().Add(m.config().Manager.StopDelay.D() + m.config().PublicAPI.Timeout.D())
	busy := func() bool {
		return m.service.drained.Load() && m.service.public != nil && m.service.public().Busy() && time.Now().Before(limit)
	}
	for pause := m.config().Manager.StopDelay.D(); clock.Sleep(ctx, pause) == nil && busy(); {
		pause = serviceInterval
	}
}

// returnToService resumes serving when the node's interruption is over, or when no other member can take its clients.
// An operation that is stuck without a quorum must not keep the last node out of service.
func (m *manager) returnToService(covered bool) {
	if !covered && !m.service.mustLeave.Load() {
		m.service.leaving.Store(false)
	}
	if !m.service.drained.Load() {
		return
	}
	if s, _ := m.cluster.View(); !covered || !s.IsStoppedOrPaused(m.cfg.Manager.ID, m.clock.Now().UnixMilli()) {
		m.service.drained.Store(false)
	}
}

// announcesNodeStop reports whether load balancers are warned before the node stops. That is pointless if no other node
// can take the clients, but an operator who set manager.stop_delay may have such nodes outside the cluster.
func (m *manager) announcesNodeStop() bool {
	return m.service.verdict.Load().Covered || m.config().StopDelayIsSet() || !m.hasClients()
}

// startDraining starts turning clients away for shutdown, unless this member must serve until it exits, and reports
// whether it did. It does not wait for another relay's peers to reconnect, because the service manager could time out
// and kill the node.
func (m *manager) startDraining(ctx context.Context) bool {
	mustDrain := !m.hasClients() || (m.config().StopDelayIsSet() && !m.opts.Keeper.KeepsNode())
	v := m.service.verdict.Load()
	for began := time.Now(); v.Covered && !v.Settled && time.Since(began) < serving.SettleTime; {
		if clock.Sleep(ctx, serviceInterval) != nil {
			break
		}
		v = m.service.verdict.Load()
	}
	m.service.mustLeave.Store(mustDrain)
	m.service.leaving.Store(v.Covered || mustDrain)
	return v.Covered || mustDrain
}
