package status

import (
	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/cluster/control"
	"roundtable/cluster/serving"
)

// A member without a quorum cannot tell from raft whether the others have one. The chain can: our blocks keep arriving.

// signedWithoutQuorum reports whether this member has no leader, but the chain moves and shows that we produce.
func (s *Snapshot) signedWithoutQuorum() bool {
	if !s.Leaderless() || s.NoProducer() || s.State.Yielded != nil {
		return false
	}
	a := s.judge()
	moves := control.BestHead(s.State, s.Peers)+serving.MaxHeadAge >= s.slot()
	stoppedInWindow := 2*a.InARow >= chain.WindowSlots
	if a.Verdict != wire.VerdictProducing || !moves || stoppedInWindow {
		return false
	}
	return a.LastSigned > s.State.Lease.Last || s.othersMayProduce() // otherwise the next window is known to be lost
}

// othersMayProduce reports whether another member is seen producing, or the voters that are out of reach could form a
// majority of their own. A voter that announced its stop does not count.
func (s *Snapshot) othersMayProduce() bool {
	voters := s.voters()
	unreachable := 0
	for _, id := range voters {
		if p := s.Peers[id]; id != s.Self && !p.Alive && !p.Report.Leaving {
			unreachable++
		}
	}
	return unreachable > len(voters)/2 || s.anotherMemberProducing()
}
