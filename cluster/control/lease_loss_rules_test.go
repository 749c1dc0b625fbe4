package control

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// counted adds a window of ours, with one letter for each slot.
func counted(first chain.Slot, slots string) func(*scene) {
	return func(c *scene) {
		c.s.Round.Windows = append(c.s.Round.Windows, fsm.Window{
			Producer: "bp", First: first, Slots: slots, Missed: strings.Count(slots, "m"), Signed: strings.Count(slots, "s"),
		})
	}
}

func leased(first, last chain.Slot) func(*scene) {
	return func(c *scene) { c.s.Lease.First, c.s.Lease.Last = first, last }
}

func earlier(l fsm.Lease) func(*scene) { return func(c *scene) { c.s.Past = append(c.s.Past, l) } }

const damaged, whole = "ssmmmmmmssss", "ssssssssssss"

func TestWhenLostBlocksMoveTheLease(t *testing.T) {
	rows[bool]{
		"it has lost a window":       {unchanged, true},
		"a whole one has followed":   {all(counted(144, whole), atSlot(165), leased(100, 170)), false},
		"a handoff is under way":     {handoffRuns, false},
		"in its lease just before":   {all(leased(122, 135), earlier(fsm.Lease{Incarnation: incA, First: 100, Last: 121})), true},
		"and the new one is too new": {all(leased(128, 135), earlier(fsm.Lease{Incarnation: incA, First: 100, Last: 127})), false},
		"in another member's lease":  {all(leased(122, 135), earlier(fsm.Lease{Incarnation: incB, First: 100, Last: 121})), false},
		"before a break":             {all(leased(122, 135), earlier(fsm.Lease{Incarnation: incA, First: 100, Last: 109})), false},
	}.check(t, all(amongOthers, atSlot(130), leased(100, 135), counted(108, damaged)), func(c *scene) bool {
		return planStepDown(c.s, []string{"b"}, c.slot, nil) != ""
	})
}

func TestWhenAHolderStaysOnItsOwnFork(t *testing.T) {
	head := func(slot chain.Slot) func(*scene) { return func(c *scene) { c.node.Info.Head = blockOf(slot) } }
	base := all(amongOthers, atSlot(130), counted(72, damaged), earlier(fsm.Lease{Holder: "b", First: 60, Last: 99}))
	rows[bool]{
		"its successor did no better": {head(119), true},
		"its head is not its own":     {head(121), false},
		"our next window is near":     {all(head(119), atSlot(138)), false},
	}.check(t, base, func(c *scene) bool { return mayStayOnOwnFork(c.s, []string{"b"}, c.node.Info.Head.Slot, c.slot) })
}

func TestWhichBlocksAreFollowedToTheOtherNodes(t *testing.T) {
	var heads []chain.Slot
	sees := func(slots ...chain.Slot) func(*scene) { return func(*scene) { heads = slots } }
	rows[string]{
		"between our windows":        {all(atSlot(100), sees(99)), "0 blocks, to [b c]"},
		"not to a node that is down": {all(atSlot(100), sees(99), nodeOf("c", "failed")), "to [b]"},
		"our first block is early":   {all(atSlot(107), sees(108)), "1 blocks, to []"},
		"our last block":             {all(atSlot(119), sees(119)), "1 blocks"},
		"each block once":            {all(atSlot(110), sees(109, 109, 110)), "2 blocks"},
		"not another producer's":     {all(atSlot(108), sees(107)), "0 blocks"},
		"not the last holder's":      {all(atSlot(110), leased(110, 112), sees(109)), "0 blocks"},
		"none if we are the chain":   {all(atSlot(110), sees(109), func(c *scene) { c.s.Round.Schedule = []string{"bp"} }), "0 blocks"},
	}.check(t, amongOthers, func(c *scene) string {
		var d delivery
		for _, head := range heads {
			d.observe(c.s, c.peers, blockOf(head), c.now())
		}
		return fmt.Sprintf("%d blocks, to %v", len(d.sent), d.followers)
	})
}

func TestWhichWindowsEndedPunctually(t *testing.T) {
	has := func(id string, head, at chain.Slot) func(*scene) {
		return reports(id, func(r *health.Report) { r.Head, r.At = blockOf(head), at.UnixMilli() })
	}
	rows[int]{
		"two standbys have the last block": {all(has("b", 119, 119), has("c", 119, 119)), 1},
		"only the holder has it":           {has("a", 119, 119), 0},
		"it came late":                     {has("b", 119, 120), 0},
		"it is not the last one":           {has("b", 118, 118), 0},
		"it is another producer's":         {has("b", 131, 131), 0},
	}.check(t, all(amongOthers, atSlot(100)), func(c *scene) int {
		var d delivery
		d.recordPunctual(c.s, c.peers)
		return len(d.punctual)
	})
}

func TestWhenUndeliveredBlocksEndALease(t *testing.T) {
	var successors []string
	base := all(amongOthers, atSlot(114), headOf("b", 107), headOf("c", 107), func(c *scene) {
		successors, c.node.Info.Head, c.node.Info.LIB = []string{"b", "c"}, blockOf(114), 106
	})
	savanna := func(c *scene) { c.node.Info.Savanna = true }
	gaveUp := func(released bool, last chain.Slot) func(*scene) {
		l := fsm.Lease{Released: released, Last: last}
		return all(counted(72, damaged), earlier(l), earlier(l), earlier(l))
	}
	rows[bool]{
		"two nodes lack them": {unchanged, true},
		"one is dead":         {dead("c"), false},
		"one is not fit":      {nodeOf("c", "running"), false},
		"one was heard too early": {
			func(c *scene) { c.peer("c", func(p *health.Peer) { p.Seen = timeOf(109) }) }, false},
		"one was read late":      {reports("c", func(r *health.Report) { r.At = chain.Slot(109).UnixMilli() }), false},
		"one is on a rival fork": {reports("c", func(r *health.Report) { r.Head.Num = 108 }), false},

		"one lacks them, and so do the finalizers": {all(dead("c"), savanna), true},
		"it is too early for their votes":          {all(dead("c"), savanna, func(c *scene) { c.node.Info.Head = blockOf(110) }), false},
		"finality had stopped before":              {all(dead("c"), savanna, func(c *scene) { c.node.Info.LIB = 90 }), false},

		"neither can take over":          {func(*scene) { successors = nil }, false},
		"every member has given up":      {gaveUp(true, 75), false},
		"in another window":              {gaveUp(true, 40), true},
		"those leases were not released": {gaveUp(false, 75), true},
	}.check(t, base, func(c *scene) bool {
		d := delivery{followers: []string{"b", "c"}, sent: []sentBlock{{blockOf(108), timeOf(108).Add(time.Second)}}}
		return d.planUndelivered(c.s, c.peers, c.node.Info, successors) != ""
	})
}

func TestWhichBlocksOfAFormerHolderDoNotCount(t *testing.T) {
	base := all(amongOthers, atSlot(108), leased(100, 112), leaseReleased, headOf("a", 112))
	rows[chain.Slot]{
		"those that only it has":        {unchanged, 107},
		"whoever held the lease before": {earlier(fsm.Lease{Holder: "b", Released: true, Last: 99}), 107},
		"it has not given way":          {func(c *scene) { c.s.Lease.Released = false }, 112},
		"they are beyond its lease":     {headOf("a", 113), 113},
		"they are another producer's":   {all(leased(100, 125), headOf("a", 122)), 122},
		"its node is down":              {nodeOf("a", "failed"), 112},
		"its blocks are the chain":      {func(c *scene) { c.s.Round.Schedule = []string{"bp"} }, 112},
	}.check(t, base, func(c *scene) chain.Slot { return withoutUndelivered(c.s, c.peers)["a"].Report.Head.Slot })
}

func TestAnUnknownScheduleHasNoOtherProducers(t *testing.T) {
	c := newScene(t)
	if noSchedule(c); sharesChain(c.s) {
		t.Error("got other producers, want none while the schedule is unknown")
	}
}
