package control

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"roundtable/chain"
	"roundtable/fsm"
	"roundtable/internal/logkey"
)

// suspectSlots is how long one of our blocks may be outside all known lease ranges before it raises an alarm: a lagging
// member may see the block before it applies the grant.
const suspectSlots = 8

// doubleSignWatcher reads our producers' blocks from the local node's API. It compares each with the leases, with what
// this gate signed, and with what the other members report as signed [S10]. A mismatch closes the gate permanently.
// Gossip reports are unauthenticated, so they cannot close a gate on their own: the reporting member is asked directly,
// and unless it confirms its report, only an alarm is raised.
type doubleSignWatcher struct {
	*Manager

	mu      sync.Mutex
	epoch   uint64 // epoch at the last check
	pending []seenBlock
	fromLog []seenBlock              // from the node's log, on any fork
	logged  map[chain.Slot]seenBlock // our first logged block in each slot; used only by Reconcile
	recent  []seenBlock              // our newest blocks that passed the checks; used only by Reconcile
	alarmed time.Time                // last alarm based on gossip or the log; used only by Reconcile
}

type seenBlock struct {
	block    chain.Block
	producer string
	problem  string // the mismatch, if one was found
	epoch    uint64 // newest applied epoch when the block arrived
}

// comparedBlocks is how many recent blocks are rechecked, since the others' reports of what they signed arrive later.
const comparedBlocks = 16

func (*doubleSignWatcher) Name() string { return "watch" }

func (c *doubleSignWatcher) observeBlock(b chain.Block, producer string) {
	c.add(seenBlock{block: b, producer: producer})
}

// add queues a block for checking. It never blocks and keeps only the newest 1024.
func (c *doubleSignWatcher) add(b seenBlock) {
	c.mu.Lock()
	defer c.mu.Unlock()
	b.epoch = c.epoch
	if len(c.pending) >= 1024 {
		c.pending = c.pending[1:]
	}
	c.pending = append(c.pending, b)
}

// Reconcile checks the new blocks.
func (c *doubleSignWatcher) Reconcile(ctx context.Context, s *fsm.State) (time.Duration, error) {
	c.mu.Lock()
	pending := c.pending
	heard := c.fromLog
	c.pending = nil
	c.fromLog = nil
	c.epoch = s.Lease.Epoch
	c.mu.Unlock()
	if c.onOtherChain(s) {
		return 0, nil
	}
	c.checkLoggedBlocks(ctx, s, heard)
	if len(pending)+len(c.recent) == 0 {
		return 0, nil
	}
	signed := c.othersSigned(s)
	c.recheckRecent(ctx, signed)
	var later, suspects []seenBlock
	for _, b := range pending {
		if !s.Cluster.Ours(b.producer) {
			continue
		}
		if b.problem == "" {
			b.problem = c.gateMismatchReason(b.block)
		}
		switch {
		case b.problem != "":
			c.alarm(ctx, b, b.problem)
		case c.checkAgainstGossip(ctx, b, signed):
		case signable(s, b.block):
			c.recent = append(c.recent, b)
		case c.slotNow() < b.block.Slot+suspectSlots:
			later = append(later, b)
		default:
			suspects = append(suspects, b)
		}
	}
	if len(suspects) > 0 {
		// A member that was cut off, or that has just started and is replaying its log, sees blocks whose leases it has
		// not applied yet. Since this alarm closes the gate permanently, it needs an up-to-date state.
		try, cancel := context.WithTimeout(ctx, time.Second)
		if err := c.cluster.Barrier(try); err != nil {
			later = append(later, suspects...)
			suspects = nil
		}
		cancel()
		s, _ = c.cluster.View()
	}
	for _, b := range suspects {
		if !signable(s, b.block) && c.provesSecondSigner(s, b) {
			c.alarm(ctx, b, fmt.Sprintf("block %d %s in slot %d: no lease of this cluster covered that slot",
				b.block.Num, b.block.ID, b.block.Slot))
		}
	}
	if len(later) > 0 {
		c.mu.Lock()
		c.pending = append(later, c.pending...)
		c.mu.Unlock()
	}
	return 0, nil
}

// provesSecondSigner reports whether a block outside every lease proves that a second signer is active during the
// current lease. It does if the block falls between two leases, and the later one was granted without knowing of the
// block. A block after the last lease, or from before this process started, proves nothing, because no lease is granted
// while such blocks appear (lease_outside_producer.go).
func (c *doubleSignWatcher) provesSecondSigner(s *fsm.State, b seenBlock) bool {
	return b.block.Slot >= c.started && b.block.Slot <= s.Lease.Last && b.epoch == s.Lease.Epoch &&
		!grantedAfter(s, b.block.Slot)
}

// recheckRecent checks c.recent against the others' latest reports.
func (c *doubleSignWatcher) recheckRecent(ctx context.Context, signed []signedBlock) {
	if n := len(c.recent); n > comparedBlocks {
		c.recent = slices.Delete(c.recent, 0, n-comparedBlocks)
	}
	c.recent = slices.DeleteFunc(c.recent, func(b seenBlock) bool {
		if problem := c.gateMismatchReason(b.block); problem != "" {
			c.alarm(ctx, b, problem)
			return true
		}
		return c.checkAgainstGossip(ctx, b, signed)
	})
}

// signable reports whether a lease covered the block's slot, or the slot predates all known leases.
func signable(s *fsm.State, b chain.Block) bool {
	ok, known := s.Signable(b.Slot)
	return ok || !known
}

// fullIDLength is the length of a full block id, which the gate signs under Savanna. A shorter id comes from nodeos'
// stderr, where a peer can forge a line [S5], so it must not close a gate.
const fullIDLength = 64

// signedBlock is a block that another member signed.
type signedBlock struct {
	by string
	chain.Block
}

// othersSigned returns the blocks that the other members report as signed in slots of their own leases. Anyone with the
// gossip key can forge a member's report, so these are only hints.
func (c *doubleSignWatcher) othersSigned(s *fsm.State) []signedBlock {
	var list []signedBlock
	peers := c.cluster.Peers()
	for _, id := range s.MemberIDs() {
		r := peers[id].Report
		for _, b := range []chain.Block{r.Signed, r.Confirmed} {
			if id != c.id && heldBy(s, id, r.Incarnation, b.Slot) {
				list = append(list, signedBlock{id, b})
			}
		}
	}
	return list
}

func heldBy(s *fsm.State, id, incarnation string, slot chain.Slot) bool {
	holds := func(l fsm.Lease) bool {
		return l.Holder == id && l.Incarnation == incarnation && l.First <= slot && slot <= l.Last
	}
	return holds(s.Lease) || slices.ContainsFunc(s.Past, holds)
}

// gateMismatchReason describes how a block differs from the one that this gate signed for its slot; "" if it does not.
// The height comes from the log line that the gate trusts.
func (c *doubleSignWatcher) gateMismatchReason(b chain.Block) string {
	if own := c.gate.View().Signed.Block; differs(own, b) {
		return fmt.Sprintf("block %d %s in slot %d: this gate signed block %d %s for it", b.Num, b.ID, b.Slot, own.Num, own.ID)
	}
	return ""
}

// unverifiedAlarmInterval is the shortest interval between alarms from unauthenticated sources.
const unverifiedAlarmInterval = time.Minute

// checkAgainstGossip looks for another member's claim to have signed a different block for the slot. Such a conflict
// is counted and raises an alarm. The gate closes only if the member confirms its claim over an authenticated stream.
// It reports whether it found one. On error the claim stays unconfirmed, since gossip alone must not stop
// production.
func (c *doubleSignWatcher) checkAgainstGossip(ctx context.Context, b seenBlock, signed []signedBlock) bool {
	i := slices.IndexFunc(signed, func(g signedBlock) bool { return differs(g.Block, b.block) })
	if i < 0 {
		return false
	}
	g := signed[i]
	if c.gate.View().Sealed == "" {
		blocks, err := c.cluster.Signed(ctx, g.by, b.block.Slot)
		if err != nil {
			c.log.Debug("cannot ask a member what it signed", logkey.Peer, g.by, logkey.Err, err)
		}
		if j := slices.IndexFunc(blocks, func(own chain.Block) bool { return differs(own, b.block) }); j >= 0 {
			c.alarm(ctx, b, fmt.Sprintf("block %d %s in slot %d: member %s signed block %d %s for it", b.block.Num, b.block.ID, b.block.Slot, g.by, blocks[j].Num, blocks[j].ID))
			return true
		}
	}
	c.doubleSigned.Add(1)
	if now := c.now(); now.Sub(c.alarmed) >= unverifiedAlarmInterval {
		c.alarmed = now
		problem := fmt.Sprintf("block %d %s in slot %d: gossip says that member %s signed block %d %s for it; signing continues",
			b.block.Num, b.block.ID, b.block.Slot, g.by, g.Num, g.ID)
		c.log.Error("a member reports that it signed another block for this slot", "problem", problem, "producer", b.producer)
		c.raise(ctx, b, "told", problem)
	}
	return true
}

// differs reports whether the block on the chain cannot be the one that was signed for its slot.
func differs(signed, b chain.Block) bool {
	return signed.Slot == b.Slot &&
		(signed.Num != b.Num || (len(signed.ID) == fullIDLength && !chain.SameID(signed.ID, b.ID)))
}

// alarm closes the gate permanently, counts the block, and adds an alarm to the history.
func (c *doubleSignWatcher) alarm(ctx context.Context, b seenBlock, problem string) {
	c.doubleSigned.Add(1)
	c.mismatchedBlock.Store(&b)
	c.gate.Seal(problem)
	c.log.Error("a block of ours that this cluster did not sign, or signed differently", "problem", problem, "producer", b.producer)
	c.raise(ctx, b, "doubled", problem)
}

// raise adds an alarm about a block to the history, deduplicated across members.
func (c *doubleSignWatcher) raise(ctx context.Context, b seenBlock, key, problem string) {
	alarm := fsm.RaiseAlarm{Name: "doubled", Subject: b.producer, Text: problem, Details: fsm.Details{Critical: true}}
	if err := Propose(ctx, c.cluster, alarm, fmt.Sprintf("%s-%d-%s", key, b.block.Slot, b.block.ID)); err != nil {
		c.log.Error("the alarm did not reach the history", "err", err)
	}
}
