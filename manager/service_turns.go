package manager

import (
	"context"
	"slices"
	"strings"
	"time"

	"roundtable/clock"
	"roundtable/internal/serving"
)

// reconnectTime is how long peers get to come back to a restarted node. nodeos dials a lost peer every 30 s.
const reconnectTime = 35 * time.Second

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

// usualPeers are the peers that a node had when it last served. A new manager does not know them: a producer that
// depends on the node may not have dialed it yet.
type usualPeers struct {
	known     bool
	addresses []string
}

// areBack reports whether the usual peers are connected, or have had time to connect.
func (u usualPeers) areBack(connected []string, served time.Duration) bool {
	missing := func(peer string) bool { return !slices.Contains(connected, peer) }
	return served >= reconnectTime || u.known && !slices.ContainsFunc(u.addresses, missing)
}

// followReturn notes when load balancers and peers have come back to a relay. Until then no other relay takes its turn.
func (m *manager) followReturn(ctx context.Context) {
	var usual usualPeers
	var listed time.Time
	for since := time.Now(); clock.Sleep(ctx, serviceEvery) == nil; {
		switch served := time.Since(since); {
		case m.serviceProblem() != "":
			since = time.Now()
			m.service.returned.Store(false)
		case served >= m.config().Manager.StopDelay.D() && time.Since(listed) >= time.Second:
			now, err := m.connectedPeers(ctx)
			if listed = time.Now(); err == nil && (m.service.returned.Load() || usual.areBack(now, served)) {
				usual = usualPeers{known: true, addresses: now}
				m.service.returned.Store(true)
			}
		}
	}
}

// connectedPeers returns the addresses that the node's peers announce.
func (m *manager) connectedPeers(ctx context.Context) (peers []string, err error) {
	connections, err := m.local.Client.Connections(ctx)
	for _, c := range connections {
		if address, _, _ := strings.Cut(c.Handshake.Address, " - "); c.Connected() {
			peers = append(peers, address)
		}
	}
	return peers, err
}
