package attach

import (
	"cmp"
	"context"
	"net"
	"slices"
	"strings"
	"time"

	"roundtable/chain/nodeargs"
	"roundtable/internal/netutil"
	"roundtable/node/nodeapi"
)

// checkPeers makes sure that the next node would receive blocks: one of its peers accepts connections, or a node
// outside the cluster connects to its port.
func (m *move) checkPeers(ctx context.Context, now *survey) error {
	switch {
	case m.alone:
		return nil
	case m.plan != nil:
		return m.checkPeersOfMember(ctx, now)
	case m.detaching() && len(now.old) == 0:
		return m.checkPeersOfOldNode(ctx, now)
	}
	return nil
}

func (m *move) checkPeersOfMember(ctx context.Context, now *survey) error {
	p := m.plan
	if !m.r.Founded && now.state.Members == 0 { // the other members are peers too, but are not known before the join
		return nil
	}
	template, err := nodeargs.ParseINI(p.Settings.Template)
	if err != nil {
		return err
	}
	peers := slices.Concat(withoutListeners(ctx, dialedPeers(template), []string{p.P2P}), now.state.P2P)
	connections, err := m.connections(ctx, p.netAPI())
	needsPeer := p.Node.Isolated && !p.p2pPublished && now.schedules != nil // no caller can follow it to the host
	keepsItsPeers := (len(peers) == 0 && !needsPeer) || (!p.Node.Isolated && !p.Node.Edited)
	switch {
	case err != nil && keepsItsPeers: // without a net API, it has no peers but those that the member will have
		return nil
	case err == nil && (len(connections) == 0 || hasOutsideCaller(ctx, p.lastingConnections(connections), nil)):
		return nil
	case m.reachesAny(ctx, peers):
		return nil
	}
	return &Problem{
		"this member's node would receive no blocks: " + describeUnreachable(peers),
		"add a p2p-peer-address that this host can reach to " + m.r.Config + ", and repeat the command",
	}
}

// netAPI returns where the old node lists its connections, if it does.
func (p *Plan) netAPI() Endpoint {
	return cmp.Or(p.api.net, p.record.ChainAPI)
}

func (m *move) checkPeersOfOldNode(ctx context.Context, now *survey) error {
	peers := withoutListeners(ctx, now.setup.peers, m.ownListeners())
	connections, connectionsErr := m.connections(ctx, now.api)
	if connectionsErr == nil && len(connections) == 0 && now.state.Ready { // it needs no peer
		return nil
	}
	// The members connect to this host only for as long as it is a member.
	if hasOutsideCaller(ctx, connections, now.state.P2P) && m.keepsP2PPort(now.setup) {
		return nil
	}
	if m.reachesAny(ctx, peers) {
		return nil
	}
	found, engineErr := m.containerReachesAny(ctx, peers)
	if found {
		return nil
	}
	hint := "put peers that work into " + m.r.oldConfigPath()
	var working []string
	for _, c := range connections {
		if c.Peer != "" {
			working = append(working, c.Peer)
		}
	}
	if len(working) > 0 {
		hint += "; this member's node is connected to " + strings.Join(working, ", ")
	}
	if connectionsErr != nil || engineErr != nil {
		return m.cannotTell(now, "whether the old node would receive blocks: "+describeUnreachable(peers), hint)
	}
	return &Problem{"the old node would receive no blocks: " + describeUnreachable(peers), hint}
}

// ownListeners returns the p2p addresses of the member's node, if it is running.
func (m *move) ownListeners() []string {
	own, _ := m.ownNode() // without it, nothing is known to listen
	if own == nil {
		return nil
	}
	if given := own.All("p2p-listen-endpoint"); len(given) > 0 {
		return given
	}
	return []string{defaultP2P}
}

// withoutListeners returns the peers that are not this host's own node. Operators often give every node the same list.
func withoutListeners(ctx context.Context, peers, listeners []string) []string {
	suspects := slices.DeleteFunc(slices.Clone(peers), func(peer string) bool {
		_, port, _ := netutil.SplitAddress(peer)
		return !slices.ContainsFunc(listeners, func(l string) bool { return strings.Contains(l, ":"+port) })
	})
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	names := netutil.Lookup(ctx, suspects...)
	return slices.DeleteFunc(slices.Clone(peers), func(peer string) bool { return names.Contains(listeners, peer) })
}

// keepsP2PPort reports whether the old node would listen on a p2p port of the member's node. It is assumed for a
// container or a command line, whose ports attach has carried over.
func (m *move) keepsP2PPort(setup oldSetup) bool {
	const option = "p2p-listen-endpoint"
	if m.r.startsContainer() || setup.line.mentions(option) {
		return true
	}
	own, _ := m.ownNode() // without it, no port is known to be kept
	if own == nil {
		return false
	}
	ports := func(settings []nodeargs.Setting) (all []string) {
		for _, address := range nodeargs.Values(settings, option) {
			_, port, _ := netutil.SplitAddress(address)
			all = append(all, port)
		}
		if len(all) == 0 {
			return []string{"9876"} // nodeos' default
		}
		return all
	}
	return overlap(ports(setup.settings), ports(own.Settings))
}

// connections returns a node's established connections that carry blocks.
func (m *move) connections(ctx context.Context, api Endpoint) ([]nodeapi.Connection, error) {
	all, err := query(ctx, m.host, api, nodeAPI.Connections)
	return slices.DeleteFunc(all, func(c nodeapi.Connection) bool { return !c.Connected() || c.TransactionsOnly }), err
}

// hasOutsideCaller reports whether one of the connections was opened by a node that is not among the members.
func hasOutsideCaller(ctx context.Context, connections []nodeapi.Connection, members []string) bool {
	callers := slices.DeleteFunc(slices.Clone(connections), func(c nodeapi.Connection) bool { return c.Peer != "" })
	if len(callers) == 0 || len(members) == 0 {
		return len(callers) > 0
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	names := netutil.Lookup(ctx, members...)
	return slices.ContainsFunc(callers, func(c nodeapi.Connection) bool {
		_, port, _ := netutil.SplitAddress(c.Address())
		return !names.Contains(members, c.Address()) && !names.Contains(members, net.JoinHostPort(c.RemoteIP, port))
	})
}

// dialedPeers returns the addresses from which a node with these settings asks for blocks.
func dialedPeers(settings []nodeargs.Setting) (peers []string) {
	addresses := nodeargs.Peers(settings)
	for _, value := range nodeargs.Values(settings, "p2p-auto-bp-peer") { // ACCOUNT,HOST:PORT
		_, address, _ := strings.Cut(value, ",")
		addresses = append(addresses, address)
	}
	for _, address := range addresses {
		host, port, rest := netutil.SplitAddress(address)
		if port != "" && !strings.HasPrefix(rest, ":trx") {
			peers = append(peers, host+":"+port)
		}
	}
	return peers
}

// reachesAny reports whether one of the addresses accepts a connection from this host. On error an address does not
// count, since only a connection proves that it works.
func (m *move) reachesAny(ctx context.Context, addresses []string) bool {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	results := make(chan error, len(addresses))
	for _, address := range addresses {
		go func() { results <- m.host.reach(ctx, address) }()
	}
	for range addresses {
		select {
		case err := <-results:
			if err == nil {
				return true
			}
		case <-ctx.Done():
			return false
		}
	}
	return false
}

func describeUnreachable(peers []string) string {
	if len(peers) == 0 {
		return "it has no p2p-peer-address of another node"
	}
	return "none of its peers accepts a connection from this host (" + strings.Join(peers, ", ") + ")"
}
