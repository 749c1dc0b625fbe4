package control

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// deafNode fails every order.
type deafNode struct{ *nodeos }

func (deafNode) Pause(context.Context) error  { return errLost }
func (deafNode) Resume(context.Context) error { return errLost }

func TestWhichOrdersTheNodeGets(t *testing.T) {
	var resumedFor uint64 // the epoch of the last resume, in the node's first run
	produces := func(c *scene) { resumedFor, c.node.Info.Paused = 3, false }
	standby := func(c *scene) { c.s.Lease.Holder = "b" }
	atFork := func(c *scene) { c.node.Info.Head = blockOf(102) }
	rows[string]{
		"a new holder":                    {unchanged, "[resume]"},
		"one that produces":               {produces, "[]"},
		"while its permit is renewed":     {all(produces, func(c *scene) { c.gate.Permit(0, 0, 0) }), "[]"},
		"without the last holder's block": {all(produces, func(c *scene) { c.s.After = blockOf(99) }), "[]"},
		"a new run of its node":           {all(produces, func(c *scene) { c.node.Info.Run = 2 }), "[resume]"},
		"a node that is starting":         {func(c *scene) { c.node.Info.State, c.node.Info.PausedKnown = "starting", false }, "[]"},

		"a paused standby":        {standby, "[]"},
		"whose flag is unknown":   {all(standby, func(c *scene) { c.node.Info.PausedKnown = false }), "[pause]"},
		"whose flag may be stale": {all(standby, func(*scene) { resumedFor = 3 }), "[pause]"},

		"before a hard fork": {all(atFork, hardForkAt(103, 0)), "[resume]"},
		"at its block":       {all(atFork, hardForkAt(102, 0)), "[]"},
		"past it":            {all(atFork, hardForkAt(102, 100, "a")), "[resume]"},
		"without a part in it": {all(atFork, hardForkAt(102, 0), func(c *scene) {
			c.s.Operations[0].Steps[0].Assignments = nil
		}), "[resume]"},
	}.check(t, func(c *scene) { resumedFor = 0; c.permit(t) }, func(c *scene) string {
		c.reconcile(t, &productionController{Manager: c.Manager, run: 1, resumed: resumedFor})
		return fmt.Sprint(c.node.Calls)
	})
}

func TestAnOrderThatFailsIsReported(t *testing.T) {
	rows[bool]{
		"a resume": {unchanged, true},
		"a pause":  {func(c *scene) { c.s.Lease.Holder, c.node.Info.Paused = "b", false }, true},
	}.check(t, func(c *scene) { c.permit(t); c.Manager.node = deafNode{c.node} }, func(c *scene) bool {
		return c.ask(c.production()) != nil
	})
}

func TestResumesForALateVoteAreLoggedOnce(t *testing.T) {
	c := newScene(t)
	c.permit(t)
	controller := &productionController{Manager: c.Manager, run: 1, epoch: 3, resumed: 3}
	for range 2 {
		c.node.Info = voting(c.slot, 20, 1)
		c.node.Info.Paused = true
		c.reconcile(t, controller)
	}
	if len(c.node.Calls) != 2 || c.logged("our finalizer is not voting") != 1 {
		t.Errorf("got the orders %v and this log, want two resumes and one line:\n%s", c.node.Calls, &c.lines)
	}
}

func TestWhetherTheNodeHasABlock(t *testing.T) {
	for name, c := range map[string]struct {
		block chain.Block
		err   error
		want  bool
	}{
		"it has it":              {blockOf(99), nil, true},
		"it does not answer":     {blockOf(99), errLost, false},
		"only the height":        {chain.Block{Slot: 99, Num: 99}, nil, true},
		"a height that it lacks": {chain.Block{Slot: 98, Num: 98}, nil, false},
		"an unknown number":      {chain.Block{Slot: 98}, nil, true},
		"an unknown slot":        {chain.Block{Num: 98}, nil, true},
	} {
		s := newScene(t)
		s.node.Blocks[99] = blockOf(99)
		s.Manager.node = askedNode{s.node, new(int), c.err}
		if got := s.production().hasBlock(t.Context(), c.block); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

func TestWhenANodeThatPausedItselfIsResumed(t *testing.T) {
	for name, c := range map[string]struct {
		change       func(*NodeView)
		resume, held bool
	}{
		"nobody votes":              {func(*NodeView) {}, false, true},
		"its flag is unknown":       {func(n *NodeView) { n.PausedKnown = false }, false, false},
		"there are no finalizers":   {func(n *NodeView) { n.Savanna = false }, true, false},
		"ours is the only one":      {func(n *NodeView) { n.Votes.HasOthers = false }, true, false},
		"ours is late, and alone":   {func(n *NodeView) { n.Paused, n.Votes.Others, n.Votes.HasOthers = false, 103, false }, false, false},
		"we have no key to be late": {func(n *NodeView) { n.Paused, n.Votes.Others, n.Votes.Key = false, 103, "" }, false, false},
	} {
		in := voteTimeoutInput{node: voting(103, 50, 50), now: 103, at: testNow, slotIsNear: true}
		in.node.Paused = true
		c.change(&in.node)
		if resume, withheld := planVoteTimeout(in); resume != c.resume || (withheld != "") != c.held {
			t.Errorf("%s: got resume %t and the reason %q, want %t and a reason: %t", name, resume, withheld, c.resume, c.held)
		}
	}
}

func TestWhatAWithholdingNodeIsComparedWith(t *testing.T) {
	sees := reports("b", func(r *health.Report) { r.LIB = 100 })
	rows[string]{
		"a fit member":     {sees, "b"},
		"not an unfit one": {all(sees, dead("b")), ""},
	}.check(t, unchanged, func(c *scene) string { return c.memberWithHigherLIB(c.s) })

	c := newScene(t)
	if c.setPauseReason(new(unexplainedPause)); c.refusal.Load() != nil {
		t.Errorf("got %q as nodeos' reason, want none", *c.refusal.Load())
	}
	if noSchedule(c); !ourSlotWithin(c.s, c.slot, 1) {
		t.Error("without a schedule: got no slot of ours nearby, want that one may be")
	}
}

// watching returns a controller that has seen the present epoch, and has been running since slot 50.
func (c *scene) watching() *doubleSignWatcher {
	c.started = 50
	return &doubleSignWatcher{Manager: c.Manager, epoch: c.s.Lease.Epoch}
}

// unreachable has no leader to confirm that its state is current.
type unreachable struct{ *group }

func (unreachable) Barrier(context.Context) error { return errLost }

func TestWhichBlocksOfOursSealTheGate(t *testing.T) {
	var b seenBlock
	// No lease covers the slots 91 to 99.
	base := all(earlier(fsm.Lease{Epoch: 2, Holder: "b", Incarnation: incB, First: 80, Last: 90}), atSlot(120),
		func(*scene) { b = seenBlock{block: blockOf(95), producer: "bp", epoch: 3} })
	leasedSlot := func(*scene) { b.block = blockOf(101) }
	catchesUp := func(c *scene) {
		c.group.CatchUp = func() { c.group.Set(func(s *fsm.State) { s.Past[0].Last = 99 }) }
	}
	rows[string]{
		"between two leases":            {unchanged, "sealed"},
		"another producer's":            {func(*scene) { b.producer = "x" }, "passed"},
		"within a lease":                {leasedSlot, "kept"},
		"with a known mismatch":         {all(leasedSlot, func(*scene) { b.problem = "another digest" }), "sealed"},
		"not what this gate signed":     {all(leasedSlot, func(c *scene) { c.gate.view.Signed.Block = chain.Block{Slot: 101, Num: 7} }), "sealed"},
		"older than the state's memory": {func(*scene) { b.block = blockOf(60) }, "kept"},
		"its lease may be on its way":   {atSlot(100), "pending"},
		"the state may be behind":       {func(c *scene) { c.SetCluster(unreachable{c.group}) }, "pending"},
		"it was behind":                 {catchesUp, "passed"},
		"after the last lease":          {func(*scene) { b.block = blockOf(106) }, "passed"},
		"seen in an earlier epoch":      {func(*scene) { b.epoch = 2 }, "passed"},
		"from before this process":      {func(*scene) { b.block = blockOf(45) }, "kept"},
	}.check(t, base, func(c *scene) string {
		w := c.watching()
		w.pending = []seenBlock{b}
		switch c.reconcile(t, w); {
		case c.gate.View().Sealed != "":
			return "sealed"
		case len(w.pending) > 0:
			return "pending"
		case len(w.recent) > 0:
			return "kept"
		}
		return "passed"
	})

	c := newScene(t)
	w := c.watching()
	if c.started = 96; w.provesSecondSigner(c.s, seenBlock{block: blockOf(95), epoch: 3}) {
		t.Error("got a second signer from a block before this process, want none")
	}
}

func TestRecentBlocksAreCheckedAgain(t *testing.T) {
	signed := func(id string) func(*scene) {
		return func(c *scene) { c.gate.view.Signed.Block = chain.Block{Slot: 101, Num: 101, ID: id} }
	}
	claims := func(id, incarnation string) func(*scene) {
		return reports(id, func(r *health.Report) { r.Incarnation, r.Signed = incarnation, chain.Block{Slot: 101, Num: 7} })
	}
	rows[bool]{
		"the gate signed another one":       {signed(blockOf(7).ID), true},
		"according to a line of the log":    {signed(blockOf(7).ID[:24]), false},
		"by this member's own report":       {claims("a", incA), false},
		"by a member that claims its lease": {claims("b", incA), false},
	}.check(t, unchanged, func(c *scene) (doubled bool) {
		w := c.watching()
		w.recent = []seenBlock{{block: blockOf(101), producer: "bp"}}
		c.reconcile(t, w)
		return c.DoubleSignCount() > 0
	})
}

func TestTwoBlocksInTheNodesLog(t *testing.T) {
	block := func(id chain.Slot, producer string) seenBlock {
		return seenBlock{block: chain.Block{Slot: 101, ID: blockOf(id).ID}, producer: producer}
	}
	for name, c := range map[string]struct {
		heard []seenBlock
		want  int
	}{
		"two of ours":             {[]seenBlock{block(1, "bp"), block(2, "bp")}, 1},
		"three":                   {[]seenBlock{block(1, "bp"), block(2, "bp"), block(3, "bp")}, 1},
		"the same one twice":      {[]seenBlock{block(1, "bp"), block(1, "bp")}, 0},
		"another producer's":      {[]seenBlock{block(1, "x"), block(2, "x")}, 0},
		"of two accounts of ours": {[]seenBlock{block(1, "bp"), block(2, "bp2")}, 0},
	} {
		s := newScene(t)
		s.s.Cluster.Producers = []string{"bp", "bp2"}
		w := s.watching()
		for _, b := range c.heard {
			s.offset += unverifiedAlarmInterval
			w.checkLoggedBlocks(t.Context(), s.s, []seenBlock{b})
		}
		if got := s.logged("two blocks of ours"); got != c.want {
			t.Errorf("%s: got %d alarms, want %d", name, got, c.want)
		}
	}
}

func TestTheWatchKeepsLittle(t *testing.T) {
	c := newScene(t)
	c.slot, c.s.Lease.Last = 2100, 2100
	w := c.watching()
	var heard []seenBlock
	for slot := chain.Slot(100); slot < 2100; slot++ {
		w.observeBlock(blockOf(slot), "bp")
		heard = append(heard, seenBlock{block: blockOf(slot), producer: "bp"})
	}
	pending := len(w.pending)
	w.checkLoggedBlocks(t.Context(), c.s, heard)
	c.reconcile(t, w)
	if c.reconcile(t, w); pending != 1024 || len(w.recent) != comparedBlocks || len(w.logged) != maxLoggedSlots {
		t.Errorf("got %d pending, %d recent and %d logged blocks, want 1024, %d and %d",
			pending, len(w.recent), len(w.logged), comparedBlocks, maxLoggedSlots)
	}
}

func TestAnAlarmThatIsNotRecordedIsLogged(t *testing.T) {
	c := newScene(t)
	c.group.Before = func(fsm.Command) error { return errLost }
	other := []signedBlock{{"b", chain.Block{Slot: 101, Num: 7}}}
	c.watching().checkAgainstGossip(t.Context(), seenBlock{block: blockOf(101), producer: "bp"}, other)
	for _, want := range []string{"cannot ask a member", "did not reach the history"} {
		if !strings.Contains(c.lines.String(), want) {
			t.Errorf("got this log, want %q in it:\n%s", want, &c.lines)
		}
	}
}

// countingReports counts how often the members' reports are copied.
type countingReports struct {
	*group
	copies *int
}

func (g countingReports) Peers() map[string]health.Peer { *g.copies++; return g.Reports }

func TestAnIdleStandbyAsksForNothing(t *testing.T) {
	c := newScene(t)
	requests := 0
	c.s.Lease.Holder, c.s.After = "b", blockOf(99)
	c.Manager.node = askedNode{c.node, &requests, nil}
	c.SetCluster(countingReports{c.group, &requests})
	c.reconcile(t, c.production())
	if c.reconcile(t, c.watching()); requests != 0 {
		t.Errorf("got %d requests for blocks or reports, want none", requests)
	}
}
