package hostloss

import (
	"roundtable/api/wire"
	"roundtable/cluster/serving"
)

// checkService checks a cluster without a producer: another node must cover for the lost one, and have its own path to
// the chain.
func (l *loss) checkService() {
	if !l.serves(l.lost) {
		return
	}
	served := false
	covered := false
	connected := false
	known := true
	for _, id := range l.survivors {
		if l.serves(id) {
			peers, complete := l.outsidePeers(id, l.lost)
			served = true
			connected = connected || peers > 0
			known = known && complete
			covered = covered || serving.Covers(l.Peers[id], l.Peers[l.lost].Report)
		}
	}
	switch unique := serving.Unique(l.State, l.Peers, l.lost); {
	case l.State.OnlyNode() != "": // the operator chose this setup
		l.add(Standby, wire.Info, "there is no other node")
	case !served:
		l.add(Standby, wire.Warning, "no other node is serving")
	case unique != "": // also the operator's choice
		l.add(Standby, wire.Info, "no other node offers %s", unique)
	case !covered:
		l.add(Standby, wire.Warning, "no other serving node offers all that this one does")
	}
	switch now, complete := l.outsidePeers(l.lost, ""); {
	case !served, connected:
	case !known:
		l.add(Chain, Unknown, "it is unknown whether the other nodes' p2p peers reach the chain")
	case now == 0 && complete: // already an outage; fixing it may need a restart
		l.add(Chain, Unknown, "no node has a p2p peer outside the cluster")
	default:
		l.add(Chain, wire.Warning, "no other node reaches the chain: give each a p2p peer outside the cluster%s",
			l.uncountedPeersNote())
	}
}

// serves reports whether a member serves the cluster's chain. A member that reports no chain is assumed to be on that
// chain.
func (l *loss) serves(id string) bool {
	return l.Peers[id].Serves() && serving.OnChain(l.State.Cluster.ChainID, l.Peers[id].Report.Chain)
}
