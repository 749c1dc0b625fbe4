package cluster

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/hashicorp/memberlist"
)

// The delegates that memberlist calls from its own goroutines. None may block.
type (
	delegate  struct{ *gossip }
	events    struct{ *gossip }
	pings     struct{ *gossip }
	admission struct{ *gossip }
)

// NotifyAlive implements memberlist.AliveDelegate: it rejects managers that an operator removed. It never rejects
// this manager: memberlist panics unless it has its own node.
func (d admission) NotifyAlive(n *memberlist.Node) error {
	if n.Name != d.id && d.banned(n.Name) {
		return errBanned
	}
	return nil
}

// NodeMeta implements memberlist.Delegate.
func (d delegate) NodeMeta(limit int) []byte {
	b, err := json.Marshal(d.local())
	if err != nil || len(b) > limit {
		d.log.Error("addresses too long for gossip", "bytes", len(b), "limit", limit)
		return nil
	}
	return b
}

// NotifyMsg implements memberlist.Delegate.
func (d delegate) NotifyMsg(b []byte) { d.receive(b) }

// GetBroadcasts implements memberlist.Delegate: heartbeats go directly to each member.
func (delegate) GetBroadcasts(int, int) [][]byte { return nil }

// LocalState implements memberlist.Delegate.
func (delegate) LocalState(bool) []byte { return nil }

// MergeRemoteState implements memberlist.Delegate.
func (delegate) MergeRemoteState([]byte, bool) {}

// NotifyJoin implements memberlist.EventDelegate.
func (e events) NotifyJoin(n *memberlist.Node) { e.nodeChanged(n, true) }

// NotifyLeave implements memberlist.EventDelegate.
func (e events) NotifyLeave(n *memberlist.Node) { e.nodeChanged(n, false) }

// NotifyUpdate implements memberlist.EventDelegate.
func (e events) NotifyUpdate(n *memberlist.Node) { e.nodeChanged(n, true) }

// AckPayload implements memberlist.PingDelegate.
func (pings) AckPayload() []byte { return nil }

// NotifyPingComplete implements memberlist.PingDelegate. It ignores round trips above the probe timeout: they mean that
// a process was paused, and would make the peer's clock appear ahead by half that time (health.Peer.Offset).
func (p pings) NotifyPingComplete(n *memberlist.Node, rtt time.Duration, _ []byte) {
	if rtt > probeTimeout {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.recordRTT(n.Name, rtt)
}

// recordRTT records a round trip of a probe or on a stream. The caller holds mu.
func (g *gossip) recordRTT(id string, rtt time.Duration) {
	if rtt <= 0 { // on a stream, two clocks measure it, and their rates differ
		return
	}
	// Use the minimum of several samples, or a slow one would distort the peer's clock offset for ten reports.
	earlier := g.rtts[id]
	g.rtts[id] = append(earlier[max(0, len(earlier)+1-rttSamples):], rtt)
	peer := g.peers[id]
	if shortest := slices.Min(g.rtts[id]); shortest != peer.RTT {
		peer.RTT = shortest
		g.peers[id] = peer
		g.cached = nil
	}
}
