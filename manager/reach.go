package manager

import (
	"context"
	"errors"
	"hash/crc32"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"roundtable/cluster/control"
	"roundtable/cluster/health"
	"roundtable/cluster/serving"
	"roundtable/internal/clock"
	"roundtable/internal/logkey"
	"roundtable/internal/netutil"
	"roundtable/internal/security"
	"roundtable/internal/textfile"
)

// reachInterval is how often a member checks its connectivity to the other members and the chain.
const reachInterval = 3 * time.Second

// reachFeature reports this member's connectivity, which is used to predict the effect of losing a host.
func (m *manager) reachFeature() feature {
	type sample struct {
		health.Connectivity
		started time.Time // start time of the node's process
	}
	var latest atomic.Pointer[sample]
	run := func(ctx context.Context) {
		failures := map[string]int{}
		var watch linkWatch
		var configured peerWatch
		for ctx.Err() == nil {
			r := &sample{Connectivity: health.Connectivity{Unreached: m.unreachableMembers(ctx, failures), CAKey: m.hasCAKey()}}
			if m.local != nil {
				r.started = m.local.Supervisor.Status().StartedAt
				r.Node = addressTag(announcedAddress(m.config().Node.P2P))
				if in, ok := m.sampleConnections(ctx, r.started); ok {
					r.Links = m.links(&watch, in)
					r.Configured = configured.sample(in)
				} else {
					r.Configured = unknownPeers(m.local.update.Peers())
				}
				m.dialMembers(ctx, r.Links)
			}
			latest.Store(r)
			_ = clock.Sleep(ctx, clock.NextTick(reachInterval))
		}
	}
	report := func() *health.Connectivity {
		last := latest.Load()
		if last == nil {
			return nil
		}
		r := last.Connectivity
		r.Settings = m.sharedSummary.Load()
		if r.Links != nil && !m.local.Supervisor.Status().StartedAt.Equal(last.started) {
			r.Links = nil // the node restarted since the last sample
		}
		return &r
	}
	return feature{Name: "reach", Run: run, Report: func(c *control.Config, g *guard) { c.Reach = guarded(g, report) }}
}

// unreachableMembers returns the members that have failed two probes in a row. Followers do not talk to each other, so
// a firewall between them would otherwise go unnoticed until the leader dies.
func (m *manager) unreachableMembers(ctx context.Context, failures map[string]int) (ids []string) {
	s, _ := m.cluster.View()
	for _, id := range s.MemberIDs() {
		if id == m.cfg.Manager.ID || (m.cluster.Peers()[id].Alive && m.cluster.Reaches(ctx, id)) {
			delete(failures, id)
			continue
		}
		failures[id]++
		if failures[id] > 1 {
			ids = append(ids, id)
		}
	}
	return ids
}

func (m *manager) hasCAKey() *bool {
	if m.cfg.Plain() || !m.cfg.TLS.Renew {
		return nil
	}
	keyFile, bundleFile := m.cfg.TLS.CAKey, m.cfg.TLS.CA
	isUsable, _ := m.caKeyIsUsable.Get(keyFile, func(use func(string)) (bool, error) {
		use(keyFile)
		use(bundleFile)
		use(m.cfg.TLS.Cert)        // shows whether another CA has taken over
		use(filepath.Dir(keyFile)) // the keys of the next and the last CA lie beside it
		key, keyErr := textfile.ReadBytes(keyFile)
		if errors.Is(keyErr, fs.ErrNotExist) {
			return false, nil
		}
		bundle, bundleErr := textfile.ReadBytes(bundleFile)
		_, err := security.LoadCA(bundle, key)
		err = errors.Join(keyErr, bundleErr, err)
		return err == nil && Files(m.cfg).LastCA() != keyFile, err
	})
	return &isUsable
}

// announcedAddress returns the address that nodeos advertises to its peers when it listens on an endpoint.
func announcedAddress(endpoint string) string {
	host, port, _ := netutil.SplitAddress(endpoint)
	if name, err := os.Hostname(); err == nil && (host == "" || host == "0.0.0.0" || host == "[::]") {
		host = name
	}
	return host + ":" + port
}

func addressTag(address string) uint32 { return crc32.ChecksumIEEE([]byte(address)) }

// sampleConnections asks the node for its connections. It fails if the process with this start time is down or
// unresponsive.
func (m *manager) sampleConnections(ctx context.Context, started time.Time) (in linkInput, ok bool) {
	ctx, cancel := context.WithTimeout(ctx, reachInterval)
	defer cancel()
	isRunning := func() bool {
		view := m.local.View()
		return view.State == "running" && view.Started.Equal(started)
	}
	if !isRunning() {
		return in, false
	}
	settings := m.local.Options()
	connections, err := m.local.Client.Connections(ctx)
	if err != nil || !isRunning() {
		return in, false
	}
	s, _ := m.cluster.View()
	peers := m.cluster.Peers()
	gossip := m.cluster.Nodes()
	names := m.local.peers.knownNames()
	var others []memberAddress
	for _, id := range s.MemberIDs() {
		a := memberAddress{id: id, p2p: s.Members[id].P2P, names: names}
		a.ip, _, _ = net.SplitHostPort(gossip[id].Gossip) // "" if unknown
		if r := peers[id].Report.Reach; r != nil {
			a.announced = r.Node
		}
		if id != m.cfg.Manager.ID {
			others = append(others, a)
		}
	}
	return linkInput{
		now: time.Now(), started: started, connections: connections, settings: settings,
		own: s.Members[m.cfg.Manager.ID].P2P, others: others, names: names,
	}, true
}

// links returns the node's peer links, and notes in the peerBook who has answered.
func (m *manager) links(watch *linkWatch, in linkInput) *health.Links {
	links := watch.sample(in)
	if !m.cfg.Sandbox { // its proxies stand for the outside world
		m.local.peers.answers.Store(new(watch.answers))
	}
	return links
}

// dialMembers connects the node to members that are not among its configured peers, such as those that joined later.
func (m *manager) dialMembers(ctx context.Context, links *health.Links) {
	if links == nil || m.cfg.Sandbox { // a sandbox routes its connections through proxies
		return
	}
	s, _ := m.cluster.View()
	names := m.local.peers.knownNames()
	for id, p := range m.cluster.Peers() {
		address := s.Members[id].P2P
		configured := func(peer string) bool { return !strings.Contains(peer, ":trx") && names.Same(peer, address) }
		if id == m.cfg.Manager.ID || address == "" {
			continue
		}
		runsOnChain := p.Alive && p.Report.Node == "running" && serving.OnChain(s.Cluster.ChainID, p.Report.Chain)
		if !runsOnChain || slices.Contains(links.Members, id) || slices.ContainsFunc(m.local.update.Peers(), configured) {
			continue
		}
		if err := m.local.Client.Connect(ctx, address); err != nil {
			m.log.Debug("cannot connect the node to another member's node", logkey.Peer, id, logkey.Err, err)
		}
	}
}
