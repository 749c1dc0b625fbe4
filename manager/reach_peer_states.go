package manager

import (
	"slices"
	"strings"
	"time"

	"roundtable/api/wire"
	"roundtable/chain/nodeargs"
	"roundtable/cluster/health"
	"roundtable/internal/netutil"
	"roundtable/internal/redact"
	"roundtable/node/nodeapi"
)

// nodeos lists a peer that has dialed us first just like one that is down (fact 83). So this file looks for each
// configured peer among all connections, and says "unknown" where one of them may be that peer.

const (
	maxPeersPerState = 50               // how many addresses a report has for one state
	firstDialTime    = 10 * time.Second // nodeos waits for minutes if a firewall drops its packets
	// A peer is unstable after so many connections and losses, each within peerSettleTime of the one before. That time
	// covers several of nodeos' attempts, which are 30 s apart.
	unstableChanges = 4
	peerSettleTime  = 2 * time.Minute
)

// peerStateOrder is the order of the groups in a report.
var peerStateOrder = []string{
	wire.PeerDown, wire.PeerUnstable, wire.PeerUnknown, wire.PeerConnecting, wire.PeerConnected, wire.PeerSelf,
}

// peerWatch turns connection samples into the states of the configured peers. The zero value is ready for use.
type peerWatch struct {
	started     time.Time // of the node's process
	firstSample time.Time // of that process
	peers       map[string]peerHistory
}

// peerHistory is what earlier samples showed of one configured peer.
type peerHistory struct {
	announced string // in its last handshake: its address and its node id, which changes when it restarts
	state     string // wire.PeerConnected or wire.PeerDown; "": neither yet
	changes   int
	changedAt time.Time
	doubtedAt time.Time // when a connection last may have been its own
}

func (w *peerWatch) sample(in linkInput) []health.PeerGroup {
	if !in.started.Equal(w.started) {
		w.started = in.started
		w.firstSample = in.now
		for address, h := range w.peers {
			w.peers[address] = peerHistory{announced: h.announced}
		}
	}
	configured := nodeargs.Peers(in.settings)
	found, strangers := w.findConnections(in, configured)
	own := append(ownAddresses(in.settings), in.own)
	isFirstDial := in.now.Sub(w.firstSample) < firstDialTime
	states := map[string]string{}
	peers := map[string]peerHistory{}
	for _, address := range configured {
		h := w.peers[address]
		dial, listed := in.dialOf(address)
		if !in.namesMember(address) && h.mayBeAmong(strangers, dial) {
			h.doubtedAt = in.now
		}
		switch c, connected := found[address]; {
		case connected:
			h.announced = c.Handshake.Address
			h.doubtedAt = time.Time{}
			states[address] = h.observe(wire.PeerConnected, in.now)
		case in.names.Contains(own, address):
			states[address] = wire.PeerSelf
		case isFirstDial && h.state == "" && (dial.Connecting || !listed):
			states[address] = wire.PeerConnecting
		case in.now.Sub(h.doubtedAt) < peerSettleTime: // so that a stranger who comes and goes changes no alert
			states[address] = wire.PeerUnknown
		default:
			states[address] = h.observe(wire.PeerDown, in.now)
		}
		peers[address] = h
	}
	w.peers = peers
	return groupPeers(states)
}

// findConnections returns the connection of each address that has one, and the incoming connections of nobody known.
func (w *peerWatch) findConnections(
	in linkInput, addresses []string,
) (found map[string]nodeapi.Connection, strangers []nodeapi.Connection) {
	open := slices.DeleteFunc(slices.Clone(in.connections), func(c nodeapi.Connection) bool { return !c.Connected() })
	found = map[string]nodeapi.Connection{}
	known := map[string]bool{} // by handshake
	for _, address := range addresses {
		c, connected := in.connectionOf(address, w.peers[address].announced, open)
		if connected {
			found[address] = c
			known[c.Handshake.Address] = true
		}
	}
	return found, slices.DeleteFunc(open, func(c nodeapi.Connection) bool {
		return c.Peer != "" || known[c.Handshake.Address]
	})
}

// connectionOf returns the open connection that leads to the node at an address, under whatever name.
func (in linkInput) connectionOf(address, announced string, open []nodeapi.Connection) (nodeapi.Connection, bool) {
	dial, _ := in.dialOf(address)
	if dial.Connected() {
		return dial, true
	}
	member := slices.IndexFunc(in.others, func(a memberAddress) bool { return in.names.Same(a.p2p, address) })
	for _, c := range open {
		isMember := member >= 0 && in.others[member].matches(c)
		isSameProcess := announced != "" && c.Handshake.Address == announced
		if isMember || isSameProcess || satisfiesDial(c, dial) || reachedSamePort(c, dial) {
			return c, true
		}
	}
	return nodeapi.Connection{}, false
}

// dialOf returns nodeos' entry for a configured address, or else a closed one. nodeos drops some entries (fact 84).
func (in linkInput) dialOf(address string) (dial nodeapi.Connection, listed bool) {
	if i := slices.IndexFunc(in.connections, func(c nodeapi.Connection) bool { return c.Peer == address }); i >= 0 {
		return in.connections[i], true
	}
	return nodeapi.Connection{Peer: address}, false
}

func (in linkInput) namesMember(address string) bool {
	return slices.ContainsFunc(in.others, func(a memberAddress) bool { return in.names.Same(a.p2p, address) })
}

// reachedSamePort reports whether two outgoing connections are for two names of one peer.
func reachedSamePort(c, dial nodeapi.Connection) bool {
	if dial.RemoteIP == "" || dial.RemoteIP != c.RemoteIP {
		return false
	}
	_, port, _ := netutil.SplitAddress(c.Peer)
	_, dialedPort, _ := netutil.SplitAddress(dial.Peer)
	return port == dialedPort
}

// mayBeAmong reports whether nodeos may have closed the dial as a duplicate of one of these incoming connections.
func (h *peerHistory) mayBeAmong(strangers []nodeapi.Connection, dial nodeapi.Connection) bool {
	if dial.RemoteIP == "" { // nobody has ever accepted a connection at that address
		return false
	}
	address, _, _ := strings.Cut(h.announced, " - ")
	mayBeIt := func(c nodeapi.Connection) bool { return address == "" || c.Address() == address }
	return slices.ContainsFunc(strangers, mayBeIt)
}

// observe records that the peer is connected or down, and returns the state to report.
func (h *peerHistory) observe(state string, now time.Time) string {
	if now.Sub(h.changedAt) >= peerSettleTime {
		h.changes = 0
	}
	if h.state != "" && h.state != state {
		h.changes++
		h.changedAt = now
	}
	h.state = state
	if h.changes >= unstableChanges {
		return wire.PeerUnstable
	}
	return state
}

// unknownPeers returns the report of a node that does not answer.
func unknownPeers(configured []string) []health.PeerGroup {
	states := map[string]string{}
	for _, address := range configured {
		states[address] = wire.PeerUnknown
	}
	return groupPeers(states)
}

// groupPeers never returns nil, which would mean that the peers are not known. It hides an address with a login or a
// key in it, because reports reach chats and read-only clients.
func groupPeers(states map[string]string) []health.PeerGroup {
	byState := map[string][]string{}
	for address, state := range states {
		if setting := (nodeargs.Setting{Key: "p2p-peer-address", Value: address}); !setting.IsHarmless() {
			address = redact.Hidden
		}
		byState[state] = append(byState[state], address)
	}
	groups := []health.PeerGroup{}
	for _, state := range peerStateOrder {
		all := byState[state]
		slices.Sort(all)
		if listed := min(len(all), maxPeersPerState); listed > 0 {
			groups = append(groups, health.PeerGroup{State: state, Addresses: all[:listed], Omitted: len(all) - listed})
		}
	}
	return groups
}
