package fsm

import "slices"

// A join writes the members' p2p addresses into the new member's configuration, where they stay after a member has
// moved or left. The state remembers them, so that they are not taken for peers outside the cluster [L7].

// formerPeersSince is the first entry version with State.FormerPeers.
const formerPeersSince = 12

const maxFormerPeers = 4 * maxMembers

// rememberPeer notes that a member's node no longer has an address.
func (s *State) rememberPeer(address string) {
	if address == "" || slices.Contains(s.FormerPeers, address) {
		return
	}
	if s.useVersion(formerPeersSince) {
		s.FormerPeers = appendBounded(s.FormerPeers, address, maxFormerPeers)
	}
}
