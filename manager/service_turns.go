package manager

import (
	"context"
	"time"

	"roundtable/clock"
	"roundtable/internal/feature/serving"
)

func (m *manager) turnsClientsAway() bool {
	return m.service.leaving.Load() || m.service.drained.Load()
}

// drain reports "not ready" before a standstill, and returns when load balancers have had time to notice, and the node
// has answered its last request. A node that nobody covers for serves until it stops.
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
		pause = serviceEvery
	}
}

// returnToService takes the clients back when the standstill is over, or when the member that they were sent to no
// longer serves. An operation that cannot end, for lack of a majority, must not keep the last node out of service.
func (m *manager) returnToService(covered bool) {
	if !covered && !m.service.mustLeave.Load() {
		m.service.leaving.Store(false)
	}
	if !m.service.drained.Load() {
		return
	}
	if s, _ := m.cluster.View(); !covered || !s.StandsStill(m.cfg.Manager.ID, m.opts.Now().UnixMilli()) {
		m.service.drained.Store(false)
	}
}

// announcesNodeStop reports whether load balancers are told ahead that the node will stop. That is of no use if they
// have nowhere else to go, but an operator who has set manager.stop_delay may have nodes outside the cluster.
func (m *manager) announcesNodeStop() bool {
	return m.service.verdict.Load().Covered || m.config().StopDelayIsSet() || !m.hasClients()
}

// sendClientsAway begins the manager's stop, unless this member has to serve to the end. It reports whether it did.
// It does not wait for another relay's peers: a supervisor that loses patience would kill the node.
func (m *manager) sendClientsAway(ctx context.Context) bool {
	insists := !m.hasClients() || m.config().StopDelayIsSet() && !m.opts.Keeper.KeepsNode()
	v := m.service.verdict.Load()
	for began := time.Now(); v.Covered && !v.Settled && time.Since(began) < serving.SettleTime; {
		if clock.Sleep(ctx, serviceEvery) != nil {
			break
		}
		v = m.service.verdict.Load()
	}
	m.service.mustLeave.Store(insists)
	m.service.leaving.Store(v.Covered || insists)
	return v.Covered || insists
}
