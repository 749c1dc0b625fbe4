package control

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"roundtable/fsm"
)

// staleStandby is an outage in which only b runs, and its node lacks our final block.
var staleStandby = all(atSlot(130), finalAt(102), dead("a"), dead("c"), headOf("b", 100))

// unrecorded is an outage in which b has our recorded blocks, but not those that a may have signed since.
var unrecorded = all(atSlot(110), startedAt(108, "a", "b", "c"), dead("a"), headOf("b", 100), dead("c"))

// outcome describes a request's refusal, or the lease after it.
func (c *scene) outcome(_ uint64, err error) string {
	if r, ok := errors.AsType[*fsm.Refusal](err); ok {
		return "refused: " + r.Message + "; " + r.Hint
	}
	s := c.group.State
	return fmt.Sprintf("error %v, holder %s, final block %d", err, s.Lease.Holder, s.Final.Num)
}

func TestAnOrdinaryHandoffGivesUpNoBlock(t *testing.T) {
	final := fmt.Sprintf("roundtable handoff b --give-up-block %d", blockOf(102).Num)
	next := fmt.Sprintf("roundtable handoff b --give-up-block %d", blockOf(100).Num+1)
	inMaintenance := func(c *scene) { c.s.Cluster.Maintenance = true }
	rows[string]{
		"the holder is gone":          {staleStandby, final},
		"in maintenance":              {all(staleStandby, inMaintenance), final},
		"on a fork":                   {all(staleStandby, headOf("b", 120), onFork("b")), final},
		"to the last holder":          {all(staleStandby, func(c *scene) { c.s.Lease.Holder = "b" }), final},
		"only the holder's node died": {all(atSlot(103), finalAt(102), nodeOf("a", "failed"), dead("c"), headOf("b", 100)), final},
		"blocks that nobody recorded": {unrecorded, next},
	}.check(t, unchanged, func(c *scene) string {
		_, err := handoffTarget(c.s, c.peers, "b", c.now())
		return c.outcome(0, err)
	})
}

func TestAHolderTransfersNoLeaseToANodeWithoutTheFinalBlock(t *testing.T) {
	c := newScene(t)
	all(atSlot(103), finalAt(102), nodeOf("a", "failed"), dead("c"), headOf("b", 100))(c)
	o := fsm.Operation{
		ID: 9, Kind: fsm.KindHandoff, Outcome: fsm.Running, Steps: []fsm.Step{{Name: fsm.StepStop, Assignee: "a"}},
		Handoff: &fsm.Handoff{From: "a", To: "b", When: "now", Epoch: c.s.Lease.Epoch},
	}
	c.s.Operations = []fsm.Operation{o}
	if err := (&handoffMember{c.Manager}).stop(t.Context(), c.s, c.peers, o); err != nil {
		t.Fatal(err)
	}
	o, _ = c.group.State.Operation(9)
	if c.group.State.Lease.Holder != "a" || !strings.Contains(o.Reason, "behind our last final block") {
		t.Errorf("got the lease %+v and the reason %q, want a handoff that failed", c.group.State.Lease, o.Reason)
	}
}

func TestOnlyTheNamedBlockIsGivenUp(t *testing.T) {
	const granted = "error <nil>, holder b, final block 0"
	final := blockOf(102).Num
	restoring := func(c *scene) {
		step := fsm.Step{Name: fsm.StepReplace, Assignee: "b", Assignments: []fsm.Assignment{{Member: "b", Incarnation: incB}}}
		c.s.Operations = restores(120, "b", false)
		c.s.Operations[0].Outcome = fsm.Running
		c.s.Operations[0].Steps = []fsm.Step{step}
	}
	for name, row := range map[string]struct {
		change func(*scene)
		block  uint32
		want   string
	}{
		"the final block":             {staleStandby, final, granted},
		"during a restore":            {all(staleStandby, restoring), final, granted},
		"blocks that nobody recorded": {unrecorded, blockOf(100).Num + 1, granted},
		"an older block":              {staleStandby, final - 1, fmt.Sprintf("would give up block %d", final)},
		"nothing is at stake":         {all(staleStandby, headOf("b", 129)), final, "lacks none of our blocks"},
		"another node has the block":  {all(atSlot(130), finalAt(102), dead("a"), headOf("b", 101), headOf("c", 102)), final, "refused"},
		"the lease is held":           {finalAt(102), final, heldReason},
		"after a yield":               {all(staleStandby, yieldedFrom(105)), final, fmt.Sprintf("takeover --give-up-block %d", final)},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newScene(t)
			row.change(c)
			if got := c.outcome(c.HandoffGivingUp(t.Context(), "b", row.block, "")); !strings.Contains(got, row.want) {
				t.Errorf("got %q, want %q in it", got, row.want)
			}
		})
	}
}

func TestATakeoverGivesUpOnlyTheBlockThatItNames(t *testing.T) {
	for block, change := range map[uint32]func(*scene){
		blockOf(102).Num:     all(staleStandby, yieldedFrom(105)),
		blockOf(100).Num + 1: unrecorded,
	} {
		c := newScene(t)
		change(c)
		want := fmt.Sprintf("roundtable takeover --give-up-block %d", block)
		if got := c.outcome(c.TakeOver(t.Context(), "")); !strings.Contains(got, want) {
			t.Errorf("without a block: got %q, want a refusal that advises %q", got, want)
		}
		if got := c.outcome(c.TakeOverGivingUp(t.Context(), block, "")); got != "error <nil>, holder b, final block 0" {
			t.Errorf("with block %d: got %q, want b to hold the lease", block, got)
		}
	}
}

func TestARestoredNodeIsToldHowToGiveUpBlocks(t *testing.T) {
	rows[string]{
		"no node has the block":     {staleStandby, "roundtable handoff b --give-up-block"},
		"it is catching up":         {all(atSlot(130), finalAt(102), headOf("b", 100)), ""},
		"the holder still produces": {all(finalAt(102), headOf("b", 50)), ""},
	}.check(t, unchanged, func(c *scene) string { return LostBlocksAdvice(c.s, c.peers, "b", c.slot) })
}
