package control

import (
	"fmt"
	"math"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/cluster/serving"
	"roundtable/fsm"
)

// On a chain without other producers, only the members' nodes have the newest blocks, and those blocks are final. After
// all members have stopped, the first node to be ready may be one that stopped early. If it produced, the chain would
// split permanently. The state records our last final block (lease_final_block.go). This file covers the few blocks
// that no raft entry could record, because they were signed after the last extension, or before the first lease [L17].

const (
	// coldStartSlots is how long the leader waits for nodes that are starting: 20 seconds. After a power loss, one of them
	// may have kept a block that the last holder's node lost.
	coldStartSlots = 40
	// untilOperator is the last slot of a wait that time does not end.
	untilOperator = chain.Slot(math.MaxUint64)
)

// coldStartWait returns the last slot in which a fit candidate has to wait because members have been away, and the
// reason. The reason is "" if it need not wait. No wait counts from an election.
func coldStartWait(in leaseInput, candidate string) (until chain.Slot, reason string) {
	s := in.state
	r := in.peers[candidate].Report
	silent, until := silentSigner(s, in.peers, in.now)
	if in.now <= until && !in.takeOver { // a takeover's lease starts after this wait [S15]
		return until, fmt.Sprintf("the cluster restarted without %s, so any lease that it may hold has to expire first, at %s",
			silent, chain.Clock(until.UnixMilli()))
	}
	if in.giveUp.block != 0 {
		return 0, ""
	}
	if reason := unrecordedBlocksReason(s, in.peers, r.Head.Slot); reason != "" {
		return untilOperator, reason
	}
	until = max(s.Lease.Last, r.NodeSince, in.quorumSince, lastReturn(in)) + coldStartSlots
	if in.now > until || sharesChain(s) || (in.takeOver && !s.Lease.Open()) {
		return 0, ""
	}
	// After a power loss, an absent member's host may still be booting. A silent signer has been waited for already.
	return until, newerBlocksReason(in, candidate, s.Lease.Open() && !in.takeOver && silent == "")
}

// lastReturn returns the slot in which the last absent member came back. Another rule may have waited for that member
// for hours, and its manager reports before its node can deliver any block.
func lastReturn(in leaseInput) (last chain.Slot) {
	for id, m := range in.state.Members {
		p := in.peers[id]
		last = max(last, slotAt(p.Returned))
		if p.Seen.IsZero() && justStarted(m, in.now) {
			last = max(last, chain.SlotAt(m.Started))
		}
	}
	return last
}

// justStarted reports whether the log has a recent start of a member. That entry may arrive before its first report.
func justStarted(m fsm.Member, now chain.Slot) bool {
	started := chain.SlotAt(m.Started)
	return started <= now+1 && now <= started+coldStartSlots // a later start means a wrong clock
}

// mayLackUnrecordedBlocks reports whether a node with this head must not produce yet. If a lease was never released,
// its holder may have signed every slot in it. Only the holder's node, or that of a member which followed the lease, can
// show how many were signed.
func mayLackUnrecordedBlocks(s *fsm.State, peers map[string]health.Peer, head chain.Slot) bool {
	l := s.Lease
	if !l.Open() || head >= l.Last || !chain.Gapless(s.Round.Schedule, s.Cluster.Ours) {
		return false
	}
	if keepsFailing(s.Members[l.Holder], peers[l.Holder]) {
		return false
	}
	for id, m := range s.Members {
		p := peers[id]
		if !hasHead(s, p) || p.Report.Incarnation != m.Incarnation {
			continue
		}
		if followedLease(m, p, l) || (id == l.Holder && p.Report.Head.Slot <= head) {
			return false
		}
	}
	return true
}

// unrecordedBlocksReason returns the wait that follows from mayLackUnrecordedBlocks, and how to end it; "" for none.
func unrecordedBlocksReason(s *fsm.State, peers map[string]health.Peer, head chain.Slot) string {
	if !mayLackUnrecordedBlocks(s, peers, head) {
		return ""
	}
	l := s.Lease
	reason := fmt.Sprintf("%[1]s could sign until %[2]s, so its node may have final blocks that the others lack; start %[1]s",
		l.Holder, chain.Clock(l.Last.UnixMilli()))
	for _, id := range s.MemberIDs() {
		p := peers[id]
		if s.Members[id].MaySign() && hasHead(s, p) && p.Report.Head.Slot == head {
			return reason + ", or to lose those blocks for good, run: " + giveUpCommand(s, id, p.Report)
		}
	}
	return reason
}

// keepsFailing reports whether a member's node still cannot start coldStartSlots after its manager started. An
// operation can repair the last holder's node only after the lease has moved, so waiting for such a node would never
// end.
func keepsFailing(m fsm.Member, p health.Peer) bool {
	return p.Alive && cannotStart(p) && p.Report.Incarnation == m.Incarnation &&
		p.Report.At > m.Started+coldStartSlots*chain.SlotMillis
}

func cannotStart(p health.Peer) bool { return p.Report.Node == "failed" || p.Report.Node == "backoff" }

// hasHead reports whether a member's node is known to be running, with a head on our chain.
func hasHead(s *fsm.State, p health.Peer) bool { return runsOurChain(s, p) && p.Report.Head.Num > 0 }

// newerBlocksReason returns why a candidate has to wait for the blocks of another member's node, or "".
func newerBlocksReason(in leaseInput, candidate string, awaitsAbsent bool) (why string) {
	s := in.state
	head := in.peers[candidate].Report.Head.Slot
	for _, id := range s.MemberIDs() {
		m := s.Members[id]
		p := in.peers[id]
		if !m.HasNode() || p.Report.Forked || !serving.OnChain(s.Cluster.ChainID, p.Report.Chain) {
			continue
		}
		switch hasHead := hasHead(s, p); {
		case hasHead && p.Report.Incarnation == m.Incarnation && followedLease(m, p, s.Lease):
			return "" // an ordinary failover
		case hasHead && p.Report.Head.Slot > head:
			why = fmt.Sprintf("waiting for %s to receive the newest blocks of %s", candidate, id)
		case hasHead || stoppedBefore(s, m, p, head):
		case !p.Alive && (awaitsAbsent || justStarted(m, in.now)):
			why = fmt.Sprintf("waiting for %s to start, because its node may have newer blocks", id)
		case p.Alive && !cannotStart(p):
			why = fmt.Sprintf("waiting for the node of %s to start, because it may have newer blocks", id)
		}
	}
	return why
}

// stoppedBefore reports whether a member, or its node, is known to have stopped too early to have a block after head.
func stoppedBefore(s *fsm.State, m fsm.Member, p health.Peer, head chain.Slot) bool {
	var stopped chain.Slot
	switch lost := s.Incident(fsm.MemberLost, m.ID); {
	case p.Alive:
		stopped = p.Report.NodeSince
	case !p.Seen.IsZero():
		stopped = slotAt(p.Seen.Add(Fresh))
	case lost.Kind == fsm.MemberLost && lost.Since > m.Started:
		stopped = chain.SlotAt(lost.Since + Fresh.Milliseconds())
	}
	return stopped != 0 && stopped+maxHeadLead < head
}

// followedLease reports whether a member was running while the holder signed a lease's last blocks. The end of the lease
// does not tell, since a host may reboot before it. A member that started during the lease needs a later block as proof.
func followedLease(m fsm.Member, p health.Peer, l fsm.Lease) bool {
	started := chain.SlotAt(m.Started)
	return outlivedLease(m, l) && (started <= l.First || started <= p.Report.Head.Slot)
}

// outlivedLease reports whether a member's manager has been running since before the end of a lease.
func outlivedLease(m fsm.Member, l fsm.Lease) bool {
	return l.Epoch > 0 && chain.SlotAt(m.Started) <= l.Last
}
