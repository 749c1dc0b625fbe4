// Package serving implements the rule for members that serve clients: a running node is taken out of service only if a
// better member can take its traffic. Requests, health checks, planned stops and the host-loss analysis all use this
// rule.
//
// cover.go decides which member can stand in for which, sync.go whether a node is still catching up, and judge.go
// whether a member serves now. Only nodes on the cluster's chain count (chain.go).
package serving

import (
	"slices"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// MaxHeadAge is the age, in slots, beyond which a head is stale. It allows for five consecutive absent producers.
const MaxHeadAge chain.Slot = 60

// InService reports whether a member serves clients, and is not about to stop. Only relays report a service state. A
// member of a cluster with a producer is in service while it is fit.
func InService(p health.Peer) bool {
	if p.Report.Service == "" {
		return p.Alive && p.Report.Fit && !p.Report.Leaving
	}
	return p.Serves() && !p.Report.Leaving
}

// Covers reports whether a member can stand in for another one now: it is in service, has at least the same
// capabilities, and is not far behind.
func Covers(p health.Peer, other health.Report) bool {
	return InService(p) && other.Offer.Missing(p.Report.Offer) == "" && p.Report.Head.Slot+MaxHeadAge >= other.Head.Slot
}

// Unique returns a capability, or a pair of them, that only the given relay has, counting relays that are out of
// service. It returns "" if another relay has all of its capabilities, or if there is no other relay.
func Unique(s *fsm.State, peers map[string]health.Peer, id string) string {
	var missing []string
	for _, other := range s.MemberIDs() {
		if other != id && s.Members[other].Relay && OnChain(s.Cluster.ChainID, peers[other].Report.Chain) {
			missing = append(missing, peers[id].Report.Offer.Missing(peers[other].Report.Offer))
		}
	}
	if !s.Members[id].Relay || len(missing) == 0 || slices.Contains(missing, "") {
		return ""
	}
	missing = slices.Compact(missing)
	if len(missing) > 1 {
		return "both " + missing[0] + " and " + missing[1]
	}
	return missing[0]
}
