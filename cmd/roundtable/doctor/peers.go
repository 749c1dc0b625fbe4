package doctor

import (
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/view"
)

const peersCheck = "peers"

// checkPeers lists the node's configured p2p peers as its manager sees them, with a line for each state.
func (e *exam) checkPeers() {
	const fix = "check that the peer runs, is on this chain, and that firewalls allow its port; or remove it from " +
		"node.peers, or from p2p-peer-address in nodeos.ini or the overlay"
	self, known := e.self()
	if !known {
		return
	}
	l := e.checkFor(peersCheck, "")
	if self.ConfiguredPeers == nil {
		l.unknown("the running manager has not reported them")
		return
	}
	for _, g := range self.ConfiguredPeers.Groups {
		switch text := view.PeerGroup(g); g.State {
		case wire.PeerDown, wire.PeerUnstable:
			l.warn(fix, "%s", text)
		case wire.PeerConnected, wire.PeerSelf:
			l.ok("%s", text)
		default:
			l.unknown("%s", text)
		}
	}
}
