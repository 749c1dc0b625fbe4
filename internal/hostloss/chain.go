package hostloss

import (
	"slices"
	"strings"

	"roundtable/api/wire"
	"roundtable/chain"
)

// checkChain requires a way to an outside peer for each member that might produce. A chain that has only our producers
// needs none.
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
	single := false
	for _, id := range l.producers {
		switch peers, complete := l.outsidePeers(id, l.lost); {
		case peers > 0:
			single = single || peers == 1 && complete
		case !complete:
			unknown = append(unknown, id)
		default:
			// If the holder has no way even now, that is an outage, and no reason to spare this host.
			if now, _ := l.outsidePeers(l.State.Lease.Holder, ""); now > 0 {
				cutOff = append(cutOff, id)
			}
		}
	}
	switch {
	case len(cutOff) > 0:
		l.add(Chain, wire.Warning, "the blocks of %s cannot reach the chain: give each node a p2p peer outside the cluster",
			strings.Join(slices.Sorted(slices.Values(cutOff)), ", "))
	case len(unknown) > 0:
		l.add(Chain, Unknown, "the p2p peers of %s are not known", strings.Join(unknown, ", "))
	case single:
		l.add(Chain, wire.Info, "production depends on a single outside peer")
	}
}

// outsidePeers counts the outside peers that a member's blocks reach without a host, directly or through the nodes of
// other members. complete is false if one of those has not reported its peers.
func (l *loss) outsidePeers(from, without string) (count int, complete bool) {
	outside, hosts, reached := map[uint32]bool{}, map[string]bool{}, []string{from}
	complete = true
	for i := 0; i < len(reached); i++ {
		r := l.Peers[reached[i]].Report.Reach
		if r == nil || r.Links == nil {
			complete = false
			continue
		}
		for _, peer := range r.Links.Outside {
			outside[peer] = true
		}
		for _, id := range r.Links.Hosts {
			hosts[id] = true
		}
		for _, id := range r.Links.Members {
			relays := l.Peers[id].Alive && l.Peers[id].Report.Fit
			if id != without && relays && !slices.Contains(reached, id) {
				reached = append(reached, id)
			}
		}
	}
	delete(hosts, without)
	return len(outside) + len(hosts), complete
}
