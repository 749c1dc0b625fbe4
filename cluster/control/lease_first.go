package control

import (
	"fmt"
	"slices"

	"roundtable/cluster/health"
	"roundtable/fsm"
)

// A new cluster usually replaces a node that has the same key. The chain cannot show that this node is gone for good:
// it may only be restarting, or its account may be outside the schedule. So a new cluster gets its first lease from an
// operator (TakeOver), unless it begins the chain itself. The leader records the wait as a yield, which no restart and
// no lapse of time ends.

// notBegunReason is the lease's reason while a new cluster waits for its takeover.
const notBegunReason = "the cluster has not begun to produce; stop any other node that signs for you, then: roundtable takeover"

// neverLeased reports whether no member has ever held the lease. A recovery uses up an epoch without a holder.
func neverLeased(s *fsm.State) bool {
	return s.Lease.Epoch == 0 || (s.Lease.Epoch == 1 && s.Lease.Fenced())
}

// neverSigned reports whether the cluster has yet to sign its first block. It may have held the lease for a long time,
// for an account outside the schedule.
func neverSigned(s *fsm.State, peers map[string]health.Peer) bool {
	if neverLeased(s) {
		return true
	}
	first := s.Lease
	if len(s.Past) > 0 {
		first = s.Past[0]
	}
	if first.Epoch > 1 {
		return false // the state has forgotten the first leases
	}
	if max(s.LastBlock.Slot, s.After.Slot, s.Final.Slot) >= first.First {
		return false
	}
	for _, p := range peers {
		if p.Report.Signed.Slot != 0 {
			return false
		}
	}
	return !slices.ContainsFunc(s.Round.Windows, func(w fsm.Window) bool {
		return w.Signed > 0 && w.First.WindowLast() >= first.First && w.First <= s.Lease.Last
	})
}

// chainHasBlocks reports whether a member's node is past block 1, which nodeos creates from the genesis.
func chainHasBlocks(s *fsm.State, peers map[string]health.Peer) bool {
	return slices.ContainsFunc(s.MemberIDs(), func(id string) bool { return peers[id].Report.Head.Num > 1 })
}

// firstLeaseReason returns why the first lease needs an operator, or "". Only the nodes of all members that may sign can
// tell together that the chain is new, since one of them may be the only link to it.
func firstLeaseReason(in leaseInput) string {
	s := in.state
	if !in.chainMayExist || !neverLeased(s) {
		return ""
	}
	if chainHasBlocks(s, in.peers) {
		return notBegunReason
	}
	for _, id := range s.MemberIDs() {
		if !s.Members[id].MaySign() {
			continue
		}
		if in.peers[id].Report.Head.Num == 0 {
			return fmt.Sprintf("whether another node produces for the account is not known yet: %s: its node has no block yet", id)
		}
		if why := unsureReason(in, id); why != "" {
			return why
		}
	}
	return ""
}

// existingChainReason returns why the node of a new cluster may be at block 1 only for want of the later blocks, or "".
// A cluster cannot begin a chain whose first schedule lacks its producers, even if nobody has given it a peer yet.
func (m *Manager) existingChainReason(s *fsm.State, n NodeView) string {
	switch {
	case !m.chainMayExist || !neverLeased(s) || n.Head.Num != 1:
		return ""
	case len(outsidePeers(s, n)) > 0:
		return "its node is at block 1, but has p2p peers outside of the cluster, whose chain may be longer"
	case !slices.ContainsFunc(n.Schedule, s.Cluster.Ours):
		return "its node is at block 1, and shows no schedule in which this cluster could begin the chain"
	}
	return ""
}

// planFirstYield returns the yield that makes a cluster wait for its takeover; false if the cluster need not wait, or
// waits already.
func planFirstYield(in leaseInput) (fsm.Yield, bool) {
	s := in.state
	if s.Cluster.Name == "" || s.Cluster.NoProducer || s.Yielded != nil {
		return fsm.Yield{}, false
	}
	yield := fsm.Yield{From: in.now, BeforeEpoch: s.Lease.Epoch + 1}
	if s.EntryVersion() < fsm.MinVersionOf(yield) {
		yield.BeforeEpoch = 0 // at worst, a takeover in the same instant has to be repeated
	}
	if _, seen := foreignBlock(s, in.peers, in.now); seen && neverSigned(s, in.peers) {
		yield.Reason = "another node signed before the cluster's first block"
		return yield, true
	}
	if in.chainMayExist && neverLeased(s) && chainHasBlocks(s, in.peers) {
		yield.Reason = "the cluster is new, and the chain is not"
		return yield, true
	}
	return fsm.Yield{}, false
}
