package control

import (
	"testing"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

func grantOrReason(c *scene) string {
	d := planLease(c.input())
	if d.grant != nil {
		return "grant to " + d.grant.Holder
	}
	return d.reason
}

// The chain stood at block 100 for ten minutes. Then the gate signed a block that the node does not have.
func TestAStandstillDoesNotCountAsLostBlocks(t *testing.T) {
	signed := func(num uint32) func(*scene) {
		return func(c *scene) { c.s.LastBlock = chain.Block{Slot: 1300, Num: num} }
	}
	window := func(first chain.Slot) func(*scene) {
		return func(c *scene) { c.s.Round.Windows = []fsm.Window{{First: first, Due: 12, Signed: 1}} }
	}
	// All slots are ours. The head's window was counted, and so were n windows from the slot 1296 on.
	counted := func(n, blocks int) func(*scene) {
		return func(c *scene) {
			c.s.Cluster.Producers, c.s.Round.Schedule = []string{"ours"}, []string{"ours"}
			c.s.LastBlock, c.s.Round.Windows = chain.Block{}, []fsm.Window{{First: 96, Due: 12, Signed: 5, Missed: 7}}
			for i := range n {
				c.s.Round.Windows = append(c.s.Round.Windows,
					fsm.Window{First: chain.Slot(1296 + 12*i), Due: 12, Signed: blocks, Missed: 12 - blocks})
			}
		}
	}
	crashed := func(c *scene) {
		c.s.LastBlock, c.s.Lease.Released, c.s.Lease.Last = chain.Block{Slot: 50, Num: 50}, false, 1400
	}
	sharedSchedule := func(c *scene) { c.s.Round.Schedule = []string{"ours", "other"} }
	noSchedule := func(c *scene) { c.s.Round.Schedule = nil }
	headUncounted := func(c *scene) { c.s.Round.Windows = c.s.Round.Windows[1:] }
	base := all(onlyMemberA, atSlot(1700), headOf("a", 100), finalAt(98), leaseReleased, func(c *scene) {
		c.s.Lease.Last = 1699
	})
	rows[string]{
		"one block is lost":          {signed(101), "grant to a"},
		"its window was counted":     {all(signed(102), window(1296)), "grant to a"},
		"as many as may be lost":     {signed(100 + maxLostSlots), "grant to a"},
		"one more":                   {signed(101 + maxLostSlots), "behind what we signed"},
		"an unknown number":          {signed(0), "behind what we signed"},
		"we signed long after it":    {all(signed(101), window(1680)), "behind what we signed"},
		"a final block is lost, too": {all(signed(103), finalAt(101)), "behind our last final block"},
		"the head is past that block": {func(c *scene) {
			c.s.LastBlock = chain.Block{Slot: 99, Num: 99}
			window(1296)(c)
		}, "behind what we signed"},

		"the next lease signed nothing":  {counted(1, 1), "grant to a"},
		"the holder crashed":             {all(counted(1, 1), crashed), "grant to a"},
		"the windows hold too many":      {counted(31, 12), "behind what we signed"},
		"others may have produced":       {all(counted(1, 1), sharedSchedule), "behind what we signed"},
		"the schedule is unknown":        {all(counted(1, 1), noSchedule), "behind what we signed"},
		"the windows begin too late":     {all(counted(1, 1), headUncounted), "behind what we signed"},
		"the window holds a final block": {all(counted(1, 1), finalAt(101)), "behind our last final block"},
	}.check(t, base, grantOrReason)
}

// Only b can sign. The node of a has other blocks, whose slots are later.
func TestAForkOfEqualLengthDoesNotStopTheLastUsableNode(t *testing.T) {
	rival := func(num, lib uint32) func(*scene) {
		return reports("a", func(r *health.Report) { r.Head, r.LIB = chain.Block{Slot: 110, Num: num}, lib })
	}
	signerIsAway := reports("a", func(r *health.Report) { r.Fit, r.Reason = false, "its signer cannot sign" })
	base := all(atSlot(200), leaseReleased, finalAt(100), dead("c"), headOf("b", 101),
		reports("b", func(r *health.Report) { r.LIB = 100 }))
	const behind = "b: its head is 9 slots behind"
	rows[string]{
		"equally long":              {all(signerIsAway, rival(101, 100)), "grant to b"},
		"longer":                    {all(signerIsAway, rival(102, 100)), behind},
		"with a newer final block":  {all(signerIsAway, rival(101, 101)), behind},
		"on a member that can sign": {rival(101, 100), "grant to a"},
	}.check(t, base, grantOrReason)
}
