package control

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// grantToBestCandidate is the last rule, and always decides.
func grantToBestCandidate(in leaseInput) leaseDecision {
	s := in.state
	candidates := bestCandidates(in)
	var fit []string
	for _, c := range candidates {
		if c.Fit && !staysBeforeFork(in, c.ID) {
			fit = append(fit, c.ID)
		}
	}
	if len(fit) == 0 {
		return leaseDecision{reason: "no fit candidate: " + UnfitReasons(candidates), cause: LeaseNoCandidate}
	}
	if failoverPaused(in) {
		if !slices.Contains(fit, s.Lease.Holder) {
			return leaseDecision{reason: "the cluster is in maintenance, so production does not move to a fit standby (" +
				strings.Join(fit, " ") + "); run roundtable maintenance off, or: roundtable handoff", command: handoffCommand + fit[0]}
		}
		fit = []string{s.Lease.Holder}
	}
	var firstWait leaseDecision
	for _, id := range fit {
		d := leaseDecision{reason: "waiting for " + id + " to receive our last final block"}
		if !missingFinal(s, in.peers[id].Report) {
			d = grantTo(in, id, "")
		}
		if d.grant != nil || d.until != 0 {
			return d
		}
		firstWait = cmp.Or(firstWait, d)
	}
	return firstWait
}

// failoverPaused reports whether the cluster's maintenance keeps the lease with its last holder. A clean stop is an
// operator's request to move production, and it still stands if the holder could only release the lease.
func failoverPaused(in leaseInput) bool {
	s := in.state
	l := s.Lease
	stopped := l.Cause == fsm.ReleaseStop
	if l.Released && l.Cause == "" { // the cluster is not finalized, so only the holder's last report can tell
		stopped = in.peers[l.Holder].Report.Leaving
	}
	return s.Cluster.Maintenance && l.Epoch > 0 && !stopped && !fsm.ExcludedByHardFork(s, l.Holder, in.at.UnixMilli())
}

// bestCandidates ranks the members by the strictest fitness check that any of them passes, or by the first if all fail.
func bestCandidates(in leaseInput) []Candidate {
	free := Unfit                        // the node is sound, and no operation uses it
	sound := unhealthyReason             // an operation may use it
	soundOnTie := ignoringTies(in.peers) // it may also be on one of two equal forks
	for _, check := range []unfitReason{free, sound, soundOnTie} {
		if list := leaseCandidates(in, check); slices.ContainsFunc(list, func(c Candidate) bool { return c.Fit }) {
			return list
		}
	}
	return leaseCandidates(in, free)
}

// ignoringTies is like unhealthyReason, but ignores the heads of forks that are the same length as the member's and
// have not finalized more blocks. Before instant finality, a node leaves its fork only for a longer one, so its head
// slot lags until someone produces a block.
func ignoringTies(peers map[string]health.Peer) unfitReason {
	return func(s *fsm.State, id string, p health.Peer, best chain.Slot, now time.Time, planned bool) string {
		others := maps.Clone(peers)
		maps.DeleteFunc(others, func(_ string, o health.Peer) bool {
			return o.Report.Head.Num == p.Report.Head.Num && o.Report.LIB <= p.Report.LIB
		})
		return unhealthyReason(s, id, p, min(best, BestHead(s, others)), now, planned)
	}
}

// leaseCandidates returns all members, with the eligible ones first.
func leaseCandidates(in leaseInput, unfit unfitReason) []Candidate {
	s := in.state
	l := in.state.Lease
	leader := in.leader
	if l.Epoch == 0 || s.Cluster.FixedLease {
		leader = "" // the first holder is predictable, and the fixed lease outlasts an election
	}
	if l.Open() && s.Members[l.Holder].Incarnation == l.Incarnation {
		// Blocks that only the holder has do not make the others count as behind, but the holder is judged by its true
		// head.
		byTrueHead := func(s *fsm.State, id string, _ health.Peer, best chain.Slot, now time.Time, planned bool) string {
			return unfit(s, id, in.peers[id], best, now, planned)
		}
		list := rankBy(s, withoutOwnBlocks(s, in.peers, l.Holder), in.at, false, byTrueHead, leader, recentLosses(s))
		return silentHolderLast(list, l.Holder)
	}
	return rankBy(s, withoutUndelivered(s, in.peers), in.at, false, unfit, leader, recentLosses(s))
}

// silentHolderLast ranks a holder that let its lease expire after the other fit candidates. A leader was available for
// longer than the grace period, and even late extensions are accepted, so a live holder that did not extend is
// evidently not receiving committed entries. Its reports still look fit, so it would otherwise be granted the lease
// repeatedly (docs/design/lease.md).
func silentHolderLast(list []Candidate, holder string) []Candidate {
	slices.SortStableFunc(list, func(a, b Candidate) int {
		return cmp.Or(-CompareBool(a.Fit, b.Fit), CompareBool(a.Fit && a.ID == holder, b.Fit && b.ID == holder))
	})
	return list
}

// withoutOwnBlocks returns the reports with the holder's head capped at the others' newest head. Otherwise, if the
// holder's p2p connections are stuck too, its undelivered blocks would make everyone else look behind.
func withoutOwnBlocks(s *fsm.State, peers map[string]health.Peer, holder string) map[string]health.Peer {
	list := maps.Clone(peers)
	p := list[holder]
	p.Report.Head.Slot = min(p.Report.Head.Slot, OthersHead(s, peers, holder))
	list[holder] = p
	return list
}

// withMeasuredClocks returns the reports with each wrong clock that this member has measured. A member that has just
// started does not know its own offset yet, and reports none.
func withMeasuredClocks(peers map[string]health.Peer, offsets map[string]time.Duration) map[string]health.Peer {
	for id, offset := range offsets {
		if p := peers[id]; offset.Abs() > maxOffset {
			p.Report.OffsetMs = offset.Milliseconds()
			peers = maps.Clone(peers)
			peers[id] = p
		}
	}
	return peers
}

// UnfitReasons lists the unfit candidates with their reasons.
func UnfitReasons(list []Candidate) string {
	var texts []string
	for _, c := range list {
		if !c.Fit {
			texts = append(texts, ExplainUnfit(c.ID, c.Reason))
		}
	}
	return strings.Join(texts, "; ")
}

// ExplainUnfit joins a member's id and the reason why it is unfit: "m2 is not alive", or "m2: its node is stopped".
func ExplainUnfit(id, reason string) string {
	if strings.HasPrefix(reason, "its ") {
		return id + ": " + reason
	}
	return id + " " + reason
}
