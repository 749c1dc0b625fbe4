package hostloss

import "roundtable/api/wire"

// checkService requires another node that serves, and has its own way to the chain, in a cluster without a producer.
func (l *loss) checkService() {
	if !l.Peers[l.lost].Serves() {
		return
	}
	serving, connected, known := false, false, true
	for _, id := range l.survivors {
		if l.Peers[id].Serves() {
			peers, complete := l.outsidePeers(id, l.lost)
			serving, connected, known = true, connected || peers > 0, known && complete
		}
	}
	switch {
	case l.State.OnlyNode() != "": // which is the operator's choice
		l.add(Standby, wire.Info, "there is no other node")
	case !serving:
		l.add(Standby, wire.Warning, "no other node serves")
	case connected:
	case !known:
		l.add(Chain, Unknown, "the p2p peers of the other nodes are not known")
	default:
		l.add(Chain, wire.Warning, "no other node reaches the chain: give each a p2p peer outside the cluster")
	}
}
