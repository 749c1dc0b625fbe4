package control

import (
	"context"
	"fmt"
	"testing"

	"roundtable/chain"
	"roundtable/fsm"
)

// follows gives the local node the blocks from one slot to another. Those up to ourLast are ours.
func follows(first, ourLast, last chain.Slot) func(*scene) {
	return func(c *scene) {
		for slot := first; slot <= last; slot++ {
			producer := "bp"
			if slot > ourLast {
				producer = "x"
			}
			c.best.add(seenBlock{block: blockOf(slot), producer: producer})
		}
		c.node.Info.Head = blockOf(last)
	}
}

func finalAt(slot chain.Slot) func(*scene) { return func(c *scene) { c.s.Final = blockOf(slot) } }

// otherFinalAt records a final block that the node's chain does not have.
func otherFinalAt(slot chain.Slot) func(*scene) {
	return func(c *scene) { c.s.Final = chain.Block{Slot: slot, Num: uint32(slot), ID: blockOf(slot + 1).ID} }
}

func TestWhoLacksOurFinalBlock(t *testing.T) {
	finalWindow := func(signed int) func(*scene) {
		return func(c *scene) {
			c.s.Round.Windows, c.s.Round.Final = []fsm.Window{{First: 108, Signed: signed}}, []chain.Slot{108}
		}
	}
	rows[bool]{
		"it is before our final window": {finalWindow(12), true},
		"in which we signed nothing":    {finalWindow(0), false},
		"it is on a fork":               {onFork("b"), true},
	}.check(t, unchanged, func(c *scene) bool { return missingFinal(c.s, c.peers["b"].Report) })
	rows[string]{
		"its report trails the holder": {unchanged, ""},
		"the lease is vacant":          {leaseReleased, "behind our last final block"},
	}.check(t, finalAt(102), func(c *scene) string { return behindStateReason(c.s, "b", c.peers["b"].Report, c.slot) })
}

func TestWhichFinalBlockIsRecorded(t *testing.T) {
	lib := func(num uint32) func(*scene) { return func(c *scene) { c.node.Info.LIB = num } }
	rows[uint32]{
		"our newest irreversible one": {lib(93), 93},
		"not another producer's":      {lib(99), 95},
		"only what is on the disk":    {all(lib(99), func(c *scene) { c.node.Info.Unsynced = 6 }), 93},
		"not twice":                   {all(lib(99), finalAt(95)), 0},
		"not from a fork":             {all(lib(99), otherFinalAt(92)), 0},
		"not before the node's head has been seen": {
			all(lib(99), func(c *scene) { c.node.Info.Head.ID = blockOf(7).ID }), 0},
	}.check(t, follows(90, 95, 100), func(c *scene) uint32 { return c.newFinal(c.s).Num })
}

// askedNode counts the requests for blocks, and may fail them.
type askedNode struct {
	*nodeos
	requests *int
	err      error
}

func (n askedNode) Block(ctx context.Context, num uint32) (chain.Block, bool, error) {
	*n.requests++
	b, found, _ := n.nodeos.Block(ctx, num)
	return b, found, n.err
}

func TestTheNodeIsAskedForAnOldFinalBlock(t *testing.T) {
	var failure error
	has := func(c *scene) { c.node.Blocks[50] = blockOf(50) }
	rows[string]{
		"it has that block":          {all(finalAt(50), has), "1 requests, forked false"},
		"it has another one":         {all(otherFinalAt(50), has), "forked true"},
		"it has pruned it":           {finalAt(50), "1 requests, forked false"},
		"it does not answer":         {all(finalAt(50), func(*scene) { failure = errLost }), "2 requests, forked false"},
		"the block is still at hand": {finalAt(95), "0 requests, forked false"},
		"the node is behind it":      {finalAt(102), "0 requests, forked false"},
		"the node is not healthy":    {all(finalAt(50), func(c *scene) { c.node.Info.Healthy = false }), "0 requests"},
		"no block is recorded":       {unchanged, "0 requests, forked false"},
		"an earlier run differed": {all(finalAt(50), has, func(c *scene) {
			c.forkCheck.Store(&forkCheck{final: c.s.Final, differs: true})
		}), "1 requests, forked false"},
		"the node has no head yet": {all(finalAt(50), func(c *scene) {
			c.node.Info.Head, c.node.Info.ForkedAt = chain.Block{}, c.now()
		}), "forked false"},
		"a peer's line about a node that is barely behind": {
			all(finalAt(102), func(c *scene) { c.node.Info.ForkedAt = c.now() }), "forked false"},
	}.check(t, all(follows(90, 95, 100), func(*scene) { failure = nil }), func(c *scene) string {
		requests := 0
		c.Manager.node = askedNode{c.node, &requests, failure}
		for range 2 {
			c.reconcile(t, &forkController{c.Manager})
		}
		return fmt.Sprintf("%d requests, forked %t", requests, c.forked(c.s, c.node.Info))
	})
}
