package control

import (
	"strings"
	"testing"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

func TestWhichForeignBlockCounts(t *testing.T) {
	onChain := func(id string) func(*scene) { return reports("b", func(r *health.Report) { r.Chain = id }) }
	rows[chain.Slot]{
		"a reported one": {unchanged, 108},
		"the newest one": {reports("c", func(r *health.Report) {
			r.Foreign = &health.ForeignBlock{Producer: "bp", Slot: 106, Until: 140}
		}), 108},
		"on our chain":               {onChain("c1c1"), 108},
		"not on another chain":       {onChain("c2c2"), 0},
		"while our chain is unknown": {all(onChain("c2c2"), func(c *scene) { c.s.Cluster.ChainID = "" }), 108},
	}.check(t, all(atSlot(110), signsElsewhere(108)), func(c *scene) chain.Slot {
		f, _ := foreignBlock(c.s, c.peers, c.slot)
		return f.Slot
	})
}

func TestAProofIsReportedForARound(t *testing.T) {
	proof := func(slot chain.Slot) func(*scene) {
		return func(c *scene) { c.mismatchedBlock.Store(&seenBlock{block: blockOf(slot), producer: "bp"}) }
	}
	rows[bool]{
		"no proof":                        {unchanged, false},
		"within the lease":                {proof(101), true},
		"from before the lease":           {proof(99), false},
		"the longest round may still run": {all(proof(101), atSlot(101+defaultRoundSlots)), true},
	}.check(t, unchanged, func(c *scene) bool { return c.foreignReport(c.s, c.node.Info) != nil })
}

func TestANewerForeignBlockReplacesAProof(t *testing.T) {
	c := newScene(t)
	c.mismatchedBlock.Store(&seenBlock{block: blockOf(101), producer: "bp"})
	c.NoteChainBlock(blockOf(106), "bp")
	if got := c.foreignReport(c.s, c.node.Info); got.Slot != 106 {
		t.Errorf("got %+v, want the block of slot 106", got)
	}
}

func TestWhenAMemberCannotRuleOutAnotherProducer(t *testing.T) {
	behind := func(c *scene) { c.node.Info.Behind = 9 }
	peers := func(configured, connected []string) func(*scene) {
		return func(c *scene) {
			c.started, c.node.Info.Configured, c.node.Info.Connected = c.slot, configured, connected
		}
	}
	outside := []string{"relay:9876"}
	rows[string]{
		"it can":                              {unchanged, ""},
		"in an ordinary failover":             {all(behind, atSlot(110)), ""},
		"before the first lease":              {all(behind, noLeaseYet, atSlot(10)), "9 blocks behind"},
		"after a recovery":                    {all(behind, recovered, atSlot(110)), "9 blocks behind"},
		"the account is unknown":              {func(c *scene) { c.s.Cluster.Producers = nil }, "producer account"},
		"no outside peer yet":                 {peers(outside, []string{}), "no p2p peer"},
		"none for long":                       {all(peers(outside, []string{}), func(c *scene) { c.started = 100 }), ""},
		"it is connected":                     {peers(outside, outside), ""},
		"its connections are unknown":         {peers(outside, nil), ""},
		"none is configured":                  {peers(nil, []string{}), ""},
		"slots of unknown owners are missing": {func(c *scene) { c.node.Info.Unseen = 150 }, "last round"},
	}.check(t, atSlot(200), func(c *scene) string { return c.foreignUnknownReason(c.s, c.node.Info) })
}

func TestAForeignBlockIsJudgedByTheNextLease(t *testing.T) {
	c := newScene(t)
	c.s.Past = []fsm.Lease{{Epoch: 2, First: 52, Last: 99}}
	if grantedAfter(c.s, 50) {
		t.Error("got a whole round between slot 50 and the next lease, want none: that lease began at 52")
	}
}

func TestWhatATakeoverProposes(t *testing.T) {
	rows[string]{
		"nobody was seen":            {unchanged, takenOverPrefix + "."},
		"another node was seen":      {signsElsewhere(106), "whose last block was 106"},
		"the lease is held":          {atSlot(102), "refused"},
		"a yield that has not begun": {all(atSlot(102), yieldedFrom(120)), "lease.reclaim"},
		"while a proof is reported": {all(atSlot(103), yieldedFrom(120), signsElsewhere(100),
			reports("b", func(r *health.Report) { r.Foreign.Proved = true })), "lease.reclaim"},
		"by a clock at its start":    {all(noLeaseYet, atSlot(2), onlyMemberA), "first lease"},
		"a yield, and no fit member": {all(yieldedFrom(105), dead("a"), dead("b"), dead("c")), "refused"},
	}.check(t, atSlot(110), func(c *scene) (proposed string) {
		c.group.Before = func(command fsm.Command) error {
			if proposed = command.Kind(); proposed == (fsm.Grant{}).Kind() {
				grant, _ := command.(fsm.Grant)
				proposed = grant.Reason + "."
			}
			return nil
		}
		if _, err := c.TakeOver(t.Context(), ""); err != nil && proposed == "" {
			return "refused"
		}
		return proposed
	})
}

func TestWhenProductionIsGivenAway(t *testing.T) {
	rows[bool]{
		"a slot of ours is left":        {yieldedFrom(110), false},
		"the schedule is unknown":       {all(yieldedFrom(110), noSchedule), false},
		"and the other's time has come": {all(yieldedFrom(103), noSchedule), true},
	}.check(t, unchanged, func(c *scene) bool { return isYielded(c.s, c.slot) })
	rows[string]{
		"no yield":               {unchanged, ""},
		"before the first lease": {all(yieldedFrom(1), noLeaseYet), "has not begun to produce"},
	}.check(t, unchanged, func(c *scene) string { return ExplainYield(c.s) })

	c := newScene(t)
	if noSchedule(c); planYield(c.s, c.slot) != c.slot+1 {
		t.Errorf("without a schedule: got a yield from slot %d, want the next one", planYield(c.s, c.slot))
	}
	if yieldedFrom(110)(c); !strings.Contains(ExplainYield(c.s), takeOverCommand) {
		t.Errorf("got %q, want the way back", ExplainYield(c.s))
	}
}
