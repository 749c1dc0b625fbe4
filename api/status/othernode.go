package status

import (
	"slices"
	"time"

	"roundtable/api/wire"
	"roundtable/cluster/control"
)

// otherNode returns the evidence of a node outside the cluster that has our keys.
func (s *Snapshot) otherNode() wire.OtherNode {
	other := wire.OtherNode{Seen: s.sawDoubleSigning(), Blind: !slices.ContainsFunc(s.State.MemberIDs(), s.watchesChain)}
	if block, ok := control.SignedElsewhere(s.State, s.Peers, s.slot()); ok {
		other.Seen = true
		other.Block = block.Num
		other.SignedAt = FormatSlot(block.Slot)
	}
	if policy, key := s.policy(); policy != nil && policy.Voted != 0 && key != "" && s.finalizerKeyOwner(key) == "" {
		other.VotedAt = voteTime(policy.Voted)
		other.Seen = other.Seen || s.age(policy.Voted.UnixMilli()) < finalizerGraceSeconds*time.Second
	}
	return other
}

// watchesChain reports whether a member would see blocks signed by a node outside the cluster.
func (s *Snapshot) watchesChain(id string) bool {
	p := s.Peers[id]
	return p.Alive && p.Report.Node == "running" && p.Report.Unsure == ""
}

// sawDoubleSigning reports whether any member has seen another node sign for our producer during a lease.
func (s *Snapshot) sawDoubleSigning() bool {
	for id := range s.State.Members {
		if s.Peers[id].Report.Doubled > 0 {
			return true
		}
	}
	return s.Doubled > 0
}
