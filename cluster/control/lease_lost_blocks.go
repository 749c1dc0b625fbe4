package control

import (
	"fmt"
	"iter"
	"maps"
	"slices"
	"sort"
	"strings"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// A holder can look healthy, and even sign, while its blocks reach the chain late or never. So lost blocks trigger a
// failover, whatever the cause [L18]. This applies only if there are other producers, because otherwise the holder's
// blocks are the only chain.

// deliveryTimeout is how long a block may take to reach the other nodes, from its slot's time or its signing, whichever
// is later.
const deliveryTimeout = time.Second

// sharesChain reports whether the schedule is known to have producers other than ours.
func sharesChain(s *fsm.State) bool {
	return len(s.Round.Schedule) > 0 && !chain.Gapless(s.Round.Schedule, s.Cluster.Ours)
}

// lostSlots counts the missed slots in a window that are attributable to a lease. The lease's first slots are
// attributed to the failover.
func lostSlots(w fsm.Window, l fsm.Lease) (n int) {
	for slot := max(w.First, l.First+grantSlots); slot <= l.Last && int(slot-w.First) < len(w.Slots); slot++ {
		if w.Slots[slot-w.First] == 'm' {
			n++
		}
	}
	return n
}

// withoutForkLosses removes the missed slots that are not the holder's fault. A window's first blocks are lost when the
// preceding producer is late; the remaining blocks show that ours get through. A window's last blocks are lost when the
// next producer receives them late, and are excused if the holder sent them on time (punctual).
func withoutForkLosses(w fsm.Window, punctual bool) fsm.Window {
	first, last := health.LostAtEdges(w.Slots)
	if !punctual {
		last = 0
	}
	w.Slots = strings.Repeat(".", first) + w.Slots[first:len(w.Slots)-last]
	return w
}

// lossyWindows returns our windows since the last round without a missed slot, newest first.
func lossyWindows(s *fsm.State) (list []fsm.Window) {
	hadCleanWindow := map[string]bool{} // by producer
	for _, w := range slices.Backward(s.Round.Windows) {
		hadCleanWindow[w.Producer] = hadCleanWindow[w.Producer] || w.Missed == 0
		if !hadCleanWindow[w.Producer] {
			list = append(list, w)
		}
	}
	return list
}

// recentLosses returns each member's worst slot loss in any one of the lossyWindows.
func recentLosses(s *fsm.State) map[string]int {
	lost := map[string]int{}
	for _, w := range lossyWindows(s) {
		for l := range leasesDuring(s, w) {
			lost[l.Holder] = max(lost[l.Holder], lostSlots(w, l))
		}
	}
	return lost
}

// leasesDuring yields the leases that have a slot in a window. Leases never overlap, so they are in order.
func leasesDuring(s *fsm.State, w fsm.Window) iter.Seq[fsm.Lease] {
	return func(yield func(fsm.Lease) bool) {
		end := w.First.WindowLast()
		oldest := sort.Search(len(s.Past), func(i int) bool { return s.Past[i].Last >= w.First })
		for _, l := range s.Past[oldest:] {
			if l.First > end || !yield(l) {
				return
			}
		}
		if s.Lease.First <= end && s.Lease.Last >= w.First {
			yield(s.Lease)
		}
	}
}

// faultIsShared reports whether all members seem to share the fault: the leases that lost slots outnumber the members.
// Fewer such leases may be explained by separate, temporary faults.
func faultIsShared(s *fsm.State) bool {
	// by epoch
	damaged := lossyWindows(s)
	losers := map[uint64]bool{}
	for _, l := range append(slices.Clip(s.Past), s.Lease) {
		if slices.ContainsFunc(damaged, func(w fsm.Window) bool { return lostSlots(w, l) > 0 }) {
			losers[l.Epoch] = true
		}
	}
	return len(losers) > len(s.Members)
}

// planStepDown returns why the holder should release the lease between two windows, or "". It sums the holder's losses
// since the last window without a miss. punctual lists the windows whose last block reached another node on time. If
// all members share the fault, the lease moves only to a member whose worst loss is smaller than the holder's, so it
// soon stops moving.
func planStepDown(s *fsm.State, successors []string, now chain.Slot, punctual []chain.Slot) string {
	if handoff, _ := handoffInProgress(s); handoff || ourSlotWithin(s, now, resumeLeadSlots) ||
		now < s.Lease.First+countDelaySlots {
		return ""
	}
	tenure := s.Lease // include its preceding leases, which it got back for lack of a fit successor
	for i := len(s.Past) - 1; i >= 0 && s.Past[i].Incarnation == tenure.Incarnation && s.Past[i].Last+1 == tenure.First; i-- {
		tenure.First = s.Past[i].First
	}
	total := 0
	for _, w := range lossyWindows(s) {
		total += lostSlots(withoutForkLosses(w, slices.Contains(punctual, w.First)), tenure)
	}
	if total <= health.ToleratedLoss {
		return ""
	}
	lost := recentLosses(s)
	shared := faultIsShared(s)
	better := func(id string) bool { return !shared || lost[id] < lost[s.Lease.Holder] }
	if !slices.ContainsFunc(successors, better) {
		return ""
	}
	return fmt.Sprintf("%d of its blocks are missing from the chain", total)
}

// mayStayOnOwnFork reports whether a holder whose node is behind may keep the lease for now. Before instant finality, a
// node whose blocks were dropped stays on its own fork until the main chain is longer. If every successor has lost
// blocks too, moving the lease would not help.
func mayStayOnOwnFork(s *fsm.State, successors []string, head, now chain.Slot) bool {
	if !ours(s, head) || ourSlotWithin(s, now, 2*resumeLeadSlots) {
		return false
	}
	earlier := *s // skip the head's window, which was counted on that fork
	earlier.Round.Windows = slices.DeleteFunc(slices.Clone(s.Round.Windows), func(w fsm.Window) bool {
		return w.First == head.WindowFirst()
	})
	lost := recentLosses(&earlier)
	return !slices.ContainsFunc(successors, func(id string) bool { return lost[id] == 0 })
}

// delivery tracks whether the holder's blocks reach the other members' nodes.
type delivery struct {
	followers []string    // the members whose nodes were following the chain when the window began
	sent      []sentBlock // in the current window, oldest first
	// punctual lists, by first slot, the windows whose last block reached another node before the next producer began.
	punctual []chain.Slot
}

// sentBlock is a block of the holder, with the time by which the others must have it.
type sentBlock struct {
	chain.Block
	due time.Time
}

// observe records the followers before each of our windows, and the holder's new blocks during it.
func (d *delivery) observe(s *fsm.State, peers map[string]health.Peer, head chain.Block, at time.Time) {
	d.recordPunctual(s, peers)
	now := slotAt(at)
	switch last := len(d.sent) - 1; {
	case !ours(s, now) && !ours(s, now+1):
		d.sent = nil
		d.followers = slices.DeleteFunc(s.MemberIDs(), func(id string) bool {
			return id == s.Lease.Holder || !hasHead(s, peers[id]) || peers[id].Report.Head.Slot+maxHeadLag < min(head.Slot, now)
		})
	case !sharesChain(s), last >= 0 && head.Slot < d.sent[last].Slot: // the node has left the fork with those blocks
		d.followers = nil
		d.sent = nil
	case ours(s, head.Slot) && head.Slot >= s.Lease.First && (last < 0 || d.sent[last].Slot < head.Slot):
		early := max(0, timeOf(head.Slot).Sub(at))
		d.sent = append(d.sent, sentBlock{head, at.Add(early + deliveryTimeout)})
	}
}

// recordPunctual marks our window as punctual if another member reported its last block on time.
func (d *delivery) recordPunctual(s *fsm.State, peers map[string]health.Peer) {
	for id, p := range peers {
		head := p.Report.Head.Slot
		inTime := head == head.WindowLast() && p.Report.At < timeOf(head).Add(slotTime/2).UnixMilli()
		if id != s.Lease.Holder && inTime && ours(s, head) && !slices.Contains(d.punctual, head.WindowFirst()) {
			d.punctual = append(d.punctual[max(0, len(d.punctual)-maxLateWindows):], head.WindowFirst())
		}
	}
}

// planUndelivered returns why the holder should release the lease within its window, or "". A single node that is
// missing a block may itself be at fault, so this requires two such nodes, or one plus missing finalizer votes.
func (d *delivery) planUndelivered(s *fsm.State, peers map[string]health.Peer, n NodeView, successors []string) string {
	best := OthersHead(s, peers, s.Lease.Holder)
	i := slices.IndexFunc(d.sent, func(b sentBlock) bool { return b.Slot > best })
	if i < 0 || n.LIB >= d.sent[i].Num {
		return ""
	}
	b := d.sent[i]
	missing := slices.DeleteFunc(slices.Clone(d.followers), func(id string) bool {
		p := peers[id]
		outdated := p.Seen.Before(b.due) || p.Report.At < b.due.UnixMilli() // the report may have been read late
		onRivalFork := p.Report.Head.Num >= b.Num                           // if so, it may have our block too
		return !p.Alive || !p.Report.Fit || outdated || onRivalFork
	})
	const finalityBlocks = 4 // blocks; two are normal under Savanna
	unvoted := n.Savanna && n.Head.Num >= b.Num+finalityBlocks && n.LIB+finalityBlocks >= b.Num
	if len(missing) < 2 && !unvoted {
		return ""
	}
	mayTakeOver := func(id string) bool { return slices.Contains(successors, id) }
	if !slices.ContainsFunc(missing, mayTakeOver) || releasesInWindows(s) >= len(s.Members) {
		return ""
	}
	return fmt.Sprintf("its blocks since #%d have not reached the other nodes", b.Num)
}

// releasesInWindows counts the leases that were released within the lossyWindows.
func releasesInWindows(s *fsm.State) (n int) {
	for _, w := range lossyWindows(s) {
		for _, l := range s.Past {
			if l.Released && l.Last.WindowFirst() == w.First {
				n++
			}
		}
	}
	return n
}

// withoutUndelivered adjusts the reports if the previous holder released the lease: it ignores blocks of the current
// window that only that member has. Otherwise the others would count as behind, and it would get the lease back.
func withoutUndelivered(s *fsm.State, peers map[string]health.Peer) map[string]health.Peer {
	l := s.Lease
	if l.Open() && len(s.Past) > 0 {
		l = s.Past[len(s.Past)-1]
	}
	holder := l.Holder
	p := peers[holder]
	head := p.Report.Head
	if !l.Released || !sharesChain(s) {
		return peers
	}
	if !hasHead(s, p) || head.Slot > l.Last || !ours(s, head.Slot) {
		return peers
	}
	p.Report.Head.Slot = min(head.Slot, max(OthersHead(s, peers, holder), head.Slot.WindowFirst()-1, s.Final.Slot))
	peers = maps.Clone(peers)
	peers[holder] = p
	return peers
}
