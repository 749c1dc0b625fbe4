package node

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"roundtable/chain"
)

const (
	proofBlocks           = 5                      // consecutive on-time blocks required
	proofMaxSlotsBehind   = 2                      // how far the head may lag the best known head
	proofArrivalTolerance = 750 * time.Millisecond // how late a block may arrive
	// Heads up to this many blocks apart count as consecutive, since blocks may arrive faster than they are polled.
	proofMaxHeightJump  = 6
	proofSilenceTimeout = 13 * chain.SlotMillis * time.Millisecond
	proofHaltedAfter    = 20 * time.Second // head age (over three windows) at which the chain counts as halted
)

// Proof is the health check for a node that was just started. It passes if the node is running and responding, is
// within two slots of the best known head, has the required p2p peers, and received five consecutive blocks at the pace
// of a live chain rather than at catch-up speed. It consumes a Monitor's views, has no clock of its own, and is not
// safe for concurrent use. The zero Proof is ready for use.
//
// A block counts if it arrived at most 750 ms after its timestamp. Because clocks differ, it also counts if the time
// since the first counted block matches their slot difference within 750 ms. Live blocks are sent 37 to 450 ms before
// their timestamps (fact 29), so two may arrive 0.9 s apart. A missed slot has no effect, since it shifts time and slot
// equally. The full blocks of a busy chain, which arrive up to twelve slots early, also count.
//
// Catch-up blocks from a peer arrive as fast as they can be applied. They are late, and each arrives another half
// second ahead of the live pace, so the third one resets the count. A fork switch or a stopped node also resets it.
type Proof struct {
	Blocks int // required blocks; 0 = 5
	Peers  int // required p2p peers; 0 = none

	base, last         chain.Block // the head before the first counted block, and the last head
	since, lastArrival time.Time   // their arrival times
	count              int
	why                string // why the count restarted, "" if it did not
}

// proofStuckAfter is how long a lagging node's head may stall before See reports that no peer sends blocks.
const proofStuckAfter = 20 * time.Second

// See evaluates the node's current view and the best head of the other members (slot 0 if unknown). It returns whether
// the node has recovered and, if not, its progress or what is missing. The same view may be passed repeatedly; that is
// how a halted chain is detected.
func (p *Proof) See(v *View, best chain.Block, now time.Time) (proved bool, progress string) {
	want := cmp.Or(p.Blocks, proofBlocks)
	if !v.Running {
		p.resetCount(chain.Block{}, now, "")
		return false, v.Reason
	}
	near := v.Head.Slot+proofMaxSlotsBehind >= best.Slot
	if v.Head != p.last {
		p.observeHead(v.Head, v.HeadAt, near)
	}
	silent := now.Sub(p.lastArrival)
	chainHalted := best.Slot != 0 && v.Head.Slot == best.Slot && v.Lag(now) >= proofHaltedAfter
	switch {
	case !v.Healthy:
		return false, v.Reason
	case !near && silent > proofStuckAfter:
		return false, fmt.Sprintf("its head #%d is %d slots behind the best, and no peer sends block %d",
			v.Head.Num, best.Slot-v.Head.Slot, v.Head.Num+1)
	case !near:
		return false, fmt.Sprintf("its head #%d is %d slots behind the best", v.Head.Num, best.Slot-v.Head.Slot)
	case p.Peers > 0 && !v.PeersKnown:
		return false, "p2p peers not known yet"
	case v.Peers < p.Peers:
		return false, fmt.Sprintf("%d of %d p2p peers", v.Peers, p.Peers)
	case chainHalted && silent >= proofBlocks*chain.SlotMillis*time.Millisecond: // this restart may be what revives the chain
		return true, fmt.Sprintf("back at #%d, where the chain has halted", v.Head.Num)
	case silent >= proofSilenceTimeout:
		return false, fmt.Sprintf("no block for %s: the chain has stopped at #%d, or this node receives no blocks", silent.Truncate(time.Second), v.Head.Num)
	case p.count == 0 && p.why != "":
		return false, fmt.Sprintf("block 0 of %d: %s", want, p.why)
	case p.count < want:
		return false, fmt.Sprintf("block %d of %d", p.count, want)
	}
	return true, fmt.Sprintf("block %d of %d", want, want)
}

func (p *Proof) observeHead(b chain.Block, at time.Time, near bool) {
	last := p.last
	p.last = b
	p.lastArrival = at
	late := at.Sub(time.UnixMilli(b.Slot.UnixMilli()))
	drift := at.Sub(p.since) - time.Duration(b.Slot-p.base.Slot)*chain.SlotMillis*time.Millisecond
	switch {
	case last.Slot == 0: // the initial head is not a newly received block
		p.resetCount(b, at, "")
	case !near:
		p.resetCount(b, at, "it is catching up")
	case b.Num <= last.Num || b.Slot <= last.Slot:
		p.resetCount(b, at, "a fork switch")
	case b.Num > last.Num+proofMaxHeightJump, late > proofArrivalTolerance && drift < -proofArrivalTolerance:
		p.resetCount(b, at, "blocks are arriving in a burst, so it is catching up")
	case late > proofArrivalTolerance && drift > proofArrivalTolerance:
		p.resetCount(b, at, "the last block arrived late")
	default:
		p.count++
	}
}

// resetCount resets the count, with b as the base.
func (p *Proof) resetCount(b chain.Block, at time.Time, why string) {
	p.base = b
	p.last = b
	p.since = at
	p.lastArrival = at
	p.count = 0
	p.why = why
}

// ProveConfig configures Prove.
type ProveConfig struct {
	Monitor interface { // a *Monitor
		View() (*View, <-chan struct{})
	}
	Best     func() chain.Block // the best head of the other members; nil = none is known
	Proof    Proof              // the requirements
	Progress func(text string)  // receives each new progress message from See; may be nil
	Now      func() time.Time   // the Monitor's clock; required

	// Counted is like Progress, but also receives the number of blocks that have arrived on time and the number
	// required.
	Counted func(blocks, required int, text string)
}

// Prove waits until the node passes the health check. If ctx ends first, the error wraps ctx.Err() and says what was
// missing. The caller must ensure that the responding process is the right one, which is guaranteed once
// Supervisor.Start or Restart succeeds.
func Prove(ctx context.Context, cfg ProveConfig) error {
	ticker := time.NewTicker(time.Second) // Now and Best can change without a new view
	defer ticker.Stop()
	for last := ""; ; {
		v, changed := cfg.Monitor.View()
		var best chain.Block
		if cfg.Best != nil {
			best = cfg.Best()
		}
		proved, text := cfg.Proof.See(v, best, cfg.Now())
		if text != last && cfg.Progress != nil {
			cfg.Progress(text)
		}
		if required := cmp.Or(cfg.Proof.Blocks, proofBlocks); text != last && cfg.Counted != nil {
			cfg.Counted(min(cfg.Proof.count, required), required, text)
		}
		last = text
		if proved {
			return nil
		}
		select {
		case <-changed:
		case <-ticker.C:
		case <-ctx.Done():
			return fmt.Errorf("node: the node has not recovered: %s: %w", text, ctx.Err())
		}
	}
}
