package manager

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"roundtable/clock"
	"roundtable/cluster/control"
	"roundtable/cluster/health"
	"roundtable/manager/localnode"
	"roundtable/node"
	"roundtable/notify"
	"roundtable/publicapi"
)

const (
	serviceEvery = 250 * time.Millisecond
	// maxHeadAge is how old the newest block of a node that serves may be: five producers in a row may be absent.
	maxHeadAge = 30 * time.Second
	// reconnectTime is how long peers get to come back to a restarted node. nodeos dials a lost peer every 30 s.
	reconnectTime = 35 * time.Second
)

// service is what a member of a cluster without a producer does in place of signing.
type service struct {
	public  func() *publicapi.Server // nil without a public API
	drained atomic.Bool              // clients were sent to other members for a standstill
	latest  notify.Value[serviceState]
}

type serviceState struct {
	state   health.Service
	problem string
}

// serviceFeature reports whether this member serves. It needs no leader, so that nodes serve without a majority.
func (m *manager) serviceFeature() feature {
	f := feature{Name: "service", Essential: true, Run: m.followService, Report: func(c *control.Config, _ *guard) {
		c.Service = func() (health.Service, string) {
			latest := m.service.latest.Load()
			return latest.state, latest.problem
		}
	}}
	m.service.latest.Store(serviceState{health.NotServing, "its manager is starting"})
	if !m.record().Relay {
		m.service.latest.Store(serviceState{state: health.NotServing})
		f.Run = nil
	}
	return f
}

func (m *manager) followService(ctx context.Context) {
	var peers []string // those that the node had when it last served
	var listed time.Time
	state, since := health.NotServing, time.Now()
	for clock.Sleep(ctx, serviceEvery) == nil {
		// An operation that cannot end, for lack of a majority, must not keep the last node out of service.
		if s, _ := m.cluster.View(); !s.StandsStill(m.cfg.Manager.ID, m.opts.Now().UnixMilli()) || !m.anotherServes() {
			m.service.drained.Store(false)
		}
		problem := m.serviceProblem()
		switch served := time.Since(since); {
		case problem != "":
			state, since = health.NotServing, time.Now()
		case state == health.NotServing:
			state = health.Returning
		case served >= m.config().Manager.StopDelay.D() && time.Since(listed) >= time.Second:
			now, err := m.connectedPeers(ctx)
			missing := slices.ContainsFunc(peers, func(peer string) bool { return !slices.Contains(now, peer) })
			if listed = time.Now(); err == nil && (state == health.Serving || !missing || served >= reconnectTime) {
				state, peers = health.Serving, now
			}
		}
		m.service.latest.Store(serviceState{state, problem})
	}
}

// serviceProblem returns why this member does not serve, or "".
func (m *manager) serviceProblem() string {
	v, _ := m.local.Monitor.View()
	c := condition(v, m.cluster.Peers())
	switch state := m.local.Supervisor.Status().State; {
	case state != node.StateRunning:
		return "the node is " + localnode.StateText(state)
	case m.turnsClientsAway():
		return "it has sent its clients to other members"
	case c.Down != "":
		return c.Down
	case m.opts.Now().Sub(c.Made) > maxHeadAge:
		return "the node has no recent block"
	case m.service.public != nil:
		return m.service.public().Closed()
	}
	return ""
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

func (m *manager) anotherServes() bool {
	for id, p := range m.cluster.Peers() {
		if id != m.cfg.Manager.ID && p.Serves() {
			return true
		}
	}
	return false
}

func (m *manager) turnsClientsAway() bool { return m.leaving.Load() || m.service.drained.Load() }

// drain reports "not ready" before a standstill, and returns when load balancers have had time to notice, and the node
// has answered its last request. The last node that serves does so until it stops.
func (m *manager) drain(ctx context.Context) {
	if m.service.latest.Load().state == health.NotServing || !m.anotherServes() {
		return
	}
	m.service.drained.Store(true)
	busy := func() bool { return m.service.drained.Load() && m.service.public != nil && m.service.public().Busy() }
	for pause := m.config().Manager.StopDelay.D(); clock.Sleep(ctx, pause) == nil && busy(); {
		pause = serviceEvery // each request ends by public_api.timeout
	}
}
