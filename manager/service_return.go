package manager

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"roundtable/internal/clock"
)

// peerReconnectTimeout is how long peers get to reconnect to a restarted node. nodeos redials a lost peer every 30 s.
const peerReconnectTimeout = 35 * time.Second

// reconnectWatch tracks whether a relay's peers have reconnected. The zero value is ready for use.
type reconnectWatch struct {
	served   time.Duration // time spent serving since the wait began; peers may be unable to connect at other times
	lastTick time.Time     // zero while the node is not serving
	returned bool
	// lastSeen holds the expected peers. It is nil while they are unknown, as after a manager restart: a producer that
	// depends on the node may not have dialed it yet.
	lastSeen map[string]time.Time
}

// interrupt records that the node is not serving, which pauses a wait in progress. That wait restarts only if the node
// has halted, so that a node that keeps falling behind cannot block other relays' operations forever.
func (w *reconnectWatch) interrupt(halted bool) {
	w.lastTick = time.Time{}
	if halted || w.returned {
		w.served = 0
		w.returned = false
	}
}

// tick records that the node is serving.
func (w *reconnectWatch) tick(now time.Time) {
	if !w.lastTick.IsZero() {
		w.served += now.Sub(w.lastTick)
	}
	w.lastTick = now
}

// observe records the node's current peers, and reports whether they have reconnected or had time to.
func (w *reconnectWatch) observe(now time.Time, connected []string, err error) bool {
	w.returned = w.returned || w.served >= peerReconnectTimeout || (err == nil && w.allReconnected(connected))
	switch {
	case w.returned && err != nil:
		w.lastSeen = nil
	case w.returned:
		w.remember(now, connected)
	}
	return w.returned
}

func (w *reconnectWatch) allReconnected(connected []string) bool {
	for peer := range w.lastSeen {
		if !slices.Contains(connected, peer) {
			return false
		}
	}
	return w.lastSeen != nil
}

// remember records the connected peers. A lost peer is still expected until it has had time to redial.
func (w *reconnectWatch) remember(now time.Time, connected []string) {
	if w.lastSeen == nil {
		w.lastSeen = map[string]time.Time{}
	}
	for _, peer := range connected {
		w.lastSeen[peer] = now
	}
	maps.DeleteFunc(w.lastSeen, func(_ string, seen time.Time) bool { return now.Sub(seen) >= peerReconnectTimeout })
}

// followReturn detects when load balancers and peers have reconnected to a relay. Until then, operations do not take
// another relay out of service.
func (m *manager) followReturn(ctx context.Context) {
	var watch reconnectWatch
	var listed time.Time
	for opened := time.Now(); clock.Sleep(ctx, serviceInterval) == nil; {
		if m.serviceProblem() != "" {
			opened = time.Now()
			watch.interrupt(m.service.drained.Load() || !m.service.verdict.Load().CaughtUp)
			m.service.reconnected.Store(false)
			continue
		}
		watch.tick(time.Now())
		if time.Since(opened) >= m.config().Manager.StopDelay.D() && time.Since(listed) >= time.Second {
			connected, err := m.connectedPeers(ctx)
			listed = time.Now()
			m.service.reconnected.Store(watch.observe(listed, connected, err))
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
