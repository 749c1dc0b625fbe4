package standin

import (
	"strings"
	"testing"
	"time"
)

// firstSlot opens a window.
const firstSlot = 12_000

// readyToProduce is a producer whose head is in the slot before the given one, and whose clock is at that head's time.
func readyToProduce(slot uint32) situation {
	return situation{
		productionRules: productionRules{hasProducer: true, offset: 450 * time.Millisecond, maxIrreversibleAge: -1},
		now:             slotStart(slot - 1), head: position{10, slot - 1}, irreversible: position{9, slot - 2},
		producer: "eosio", ours: true, hasKey: true,
	}
}

func TestPlan(t *testing.T) {
	const slot = firstSlot + 3
	due := slotStart(slot).Add(-150 * time.Millisecond)
	for _, c := range []struct {
		name   string
		change func(*situation)
		want   plan
	}{
		{"on time", func(*situation) {}, plan{action: actionProduce, slot: slot, wake: due}},
		{"late", func(s *situation) { s.head.slot -= 5 }, plan{action: actionProduce, slot: slot, wake: due}},
		{"early for a window", func(s *situation) { s.head.slot = firstSlot + 11 },
			plan{action: actionWait, slot: firstSlot + 12, wake: slotStart(firstSlot + 11)}},
		{"another's slot", func(s *situation) { s.ours, s.paused = false, true },
			plan{action: actionFollow, slot: slot, wake: slotStart(slot)}},
		{"no producer", func(s *situation) { s.hasProducer, s.ours, s.head.slot = false, false, 7 },
			plan{action: actionFollow, slot: 8}},
		{"at the limit", func(s *situation) { s.limit, s.paused = 10, true },
			plan{action: actionHold, slot: slot, wake: slotStart(slot)}},
		{"at the end", func(s *situation) { s.limit, s.terminateAt = 10, 10 },
			plan{action: actionTerminate, slot: slot}},
	} {
		s := readyToProduce(slot)
		c.change(&s)
		if got := s.plan(); got != c.want {
			t.Errorf("%s: got %+v, want %+v", c.name, got, c.want)
		}
	}
}

// TestObstaclesInOrder adds the reasons of B13 from the last to the first, so each must hide all before it.
func TestObstaclesInOrder(t *testing.T) {
	s := readyToProduce(firstSlot)
	s.highest = s.head
	if got := s.obstacle(); got != nil {
		t.Fatalf("got %+v on top of our own block, want no obstacle", got)
	}
	for _, c := range []struct {
		add  func()
		want string
	}{
		{func() { s.highest.slot++ }, `"eosio" signed a block at the next block time or later`},
		{func() { s.highest.num++ },
			`"eosio" signed a block at a higher block number (11) than the current fork's head (10)`},
		{func() { s.votes.others = &voterGroup{} }, "no recent votes received from others, block"},
		{func() { s.votes = missingVotes{ours: &voterGroup{}} },
			"no recent votes received from configured producer, block"},
		{func() { s.votes.others = &voterGroup{} }, "no recent votes, block"},
		{func() { s.maxIrreversibleAge = 0 }, "the irreversible block is too old [age:0s, max:0s], block"},
		{func() { s.paused = true }, "production is explicitly paused, block"},
		{func() { s.hasKey = false }, "I don't have any private keys"},
		{func() { s.stale = true }, "stale production not enabled, block"},
	} {
		c.add()
		if got := s.plan(); got.signs() || !strings.HasPrefix(got.obstacle.reason+got.obstacle.details, c.want) {
			t.Errorf("got %+v, want %q", got.obstacle, c.want)
		}
	}
}

func TestWhichUnsignedSlotsAreAnnounced(t *testing.T) {
	for _, c := range []struct {
		name                               string
		headAge                            time.Duration
		ours, paused, leap, prompted, want bool
	}{
		{name: "only time has passed"},
		{name: "new head", prompted: true, want: true},
		{name: "paused", paused: true, want: true},
		{name: "old head", headAge: 6 * time.Minute, prompted: true},
		{name: "old head, our slot", headAge: 6 * time.Minute, ours: true, want: true},
		{name: "Leap", headAge: 4 * time.Second, leap: true, prompted: true, want: true},
		{name: "Leap, old head", headAge: 6 * time.Second, leap: true, ours: true, prompted: true},
	} {
		s := readyToProduce(firstSlot)
		s.now, s.ours, s.paused, s.leap = s.now.Add(c.headAge), c.ours, c.paused, c.leap
		if got := s.announcesUnsigned(c.prompted); got != c.want {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

func TestVotesAreOverdueFromTheFirstUnansweredBlock(t *testing.T) {
	at := func(seconds int) time.Time { return slotStart(firstSlot).Add(time.Duration(seconds) * time.Second) }
	const timeout = 6 * time.Second
	var g voterGroup
	g.voted(at(0))
	for seconds := 1; seconds <= 3; seconds++ {
		g.sawBlock(at(seconds))
	}
	if g.overdue(at(7), timeout) || !g.overdue(at(8), timeout) || g.overdue(at(8), 0) {
		t.Errorf("got %+v, want it overdue from %s on, and never without a timeout", g, at(8))
	}
	if g.voted(at(9)); g.overdue(at(60), timeout) {
		t.Error("got overdue votes after a vote, want none")
	}
}
