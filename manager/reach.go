package manager

import (
	"context"
	"errors"
	"hash/crc32"
	"maps"
	"net"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"roundtable/clock"
	"roundtable/cluster/control"
	"roundtable/cluster/health"
	"roundtable/internal/textlimit"
	"roundtable/logkey"
	"roundtable/node"
	"roundtable/node/options"
	"roundtable/security"
)

// reachEvery is the interval at which a member looks at its ways to the other members and to the chain.
const reachEvery = 3 * time.Second

// reachFeature reports what the cluster could still rely on this member for if another host died.
func (m *manager) reachFeature() feature {
	var latest atomic.Pointer[health.Reach]
	run := func(ctx context.Context) {
		failures := map[string]int{}
		for ctx.Err() == nil {
			r := &health.Reach{Unreached: m.unreached(ctx, failures), CAKey: m.hasCAKey()}
			if m.local != nil {
				r.Node, r.Links = addressTag(announcedAddress(m.config().Node.P2P)), m.links(ctx)
				m.dialMembers(ctx, r.Links)
			}
			latest.Store(r)
			_ = clock.Sleep(ctx, clock.NextTick(reachEvery))
		}
	}
	return feature{Name: "reach", Run: run, Report: func(c *control.Config, g *guard) { c.Reach = guarded(g, latest.Load) }}
}

// unreached returns the members that have failed two probes in a row. Followers do not talk to each other, so a
// firewall between them would otherwise show only when the leader dies.
func (m *manager) unreached(ctx context.Context, failures map[string]int) (ids []string) {
	s, _ := m.cluster.View()
	for _, id := range s.MemberIDs() {
		if id == m.cfg.Manager.ID || m.cluster.Peers()[id].Alive && m.cluster.Reaches(ctx, id) {
			delete(failures, id)
		} else if failures[id]++; failures[id] > 1 {
			ids = append(ids, id)
		}
	}
	return ids
}

func (m *manager) hasCAKey() *bool {
	if m.cfg.Plain() || !m.cfg.TLS.Renew {
		return nil
	}
	key, keyErr := textlimit.ReadFile(m.cfg.TLS.CAKey)
	bundle, bundleErr := textlimit.ReadFile(m.cfg.TLS.CA)
	_, err := security.LoadCA(bundle, key)
	return new(errors.Join(keyErr, bundleErr, err) == nil)
}

// announcedAddress returns the address that nodeos gives to its peers when it listens on an endpoint.
func announcedAddress(endpoint string) string {
	host, port, _ := options.SplitEndpoint(endpoint)
	if name, err := os.Hostname(); err == nil && (host == "" || host == "0.0.0.0" || host == "[::]") {
		host = name
	}
	return host + ":" + port
}

func addressTag(address string) uint32 { return crc32.ChecksumIEEE([]byte(address)) }

// links returns nil if the node does not answer.
func (m *manager) links(ctx context.Context) *health.Links {
	ctx, cancel := context.WithTimeout(ctx, reachEvery)
	defer cancel()
	if m.local.View().State != "running" {
		return nil
	}
	connections, err := m.local.Client.Connections(ctx)
	if err != nil {
		return nil
	}
	s, _ := m.cluster.View()
	peers, gossip := m.cluster.Peers(), m.cluster.Nodes()
	var others []memberAddress
	for _, id := range s.MemberIDs() {
		a := memberAddress{id: id, p2p: s.Members[id].P2P}
		a.ip, _, _ = net.SplitHostPort(gossip[id].Gossip) // "" if unknown
		if r := peers[id].Report.Reach; r != nil {
			a.announced = r.Node
		}
		if id != m.cfg.Manager.ID {
			others = append(others, a)
		}
	}
	return sortLinks(connections, others)
}

// dialMembers connects the node to those of the other members that node.peers lacks, such as members that joined later.
func (m *manager) dialMembers(ctx context.Context, links *health.Links) {
	if links == nil || m.cfg.Sandbox { // a sandbox routes its connections through proxies
		return
	}
	s, _ := m.cluster.View()
	for id, p := range m.cluster.Peers() {
		address := s.Members[id].P2P
		configured := func(peer string) bool { return options.HostPort(peer) == address }
		if id == m.cfg.Manager.ID || address == "" || !p.Alive || p.Report.Node != "running" ||
			slices.Contains(links.Members, id) || slices.ContainsFunc(m.config().Node.Peers, configured) {
			continue
		}
		if err := m.local.Client.Connect(ctx, address); err != nil {
			m.log.Debug("cannot connect the node to a member's", logkey.Peer, id, logkey.Err, err)
		}
	}
}

// memberAddress has the ways to recognize another member's node. Names alone do not suffice: an operator may dial a
// node by another name, and a node that dials us gives the name of its host.
type memberAddress struct {
	id, ip, p2p string
	announced   uint32
}

func (a memberAddress) matches(c node.Connection) bool {
	announced, _, _ := strings.Cut(c.Handshake.Address, " - ")
	_, port, _ := options.SplitEndpoint(c.Address())
	return options.HostPort(c.Address()) == a.p2p || addressTag(options.HostPort(announced)) == a.announced ||
		a.onHost(c) && strings.HasSuffix(a.p2p, ":"+port)
}

func (a memberAddress) onHost(c node.Connection) bool {
	ip := net.ParseIP(c.RemoteIP)
	return ip != nil && !ip.IsLoopback() && ip.Equal(net.ParseIP(a.ip))
}

// sortLinks tells the members' nodes from outside peers.
func sortLinks(connections []node.Connection, others []memberAddress) *health.Links {
	members, hosts, outside := map[string]bool{}, map[string]bool{}, map[uint32]bool{}
	for _, c := range connections {
		member := slices.IndexFunc(others, func(a memberAddress) bool { return a.matches(c) })
		host := slices.IndexFunc(others, func(a memberAddress) bool { return a.onHost(c) })
		switch {
		case !c.Connected() || c.TransactionsOnly:
		case member >= 0:
			members[others[member].id] = true
		case host >= 0:
			hosts[others[host].id] = true
		case len(outside) < 2:
			outside[addressTag(c.Handshake.Address)] = true
		}
	}
	return &health.Links{
		Members: slices.Sorted(maps.Keys(members)), Hosts: slices.Sorted(maps.Keys(hosts)),
		Outside: slices.Sorted(maps.Keys(outside)),
	}
}
