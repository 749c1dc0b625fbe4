package manager

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"roundtable/chain/nodeargs"
	"roundtable/fsm"
	"roundtable/internal/clock"
	"roundtable/internal/netutil"
	"roundtable/node"
)

// Rule L7 counts only peers outside the cluster. An operator may list the members' nodes too, even the node itself, and
// under any of their names.

// lookupInterval is how long the IP addresses of host names are used before they are looked up again.
const lookupInterval = time.Minute

// peerBook knows which of the node's configured peers do not count for rule L7. Its readers never block.
type peerBook struct {
	names   atomic.Pointer[netutil.HostNames]
	answers atomic.Pointer[map[string]responder] // who answered at each address in the last sample
	ignored atomic.Pointer[map[string]bool]      // by host:port
}

func (b *peerBook) knownNames() netutil.HostNames {
	if names := b.names.Load(); names != nil {
		return *names
	}
	return nil
}

// counted returns the peers that count for rule L7. The unchecked ones do not until they have been judged: see
// excusedPeers.
func (b *peerBook) counted(peers, unchecked []string) []string {
	ignored := b.ignored.Load()
	if ignored == nil {
		return slices.DeleteFunc(slices.Clone(peers), func(peer string) bool { return slices.Contains(unchecked, peer) })
	}
	return slices.DeleteFunc(slices.Clone(peers), func(peer string) bool { return (*ignored)[netutil.HostPort(peer)] })
}

// peerFacts is what tells the members' nodes from outside peers.
type peerFacts struct {
	peers     []string // as configured
	own       []string // the addresses on which this node listens, and those that it announces
	members   []string // the p2p addresses in the members' records
	announced []uint32 // the addressTag of what each member's node announces
	names     netutil.HostNames
	answers   map[string]responder
}

// insiders returns the configured peers that are members' nodes. Those in before remain so until an outsider answers
// there, because a member that is down can no longer be recognized by its answer, and perhaps not by its name.
func (f peerFacts) insiders(before map[string]bool) map[string]bool {
	inside := map[string]bool{}
	for _, peer := range f.peers {
		address := netutil.HostPort(peer)
		stillInside := before[address] && f.answers[address] != byOutsider
		if stillInside || f.answers[address] == byMember || f.namesMember(address) {
			inside[address] = true
		}
	}
	return inside
}

func (f peerFacts) namesMember(address string) bool {
	return f.names.Contains(f.own, address) || f.names.Contains(f.members, address) ||
		slices.Contains(f.announced, addressTag(address))
}

// followPeers keeps the peerBook up to date until ctx ends.
func (m *manager) followPeers(ctx context.Context) {
	if m.local == nil {
		return
	}
	book := &m.local.peers
	var inside map[string]bool
	var lookedUp []string
	var lookedUpAt time.Time
	warned := false
	for ctx.Err() == nil {
		s, _ := m.cluster.View()
		facts := m.peerFacts(s)
		addresses := slices.Concat(facts.peers, facts.own, facts.members)
		if !slices.Equal(addresses, lookedUp) || time.Since(lookedUpAt) >= lookupInterval {
			book.names.Store(new(netutil.Lookup(ctx, addresses...)))
			lookedUp = addresses
			lookedUpAt = time.Now()
		}
		facts.names = book.knownNames()
		inside = facts.insiders(inside)

		ignored := maps.Clone(inside)
		view, _ := m.local.Monitor.View()
		var excused []string
		alone := hasAllProducers(s, view)
		undecided := !m.cfg.Cluster.NoProducer && !knowsProducers(s, view)
		if alone || undecided {
			excused = excusedPeers(m.local.update.UncheckedPeers(), facts.peers, inside)
		}
		for _, peer := range excused {
			ignored[peer] = true
		}
		book.ignored.Store(&ignored)
		isExcused := alone && len(excused) > 0
		reachesNobody := view.PeersKnown && view.Peers == 0
		if isExcused && reachesNobody && !warned {
			warned = true
			m.log.Warn("the node reaches none of its p2p peers, but stays fit because the chain has no other producer",
				"peers", len(excused))
		}
		_ = clock.Sleep(ctx, clock.NextTick(reachInterval))
	}
}

// knowsProducers reports whether both our producers and the chain's are known, which takes a moment after a start.
func knowsProducers(s *fsm.State, view *node.View) bool {
	return len(s.Cluster.Producers) > 0 && (view.ScheduleKnown || len(s.Round.Schedule) > 0)
}

// hasAllProducers reports whether every producer in the chain's schedule is known to be ours.
func hasAllProducers(s *fsm.State, view *node.View) bool {
	schedule := s.Round.Schedule
	if view.ScheduleKnown {
		schedule = view.Schedule.Names()
	}
	return len(schedule) > 0 && !slices.ContainsFunc(schedule, func(name string) bool { return !s.Cluster.Ours(name) })
}

// excusedPeers returns the outside peers that an earlier release did not check. A chain without other producers may
// have run without them for a long time, and requiring them now would halt it.
func excusedPeers(unchecked, configured []string, inside map[string]bool) []string {
	var excused []string
	for _, peer := range unchecked {
		if address := netutil.HostPort(peer); slices.Contains(configured, peer) && !inside[address] {
			excused = append(excused, address)
		}
	}
	return excused
}

func (m *manager) peerFacts(s *fsm.State) peerFacts {
	facts := peerFacts{peers: m.local.update.Peers(), own: ownAddresses(m.local.update.Next().Settings())}
	reports := m.cluster.Peers()
	for _, id := range s.MemberIDs() {
		if address := s.Members[id].P2P; address != "" {
			facts.members = append(facts.members, address)
		}
		if r := reports[id].Report.Reach; r != nil && r.Node != 0 {
			facts.announced = append(facts.announced, r.Node)
		}
	}
	// Where others produce too, a node without peers is cut off, whoever has a former member's address now.
	if view, _ := m.local.Monitor.View(); hasAllProducers(s, view) || !knowsProducers(s, view) {
		facts.members = slices.Concat(facts.members, slices.Sorted(maps.Values(s.Lost)), s.FormerPeers)
	}
	if answers := m.local.peers.answers.Load(); answers != nil {
		facts.answers = *answers
	}
	return facts
}

// ownAddresses returns the addresses on which a node listens for peers, and those that it announces.
func ownAddresses(settings []nodeargs.Setting) []string {
	listening := nodeargs.Values(settings, "p2p-listen-endpoint")
	return append(listening, nodeargs.Values(settings, "p2p-server-address")...)
}
