package control

import (
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

func TestReasonsToRelease(t *testing.T) {
	var in releaseInput
	base := func(c *scene) {
		c.node.Info.Paused = false
		in = releaseInput{
			ours: true, resumed: 100, gate: GateView{Given: 103},
			owner: func(chain.Slot) (string, bool) { return "bp", true },
		}
	}
	lags := func(*scene) { in.logLag = maxLogLag }
	skipped := func(*scene) { in.hasSuccessor, in.gate.Given = true, 100 }
	silent := func(c *scene) { c.slot, in.gate.Given = 110, 100 }
	rows[string]{
		"none":                     {unchanged, ""},
		"production is given away": {yieldedFrom(103), "outside of this cluster"},
		"its blocks are lost":      {func(*scene) { in.hasSuccessor, in.lossReason = true, "lost" }, "lost"},
		"its node has stopped between windows": {
			all(amongOthers, atSlot(90), func(c *scene) { c.node.Info.State = "failed" }), "node not healthy"},

		"its log lags while it builds a block": {lags, ""},
		"right after a block":                  {all(lags, func(*scene) { in.gate.Given = 104 }), "raft log"},
		"between our windows":                  {all(lags, amongOthers), "raft log"},

		"it has skipped a slot": {skipped, "went by unsigned"},
		"whether it is paused is unknown": {
			all(skipped, func(c *scene) { c.node.Info.Paused, c.node.Info.PausedKnown = true, false }), "went by unsigned"},
		"with a refusal without text": {
			all(skipped, func(c *scene) { c.node.Info.Refused.At = c.now() }), "a slot of ours went by unsigned"},

		"it has been silent":        {silent, "9 slots of ours"},
		"for longer than a window":  {all(silent, atSlot(200)), "13 slots of ours"},
		"it has never been resumed": {all(silent, func(*scene) { in.resumed = 0 }), ""},
		"those slots' owner is unknown": {all(silent, func(*scene) {
			in.owner = func(chain.Slot) (string, bool) { return "bp", false }
		}), ""},
		"it does not sign for that account": {
			all(silent, record("a", func(m *fsm.Member) { m.Producers = []string{"other"} })), ""},
		"a successor does": {all(silent, record("a", func(m *fsm.Member) { m.Producers = []string{"other"} }),
			func(*scene) { in.successorHasAllAccounts = true }), "9 slots of ours"},
	}.check(t, base, func(c *scene) string {
		in.state, in.node, in.now, in.at = c.s, c.node.Info, c.slot, c.now()
		_, reason := planRelease(in)
		return reason
	})
}

func TestWhenAHolderIsCutOff(t *testing.T) {
	peerless := func(c *scene) { c.node.Info.Configured = []string{"relay:9876"} }
	base := all(atSlot(103), follows(90, 102, 102))
	rows[string]{
		"it is well":             {unchanged, ""},
		"it has no peers":        {peerless, "no p2p peers"},
		"it is on a fork":        {otherFinalAt(95), "on a fork"},
		"no other member is fit": {all(peerless, dead("b"), dead("c")), ""},
		"its successors lost their blocks too": {all(peerless, amongOthers, atSlot(130), follows(110, 119, 119),
			counted(72, damaged), earlier(fsm.Lease{Holder: "b", First: 60, Last: 99}), dead("c")), ""},
	}.check(t, base, func(c *scene) string {
		controller := &releaseController{Manager: c.Manager, cutOffSince: c.now().Add(-cutOffTimeout)}
		reason := controller.cutOffReason(c.s)
		if r := c.report(c.s); r.Fit && !r.Forked && !controller.cutOffSince.IsZero() {
			return "a healthy holder counts as cut off"
		}
		return reason
	})
}

func TestSlotsCountAsUnsignedOnlyAfterAResume(t *testing.T) {
	rows[chain.Slot]{
		"the node produces":    {unchanged, 103},
		"it is paused":         {func(c *scene) { c.node.Info.Paused = true }, 0},
		"its flag is unknown":  {func(c *scene) { c.node.Info.PausedKnown = false }, 0},
		"it is not the holder": {func(c *scene) { c.s.Lease.Holder = "b" }, 0},
	}.check(t, all(follows(100, 102, 102), func(c *scene) { c.node.Info.Paused = false }), func(c *scene) chain.Slot {
		controller := &releaseController{Manager: c.Manager, epoch: 2, resumed: 50}
		c.reconcile(t, controller)
		return controller.resumed
	})

	c := newScene(t)
	c.setPauseReason(new("no votes"))
	controller := &releaseController{Manager: c.Manager, epoch: 3, resumed: 50, covered: 104}
	if c.reconcile(t, controller); controller.resumed != 0 {
		t.Errorf("while nodeos withholds: got slots counted from %d, want none", controller.resumed)
	}
}

func TestARepeatedReleaseIsLoggedOnceAndReportsItsError(t *testing.T) {
	c := newScene(t)
	c.group.Before = func(fsm.Command) error { return errLost }
	for range 2 {
		if err := c.Release(t.Context(), c.s.Lease, fsm.ReleaseFault, "tired"); err == nil {
			t.Error("got no error for a release without an answer, want one")
		}
	}
	if c.logged("giving the lease up") != 1 {
		t.Errorf("got this log, want one line:\n%s", &c.lines)
	}
}

func TestAnotherEpochsBlockIsNotCountedAsSigned(t *testing.T) {
	s, _ := world()
	other := SignedSlot{Epoch: 2, Block: blockOf(104)}
	if signed, block := lastPossiblySigned(s.Lease, other, 101); signed != 100 || block != (chain.Block{}) {
		t.Errorf("got slot %d and %+v, want slot 100 and no block", signed, block)
	}
}

func TestAHolderWaitsOnlyForTheSlotJustBeforeItsOwn(t *testing.T) {
	rows[bool]{
		"the leases touch": {earlier(fsm.Lease{Last: 99}), true},
		"there is a gap":   {earlier(fsm.Lease{Last: 95}), false},
	}.check(t, unchanged, func(c *scene) bool { return missingLastSlot(c.s, blockOf(90)) })

	for name, c := range map[string]struct {
		change func(*productionInput)
		soon   bool
	}{
		"it waits":             {func(*productionInput) {}, true},
		"it is not the holder": {func(in *productionInput) { in.mine = false }, false},
		"it has the block":     {func(in *productionInput) { in.hasPrevBlock = true }, false},
		"its patience is over": {func(in *productionInput) { in.waitLeft = 0 }, false},
		"its node is unwell":   {func(in *productionInput) { in.node.Healthy = false }, false},
	} {
		in := productionInput{mine: true, waitLeft: time.Second, now: 103, node: NodeView{Healthy: true}}
		c.change(&in)
		if got := newScene(t).production().nextCheckDelay(in); (got < slotTime/2) != c.soon {
			t.Errorf("%s: got the next look after %s, want it soon: %t", name, got, c.soon)
		}
	}
}

func TestAHolderWhoseClockStaysOffReleases(t *testing.T) {
	c := newScene(t)
	for slot := chain.Slot(100); slot < 140 && len(c.group.Log) == 0; slot++ {
		atSlot(slot)(c)
		for _, id := range []string{"b", "c"} {
			reports(id, func(r *health.Report) { r.At += 2000 })(c)
		}
		follows(slot-1, slot, slot-1)(c)
		c.clocks.observe(c.peers, c.id, c.now())
		c.reconcile(t, &releaseController{Manager: c.Manager})
	}
	if c.logged("ms off the median") == 0 {
		t.Errorf("got the entries %+v, want a release for the clock", c.group.Log)
	}
}
