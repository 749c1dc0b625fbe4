package manager

import (
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"roundtable/chain/nodeargs"
	"roundtable/cluster/health"
	"roundtable/internal/netutil"
	"roundtable/node/nodeapi"
)

// nodeos does not report where a peer gets its blocks, so each member reports who dialed whom, and whether its
// configured peers answer. Package hostloss interprets this.

const (
	maxReportedPeers = 2 // limit on reported peers from outside the cluster
	// manyPeers is more than the producers per relay or the relays per producer, so a node with that many peers must
	// have one that leads to the rest of the chain.
	manyPeers = 5
	// fullHoldTime is how long a node still counts as full (at max-clients) after a connection frees up. Refused peers
	// redial within that time.
	fullHoldTime = peerReconnectTimeout
)

// linkInput is one sample of the node's connections.
type linkInput struct {
	now, started time.Time // started: the node's start time
	connections  []nodeapi.Connection
	settings     []nodeargs.Setting
	own          string // this member's p2p address
	others       []memberAddress
	names        netutil.HostNames
}

// responder identifies who responds at an address that the node dials.
type responder int

const (
	byNobody responder = iota
	byMember
	byOutsider
)

// linkWatch turns connection samples into reports. The zero value is ready for use.
type linkWatch struct {
	started   time.Time
	answers   map[string]responder // from the latest sample
	replaced  map[string]responder // answers before the peer addresses changed; kept while one is misdialed
	hasDialed bool                 // an outside peer has answered at a configured address
	fullAt    time.Time
}

func (w *linkWatch) sample(in linkInput) *health.Links {
	answers := in.answers()
	if !in.started.Equal(w.started) {
		if maps.EqualFunc(answers, w.answers, func(_, _ responder) bool { return true }) {
			w.replaced = nil // the node restarted with the same addresses
		} else if w.replaced == nil {
			w.replaced = w.answers
		}
		w.started = in.started
		w.fullAt = time.Time{}
	}
	w.answers = answers

	links := classifyLinks(in.connections, in.others)
	all := slices.Collect(maps.Values(answers))
	w.hasDialed = w.hasDialed || slices.Contains(all, byOutsider)
	links.Unanswered = links.Incoming && (w.hasDialed || slices.Contains(all, byNobody))
	links.Misdialed = misdialedAddress(w.replaced, answers)
	if links.Misdialed == "" {
		w.replaced = nil
	}
	clients, limit := in.clients()
	if limit > 0 && clients >= limit {
		w.fullAt = in.now
	}
	if in.now.Sub(w.fullAt) < fullHoldTime {
		links.Full = limit
	}
	return links
}

// misdialedAddress returns one of the new addresses if they replaced a working peer and none of them answers; otherwise
// "". A node with many working peers can afford to lose one.
func misdialedAddress(before, now map[string]responder) (address string) {
	working := slices.DeleteFunc(slices.Collect(maps.Values(now)), func(who responder) bool { return who != byOutsider })
	if len(working) >= manyPeers {
		return ""
	}
	for _, a := range slices.Sorted(maps.Keys(now)) {
		if _, old := before[a]; old || now[a] == byMember {
			continue
		}
		if now[a] == byOutsider {
			return ""
		}
		address = a
	}
	for a, who := range before {
		if _, kept := now[a]; !kept && who == byOutsider {
			return address
		}
	}
	return ""
}

// answers returns who responds at each configured address.
func (in linkInput) answers() map[string]responder {
	answers := map[string]responder{}
	for _, peer := range nodeargs.Peers(in.settings) {
		if !strings.Contains(peer, ":trx") {
			address := netutil.HostPort(peer)
			answers[address] = in.answerAt(address)
		}
	}
	return answers
}

func (in linkInput) answerAt(address string) responder {
	isItself := in.names.Same(address, in.own) || in.names.Contains(ownAddresses(in.settings), address)
	if isItself || in.namesMember(address) {
		return byMember
	}
	for _, dial := range in.connections {
		if dial.Peer == "" || netutil.HostPort(dial.Peer) != address {
			continue
		}
		for _, c := range in.connections {
			switch {
			case !carriesBlocks(c) || !satisfiesDial(c, dial):
			case slices.ContainsFunc(in.others, func(a memberAddress) bool { return a.matches(c) }):
				return byMember
			default:
				return byOutsider
			}
		}
	}
	return byNobody
}

// clients returns the number of incoming connections and the configured limit (0 if unset). A relay started by an older
// manager has nodeos' default limit, which needs no warning because a node restart removes it.
func (in linkInput) clients() (count, limit int) {
	for _, c := range in.connections {
		if c.Peer == "" && c.Open { // with or without a handshake, as nodeos counts them
			count++
		}
	}
	if text, found := nodeargs.Lookup(in.settings, "max-clients"); found {
		limit, _ = strconv.Atoi(text) // nodeos has already validated it
	}
	return count, limit
}

func carriesBlocks(c nodeapi.Connection) bool { return c.Connected() && !c.TransactionsOnly }

// satisfiesDial reports whether connection c leads to the peer that dial targets. If two nodes dial each other, nodeos
// may keep either connection.
func satisfiesDial(c, dial nodeapi.Connection) bool {
	if dial.Peer == "" || c.Peer != "" {
		return dial.Peer != "" && c.Peer == dial.Peer
	}
	host, port, _ := netutil.SplitAddress(dial.Peer)
	announcedHost, announcedPort, _ := netutil.SplitAddress(c.Address())
	ip := net.ParseIP(c.RemoteIP)
	sameIP := ip != nil && !ip.IsLoopback() && (ip.Equal(net.ParseIP(host)) || ip.Equal(net.ParseIP(dial.RemoteIP)))
	return port == announcedPort && (host == announcedHost || sameIP)
}

// memberAddress identifies another member's node. Names alone are not enough: an operator may dial a node by an alias,
// and an incoming node announces its host name.
type memberAddress struct {
	id, ip, p2p string
	announced   uint32
	names       netutil.HostNames
}

func (a memberAddress) matches(c nodeapi.Connection) bool {
	if c.Peer != "" && a.names.Same(c.Peer, a.p2p) {
		return true
	}
	announced, _, _ := strings.Cut(c.Handshake.Address, " - ")
	_, port, _ := netutil.SplitAddress(c.Address())
	return netutil.HostPort(c.Address()) == a.p2p || addressTag(netutil.HostPort(announced)) == a.announced ||
		(a.onHost(c) && strings.HasSuffix(a.p2p, ":"+port))
}

func (a memberAddress) onHost(c nodeapi.Connection) bool {
	ip := net.ParseIP(c.RemoteIP)
	return ip != nil && !ip.IsLoopback() && ip.Equal(net.ParseIP(a.ip))
}

// classifyLinks separates members' nodes from outside peers. Incoming outside peers count only if there are no outgoing
// ones.
func classifyLinks(connections []nodeapi.Connection, others []memberAddress) *health.Links {
	members := map[string]bool{}
	hosts := map[string]bool{}
	outside := map[uint32]bool{}
	dials := slices.DeleteFunc(slices.Clone(connections), func(c nodeapi.Connection) bool { return c.Peer == "" })
	var dialed, incoming []nodeapi.Connection
	for _, c := range connections {
		switch member := slices.IndexFunc(others, func(a memberAddress) bool { return a.matches(c) }); {
		case !carriesBlocks(c):
		case member >= 0:
			members[others[member].id] = true
		case slices.ContainsFunc(dials, func(dial nodeapi.Connection) bool { return satisfiesDial(c, dial) }):
			dialed = append(dialed, c)
		default:
			incoming = append(incoming, c)
		}
	}
	peers := dialed
	if len(peers) == 0 {
		peers = incoming
	}
	for _, c := range peers {
		if host := slices.IndexFunc(others, func(a memberAddress) bool { return a.onHost(c) }); host >= 0 {
			hosts[others[host].id] = true
		} else {
			outside[addressTag(c.Handshake.Address)] = true
		}
	}
	return &health.Links{
		Members: slices.Sorted(maps.Keys(members)), Hosts: slices.Sorted(maps.Keys(hosts)),
		Outside:  slices.Sorted(maps.Keys(outside))[:min(len(outside), maxReportedPeers)],
		Incoming: len(dialed) == 0 && len(incoming) > 0,
	}
}
