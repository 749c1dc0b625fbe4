package control

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
	"roundtable/internal/netutil"
)

// The account may also produce outside this cluster: on the node that the cluster replaces, or on one that was started
// while all members were down. Each member reports the newest block on its chain that our producers signed outside any
// lease. The leader grants no lease until a whole round has passed without such a block, or an operator confirms that
// the other node is stopped (TakeOver). A cluster that has never signed always needs the operator (lease_first.go).

const (
	// defaultRoundSlots is the assumed round length if the schedule is unknown.
	defaultRoundSlots = 21 * chain.WindowSlots
	// maxRoundSlots is the longest possible round: nodeos refuses a schedule of more than 125 producers.
	maxRoundSlots = 125 * chain.WindowSlots
	// idleSlots is how long the lease may be free before a candidate must check the last round for such blocks. Nobody
	// starts an old node during a normal failover.
	idleSlots = 2 * chain.WindowSlots
	// peerConnectSlots is how long a node may take to connect to its peers after the manager starts.
	peerConnectSlots = 40
)

func roundSlots(schedule []string) chain.Slot {
	if len(schedule) == 0 {
		return defaultRoundSlots
	}
	return chain.Slot(len(schedule)) * chain.WindowSlots
}

// foreignReport describes the "foreign" blocks, signed for our producers outside this cluster; nil if there are none.
func (m *Manager) foreignReport(s *fsm.State, n NodeView) *health.ForeignBlock {
	b, since, ok := m.seenBlocks.foreign(s)
	proved := false
	if p := m.mismatchedBlock.Load(); p != nil && p.block.Slot >= s.Lease.First && p.block.Slot > b.block.Slot {
		b = *p
		since = p.block.Slot
		ok = true
		proved = true
	}
	if !ok {
		return nil
	}
	until := b.block.Slot + roundSlots(n.Schedule) + countDelaySlots
	if s.Yielded == nil && neverSigned(s, m.cluster.Peers()) {
		until = b.block.Slot + maxRoundSlots // the leader must learn of an older block too
	}
	if m.slotNow() > until {
		return nil
	}
	return &health.ForeignBlock{Producer: b.producer, Since: since, Slot: b.block.Slot, Num: b.block.Num, Until: until, Proved: proved}
}

// foreignUnknownReason returns why this member cannot tell yet whether the account produces elsewhere; "" if it can, or
// if the lease was held recently.
func (m *Manager) foreignUnknownReason(s *fsm.State, n NodeView) string {
	l := s.Lease
	now := m.slotNow()
	if l.Epoch > 0 && !l.Fenced() && now <= l.Last+idleSlots {
		return ""
	}
	if len(s.Cluster.Producers) == 0 { // no blocks to look for
		return "it does not know the producer account yet"
	}
	if why := m.existingChainReason(s, n); why != "" {
		return why
	}
	if now < m.started+peerConnectSlots && hasNoOutsidePeers(s, n) {
		return "its node has no p2p peer outside of the cluster yet"
	}
	if n.Behind > 0 {
		return fmt.Sprintf("its node is %d blocks behind its p2p peers", n.Behind)
	}
	if from := m.firstOwnSlot(s, max(now-min(now, roundSlots(n.Schedule)), l.Last+1), now); n.Unseen >= from {
		if from >= now { // the round had no slot of ours
			return "its node has not received the chain's last round yet"
		}
		return fmt.Sprintf("its node has not received the chain's last round yet: our window at %s is missing",
			chain.Clock(from.WindowFirst().UnixMilli()))
	}
	return m.turnWaitReason(s, n, now)
}

// firstOwnSlot returns the first slot in from..to that may have been ours, or the end of the range. Only our slots can
// show that the account produces elsewhere, and a node without a block log cannot look up the other slots.
func (m *Manager) firstOwnSlot(s *fsm.State, from, to chain.Slot) chain.Slot {
	for slot := from; slot < to; slot = slot.WindowLast() + 1 {
		if name, known := m.seenBlocks.owner(slot); !known || s.Cluster.Ours(name) {
			return slot
		}
	}
	return max(from, to)
}

// hasNoOutsidePeers reports whether a node is connected to none of its peers outside the cluster. The members' nodes
// connect to each other first, and all of them may be behind.
func hasNoOutsidePeers(s *fsm.State, n NodeView) bool {
	outside := outsidePeers(s, n)
	isConnected := func(peer string) bool { return netutil.ContainsAddress(n.Connected, peer) }
	return n.Connected != nil && len(outside) > 0 && !slices.ContainsFunc(outside, isConnected)
}

// ExplainOutsideProducer returns a message if the account produces outside this cluster: since when, and what to do. It returns ""
// if no member sees such blocks.
func ExplainOutsideProducer(s *fsm.State, peers map[string]health.Peer, now chain.Slot) string {
	f, ok := foreignBlock(s, peers, now)
	if !ok {
		return ""
	}
	stamp := func(slot chain.Slot) string { return time.UnixMilli(slot.UnixMilli()).UTC().Format("15:04:05") }
	text := fmt.Sprintf("another node produces for %s since %s: its newest block is %d at %s UTC; "+
		"stop the other node first, then: roundtable takeover", f.Producer, stamp(f.Since), f.Num, stamp(f.Slot))
	if neverSigned(s, peers) {
		return text
	}
	return fmt.Sprintf("%s (or wait until %s, a whole round without such a block)", text, stamp(f.Until))
}

// SignedElsewhere returns the block that ExplainOutsideProducer describes, if any.
func SignedElsewhere(s *fsm.State, peers map[string]health.Peer, now chain.Slot) (health.ForeignBlock, bool) {
	return foreignBlock(s, peers, now)
}

// foreignBlock returns the newest reported block by our producers that no node of this cluster can have signed. It
// checks reports against s, since a lagging member may not have applied the lease that covers a block.
func foreignBlock(s *fsm.State, peers map[string]health.Peer, now chain.Slot) (newest health.ForeignBlock, ok bool) {
	for _, id := range s.MemberIDs() {
		r := peers[id].Report
		f := r.Foreign
		switch {
		case f == nil || f.Slot <= newest.Slot || now > f.Until || !s.Cluster.Ours(f.Producer):
		// an impossible report must not stop production forever
		case f.Until > f.Slot+maxRoundSlots+countDelaySlots || f.Slot > now+maxHeadLead:
		case !strings.HasPrefix(s.Cluster.ChainID, r.Chain) && s.Cluster.ChainID != "":
		case f.Slot > s.Lease.Last || (f.Proved && f.Slot >= s.Lease.First):
			newest = *f
			ok = true
		}
	}
	return newest, ok
}

// grantedAfter reports whether the first lease after a foreign block was granted on the assumption that its signer had
// stopped: an operator said so, or a whole round had passed. Such a block does not conflict with that lease, however
// late a member sees it.
func grantedAfter(s *fsm.State, slot chain.Slot) bool {
	next := s.Lease
	if i := slices.IndexFunc(s.Past, func(l fsm.Lease) bool { return l.First > slot }); i >= 0 {
		next = s.Past[i]
	}
	confirmed := grantDetails(s, next.Epoch).Cause == fsm.CauseTakeOver
	return next.First > slot+roundSlots(s.Round.Schedule) || confirmed
}

// nextBlockSlots is how long TakeOver waits for the other node's next block. The newest one may arrive late, and
// pausing nodeos does not stop the block in progress.
const nextBlockSlots = 2

// takeOverTimeout bounds that wait.
const takeOverTimeout = 5 * time.Second

// TakeOver grants the lease even though the account recently produced elsewhere, because an operator confirms that the
// other node is stopped. If our window is about to begin or the newest such block is recent, it first waits until our slots
// pass without a block; ctx bounds the wait.
func (m *Manager) TakeOver(ctx context.Context, key string) (uint64, error) {
	return m.TakeOverGivingUp(ctx, 0, key)
}

// TakeOverGivingUp is TakeOver for nodes that lack our blocks, if block is the one at stake. 0 gives up none.
func (m *Manager) TakeOverGivingUp(ctx context.Context, block uint32, key string) (uint64, error) {
	if err := m.checkRestoredRecord(ctx); err != nil {
		return 0, err
	}
	if s, _ := m.cluster.View(); s.Hold != nil && s.Cluster.NoProducer {
		return m.cluster.Propose(ctx, fsm.EndHold{Hold: s.Hold.Index}, key)
	}
	wait, cancel := context.WithTimeout(ctx, takeOverTimeout)
	defer cancel()
	if !m.awaitBlockInProgress(wait) {
		return 0, wait.Err()
	}
	for {
		s, _ := m.cluster.View()
		in := m.leaseInput(s)
		f, seen := foreignBlock(s, in.peers, in.now)
		if !seen || f.Slot+nextBlockSlots < in.now {
			in.takeOver = true
			in.giveUp = giveUp{block: block}
			d := planLease(in)
			if d.until != 0 && d.until != untilOperator && Sleep(wait, reportPollInterval) {
				continue
			}
			if d.grant == nil && (s.Yielded == nil || d.cause != LeaseHeld) {
				return 0, refuseTakeOver(d.reason, takeOverHint(in))
			}
			if seen && d.grant != nil {
				text := fmt.Sprintf("%s from another node, whose last block was %d in slot %d", takenOverPrefix, f.Num, f.Slot)
				d.grant.Reason, d.grant.Details = takeOverReason(text)
			}
			if y := s.Yielded; y != nil {
				return m.cluster.Propose(ctx, fsm.Reclaim{Yield: y.Index, Grant: d.grant}, key)
			}
			index, err := m.cluster.Propose(ctx, *d.grant, key)
			// The leader of a new cluster yields by itself, and may have done so just before this grant.
			if !errors.Is(err, fsm.ErrYielded) || !Sleep(wait, reportPollInterval) {
				return index, err
			}
			if key != "" { // a refused idempotency key stays refused
				key += "+"
			}
			continue
		}
		if !Sleep(wait, m.untilSlot(max(f.Slot+nextBlockSlots, in.now)+1)) {
			return 0, refuseTakeOver(fmt.Sprintf("the other node still produces for %s: its newest block is %d",
				f.Producer, f.Num),
				"stop that node or pause its production, then try again")
		}
	}
}

// awaitBlockInProgress waits for a block that the other node may have begun as it was stopped, if no earlier block could
// warn of it. It returns false if ctx ends first.
func (m *Manager) awaitBlockInProgress(ctx context.Context) bool {
	s, _ := m.cluster.View()
	now := m.slotNow()
	if !vacant(s, now) || !outsideTurnMayBegin(s, now) {
		return true
	}
	return Sleep(ctx, m.untilSlot(now+nextBlockSlots+1))
}

// outsideTurnMayBegin reports whether another node's first slot in a while may lie within nextBlockSlots of now.
func outsideTurnMayBegin(s *fsm.State, now chain.Slot) bool {
	earlier := now - min(now, nextBlockSlots)
	from := earlier
	if s.Yielded != nil {
		from = max(earlier, s.Yielded.From)
	}
	first, isScheduled := from.Next(s.Round.Schedule, s.Cluster.Ours)
	return len(s.Round.Schedule) == 0 || (isScheduled && first > earlier && first <= now+nextBlockSlots)
}

// ErrTakeOver is returned when a takeover is refused.
var ErrTakeOver = &fsm.Refusal{Rule: "lease.takeover", Message: "the takeover was refused", Hint: "see: roundtable status"}

func refuseTakeOver(reason, hint string) error {
	return Refuse(ErrTakeOver, reason, cmp.Or(hint, ErrTakeOver.Hint))
}
