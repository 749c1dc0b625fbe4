package hostloss

import (
	"slices"
	"strings"

	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/cluster/health"
)

// checkChain requires a path to an outside peer for each member that might produce. None is needed if all producers are
// ours.
func (l *loss) checkChain() {
	schedule := l.State.Round.Schedule
	if len(schedule) == 0 {
		l.add(Chain, Unknown, "the chain's schedule is not known")
		return
	}
	if chain.Gapless(schedule, l.State.Cluster.Ours) {
		return
	}
	var cutOff, unknown []string
	singlePeer := false
	for _, id := range l.producers {
		switch peers, complete := l.outsidePeers(id, l.lost); {
		case peers > 0:
			singlePeer = singlePeer || (peers == 1 && complete)
		case !complete:
			unknown = append(unknown, id)
		default:
			// If the holder already has no path, that is an outage, not a risk tied to this host.
			if now, _ := l.outsidePeers(l.State.Lease.Holder, ""); now > 0 {
				cutOff = append(cutOff, id)
			}
		}
	}
	switch {
	case len(cutOff) > 0:
		l.add(Chain, wire.Warning,
			"the blocks of %s cannot reach the chain: give each node a p2p peer outside the cluster%s",
			strings.Join(slices.Sorted(slices.Values(cutOff)), ", "), l.uncountedPeersNote())
	case len(unknown) > 0:
		l.add(Chain, Unknown, "it is unknown whether the p2p peers of %s reach the chain", strings.Join(unknown, ", "))
	case singlePeer:
		l.add(Chain, wire.Info, "production depends on a single outside peer")
	}
}

// outsidePeers counts the outside peers that a member's blocks reach, directly or through other members' nodes, if the
// member "without" is lost. complete is false if any of those nodes may have more peers.
func (l *loss) outsidePeers(from, without string) (count int, complete bool) {
	outside := map[uint32]bool{}
	hosts := map[string]bool{}
	reached := []string{from}
	complete = true
	for i := 0; i < len(reached); i++ {
		links := l.links(reached[i])
		if links == nil {
			complete = false
			continue
		}
		paths, known := pathsWithout(*links, l.links(without))
		complete = complete && known
		for _, peer := range paths.Outside {
			outside[peer] = true
		}
		for _, id := range paths.Hosts {
			hosts[id] = true
		}
		for _, id := range links.Members {
			relays := l.Peers[id].Alive && l.Peers[id].Report.Fit
			if id != without && relays && !slices.Contains(reached, id) {
				reached = append(reached, id)
			}
		}
	}
	delete(hosts, without)
	return len(outside) + len(hosts), complete
}

// links returns nil if a member has not reported its node's connections.
func (l *loss) links(id string) *health.Links {
	if r := l.Peers[id].Report.Reach; r != nil {
		return r.Links
	}
	return nil
}

// pathsWithout returns a node's outside peers that still lead to the chain when another node is lost. known is false if
// there may be more.
//
// Operators choose outbound peers as paths to the chain. An inbound peer may depend on us for its blocks, as our own
// producers do, so it cannot replace the lost node's outbound peers. If the lost node has no outbound peers, inbound
// ones count.
func pathsWithout(own health.Links, lost *health.Links) (paths health.Links, known bool) {
	switch {
	case dialsOut(own) || lost == nil || !dialsOut(*lost):
		return own, true
	case own.Misdialed != "": // a failing address replaced what may have been its only outbound path to the chain
		return paths, true
	}
	notDialed := func(peer uint32) bool { return !slices.Contains(lost.Outside, peer) }
	paths.Outside = slices.DeleteFunc(slices.Clone(own.Outside), notDialed)
	onlyAccepts := own.Incoming && !own.Unanswered
	return paths, !onlyAccepts
}

func dialsOut(links health.Links) bool {
	return len(links.Outside)+len(links.Hosts) > 0 && !links.Incoming && links.Misdialed == ""
}

// uncountedPeersNote returns a clause that explains why a remaining member's outside peers do not count, or "".
func (l *loss) uncountedPeersNote() string {
	for _, id := range l.survivors {
		switch links := l.links(id); {
		case links == nil:
		case links.Misdialed != "":
			return "; " + id + " gets no answer from its new peer " + links.Misdialed + ", so correct or remove it"
		case links.Unanswered:
			return "; all outside peers of " + id + " are inbound, so check its p2p-peer-address"
		}
	}
	return ""
}
