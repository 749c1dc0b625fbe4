package status

import (
	"slices"
	"strings"

	"roundtable/chain"
	"roundtable/cluster/serving"
	"roundtable/fsm"
)

// A member without a quorum cannot tell from raft whether the others have one. Its node can: our blocks keep arriving.

// maxGaplessHeadAge is how old the head may be if every slot is ours, in slots. It allows for a slow failover.
const maxGaplessHeadAge = 10

// signedWithoutQuorum reports whether this member has no leader, but its node follows the chain and has the latest
// window of each of our scheduled producers signed.
func (s *Snapshot) signedWithoutQuorum() bool {
	if !s.Leaderless() || s.NoProducer() || s.State.Yielded != nil || !s.followsChain() {
		return false
	}
	scheduled := false
	for _, producer := range s.State.Cluster.Producers {
		if !slices.Contains(s.State.Round.Schedule, producer) {
			continue
		}
		scheduled = true
		w, found := s.latestWindow(producer)
		if !found || s.nextWindowOverdue(w) || !wasSigned(w) {
			return false
		}
		underKnownLease := w.First <= s.State.Lease.Last
		if underKnownLease && !s.othersMayProduce() {
			return false // the next window is known to be lost
		}
	}
	return scheduled
}

// followsChain reports whether the local node receives the blocks of our chain.
func (s *Snapshot) followsChain() bool {
	r := s.Peers[s.Self].Report
	if r.Node != "running" || !s.onOurChain(r) || r.Isolation.Absent > 0 {
		return false
	}
	maxAge := serving.MaxHeadAge
	if chain.Gapless(s.State.Round.Schedule, s.State.Cluster.Ours) {
		maxAge = maxGaplessHeadAge
	}
	return r.Head.Slot+maxAge >= s.slot()
}

// nextWindowOverdue reports whether the same producer's window after w should have been counted by now.
func (s *Snapshot) nextWindowOverdue(w fsm.Window) bool {
	round := chain.Slot(len(s.State.Round.Schedule)) * chain.WindowSlots
	return (w.First+round).WindowLast()+countGraceSlots < s.slot()
}

// wasSigned reports whether a window shows production at work. It tolerates a failover, and late neighbors.
func wasSigned(w fsm.Window) bool { return 2*w.Signed > w.Due || strings.HasSuffix(w.Slots, "s") }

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
