package control

import (
	"fmt"
	"testing"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// allRestarted is a cluster whose members all started after the lease's end, with heads before it.
var allRestarted = all(atSlot(200), startedAt(110, "a", "b", "c"), headOf("a", 100), headOf("b", 100), headOf("c", 100))

func TestWhenTheLastHolderMayHaveMoreBlocks(t *testing.T) {
	rows[bool]{
		"its node has no more":             {unchanged, false},
		"its node has more":                {headOf("a", 102), true},
		"it is dead":                       {dead("a"), true},
		"but we have its last slot":        {all(dead("a"), headOf("b", 104)), false},
		"but other producers have them":    {all(dead("a"), amongOthers), false},
		"its report is of another process": {replacedProcess("a"), true},
		"its node is starting":             {nodeOf("a", "starting"), true},
		"its node is on a fork":            {onFork("a"), true},
		"its node keeps failing":           {nodeOf("a", "backoff"), false},
		"it did before it died":            {all(nodeOf("a", "backoff"), dead("a")), true},
		"it did in another process":        {all(nodeOf("a", "backoff"), replacedProcess("a")), true},
	}.check(t, allRestarted, func(c *scene) bool {
		return unrecordedBlocksReason(c.s, c.peers, c.peers["b"].Report.Head.Slot) != ""
	})
}

func TestWhoseBlocksACandidateWaitsFor(t *testing.T) {
	rows[string]{
		"nobody's":                          {unchanged, ""},
		"a node that is starting":           {nodeOf("c", "starting"), "the node of c"},
		"although its manager ran through":  {all(nodeOf("c", "starting"), startedAt(50, "c")), "the node of c"},
		"not a witness":                     {all(nodeOf("c", "none"), record("c", func(m *fsm.Member) { m.Witness = true })), ""},
		"not a forked node":                 {onFork("c"), ""},
		"not a node that fails":             {all(nodeOf("c", "failed"), headOf("c", 103)), ""},
		"a node that has restarted":         {all(startedAt(50, "c"), replacedProcess("c"), headOf("c", 103)), "blocks of c"},
		"before the very first lease":       {all(noLeaseYet, startedAt(0, "a"), headOf("c", 103)), "blocks of c"},
		"not in a takeover after a release": {all(nodeOf("c", "starting"), takingOver), ""},
		"in a takeover after a power loss": {
			all(nodeOf("c", "starting"), takingOver, func(c *scene) { c.s.Lease.Released = false }), "the node of c"},
		"a dead holder, even in a takeover": {
			all(dead("a"), takingOver, func(c *scene) { c.s.Lease.Released = false }), "start a, or"},
	}.check(t, all(allRestarted, leaseReleased, func(c *scene) { c.slot, c.in.quorumSince = 130, 110 }), func(c *scene) string {
		_, reason := coldStartWait(c.input(), "b")
		return reason
	})
}

func TestWhichReportsShowALeaseThatTheLogLacks(t *testing.T) {
	past := func(epoch uint64, incarnation string) func(*scene) {
		return func(c *scene) { c.s.Past = []fsm.Lease{{Epoch: epoch, Incarnation: incarnation, Released: true}} }
	}
	claims := reports("b", func(r *health.Report) { r.Epoch, r.LeaseEnd = 2, 110 })
	rows[chain.Slot]{
		"a slot within the log":    {reports("b", func(r *health.Report) { r.Signed.Slot = 104 }), 0},
		"a lease beyond it":        {claims, 110},
		"which it has released":    {all(claims, past(2, incB)), 0},
		"it released another one":  {all(claims, past(1, incB)), 110},
		"another process released": {all(claims, past(2, incC)), 110},
	}.check(t, unchanged, func(c *scene) chain.Slot { return unloggedSlot(c.s, c.peers["b"].Report) })
}

func TestWhichUnheardMemberMayStillSign(t *testing.T) {
	rows[string]{
		"all are heard":                           {unchanged, `"" until 0`},
		"one is not":                              {unheard("c"), `"c" until 126`},
		"one is heard, but has not joined":        {replacedProcess("c"), `"" until 0`},
		"there has been no lease":                 {all(unheard("c"), noLeaseYet), `"" until 0`},
		"a start by a clock far ahead":            {all(unheard("c"), startedAt(9000, "b")), `"c" until 126`},
		"only its own manager outlived the lease": {all(unheard("c"), startedAt(50, "c")), `"c" until 126`},
	}.check(t, allRestarted, func(c *scene) string {
		id, until := silentSigner(c.s, c.peers, c.slot)
		return fmt.Sprintf("%q until %d", id, until)
	})
}

func TestWhoMayHaveBeenRecovered(t *testing.T) {
	rows[int]{
		"a member that stays away":           {unchanged, 1},
		"not while another has run on":       {startedAt(50, "b"), 0},
		"not before it could have continued": {func(c *scene) { c.slot = 150 }, 0},
	}.check(t, all(allRestarted, unheard("c"), startedAt(50, "c"), atSlot(300)), func(c *scene) int {
		unlikely, likely := possiblyRecovered(c.s, c.peers, c.slot)
		return len(unlikely) + len(likely)
	})
	c := newScene(t)
	if recovered(c); ExplainRecoveryFence(c.s, c.peers, c.slot) == "" {
		t.Error("got no fence right after a recovery, want one")
	}
}

// countingNode knows how many blocks each window has.
type countingNode struct {
	*nodeos
	blocks int
}

func (n countingNode) Signed(chain.Slot, chain.Slot) (int, bool) { return n.blocks, true }

func TestWhichWindowsTheFenceTakesForEmpty(t *testing.T) {
	counts := func(blocks int) func(*scene) {
		return func(c *scene) { c.Manager.node = countingNode{c.node, blocks} }
	}
	head := func(slot chain.Slot) func(*scene) { return func(c *scene) { c.node.Info.Head = blockOf(slot) } }
	rows[bool]{
		"no block, and a later one":   {all(counts(0), head(120)), true},
		"a block":                     {all(counts(1), head(120)), false},
		"the node cannot tell":        {head(120), false},
		"no later block":              {all(counts(0), head(107)), false},
		"nobody else could build one": {all(counts(0), func(c *scene) { c.node.Info.Schedule = []string{"bp"} }), true},
	}.check(t, func(c *scene) { c.node.Info.Schedule = []string{"bp", "x", "y"} }, func(c *scene) bool {
		return c.fenceView(c.s, c.node.Info).Empty(108)
	})

	c := newScene(t)
	c.node.Info.Schedule = []string{"bp", "x", "y"}
	c.seenBlocks.recordSchedule(c.node.Info)
	if ours := c.fenceView(c.s, c.node.Info).Ours; !ours(108) || ours(120) {
		t.Errorf("got ours %t for slot 108 and %t for 120, want only the first", ours(108), ours(120))
	}
}

// signsElsewhere makes b report a block of ours from beyond the lease.
func signsElsewhere(slot chain.Slot) func(*scene) {
	return reports("b", func(r *health.Report) {
		r.Foreign = &health.ForeignBlock{Producer: "bp", Slot: slot, Num: uint32(slot), Until: slot + 40}
	})
}

func TestWhenARecoveredClusterYields(t *testing.T) {
	rows[bool]{
		"the old group signs":  {all(recovered, signsElsewhere(108)), true},
		"nobody signs":         {recovered, false},
		"there is no recovery": {signsElsewhere(108), false},
		"it has yielded":       {all(recovered, signsElsewhere(108), yieldedFrom(105)), false},
	}.check(t, atSlot(110), func(c *scene) bool { return c.oldGroupResumed(c.input()) })
}

func TestARecoveredClusterWaitsForItsTurn(t *testing.T) {
	rows[bool]{
		"our windows stay empty":   {unchanged, true},
		"the node cannot tell":     {func(c *scene) { c.Manager.node = c.node }, false},
		"the old group has signed": {func(c *scene) { c.NoteChainBlock(blockOf(150), "bp") }, false},
	}.check(t, all(recovered, func(c *scene) {
		c.node.Info.Schedule = []string{"bp"}
		c.seenBlocks.recordSchedule(c.node.Info)
		c.Manager.node = countingNode{c.node, 0}
	}), func(c *scene) (getsTurn bool) {
		for slot := chain.Slot(300); slot < 300+2*chain.WindowSlots; slot++ {
			getsTurn = getsTurn || c.turnWaitReason(c.s, c.node.Info, slot) == ""
		}
		return getsTurn
	})
}

func TestAClockAtItsStartSeesNoLostLease(t *testing.T) {
	if c := newScene(t); lostLeaseReason(c.s, c.peers, 5) != "" {
		t.Errorf("got %q, want no wait", lostLeaseReason(c.s, c.peers, 5))
	}
}

func TestTheWaitAfterARecoveryNamesAWindowOnlyIfThereIsOne(t *testing.T) {
	votedOut := func(c *scene) { c.s.Round.Schedule = []string{"x", "y", "z"} }
	rows[string]{
		"in the schedule":      {amongOthers, "starts automatically once one of our windows"},
		"an unknown schedule":  {noSchedule, "starts automatically once one of our windows"},
		"outside the schedule": {votedOut, "or later: roundtable takeover"},
	}.check(t, recovered, func(c *scene) string { return recoveryWaitReason(c.s, c.slot) })
	rows[string]{
		"in the schedule":      {amongOthers, "waits for up to two of our windows"},
		"outside the schedule": {votedOut, "would miss slots once voted in"},
	}.check(t, recovered, func(c *scene) string {
		return c.turnWaitReason(c.s, NodeView{Schedule: c.s.Round.Schedule}, 300)
	})
}
