package model

import (
	"slices"
	"testing"

	"roundtable/chain"
	"roundtable/cluster/control"
)

// After a recovery, two groups share only the chain. The model tries every pair of slots in which they can decide to
// begin, for every way of being voted out, in, or to another place during some rounds. The side that decides first is as
// slow as the argument allows. The other side must never decide to begin too.

const fenceRounds = 5

// places has our place in the schedule for each round. A place beyond the schedule means that we are voted out.
type places struct {
	producers int
	byRound   [fenceRounds]int
}

func (p places) round() chain.Slot { return chain.Slot(p.producers) * chain.WindowSlots }

func (p places) ours(slot chain.Slot) bool {
	return slot.Owner(p.producers) == p.byRound[min(slot/p.round(), fenceRounds-1)]
}

// seen is the chain at a moment, if the other side signs from a slot on.
func (p places) seen(signsFrom, now chain.Slot) control.TurnChain {
	return control.TurnChain{Round: p.round(), Ours: p.ours, Empty: func(first chain.Slot) bool {
		block := max(first, signsFrom)
		return block > first.WindowLast() || block+control.TurnArrivalSlots > now
	}}
}

func allPlaces() (list []places) {
	for producers := 1; producers <= 3; producers++ {
		for n := 0; ; n++ {
			p, rest := places{producers: producers}, n
			for i := range p.byRound {
				p.byRound[i], rest = rest%(producers+1), rest/(producers+1)
			}
			if rest > 0 {
				break
			}
			list = append(list, p)
		}
	}
	return list
}

type fenceRule func(side control.RecoverySide, c control.TurnChain, from, now chain.Slot) bool

// bothBegin reports whether a rule lets both sides begin.
func (p places) bothBegin(mayBegin fenceRule) bool {
	from, end := p.round()+5, fenceRounds*p.round()
	for _, sides := range [][2]control.RecoverySide{{control.OldGroupSide, control.SurvivorSide}, {control.SurvivorSide, control.OldGroupSide}} {
		for first := range end {
			resumesFreely := sides[0] == control.OldGroupSide && first <= from
			if !resumesFreely && !mayBegin(sides[0], p.seen(end, first), from, first) {
				continue
			}
			for second := first; second < end; second++ {
				if mayBegin(sides[1], p.seen(first+control.TurnStartSlots, second), from, second) {
					return true
				}
			}
		}
	}
	return false
}

func TestOnlyOneSideOfARecoveryBegins(t *testing.T) {
	for _, p := range allPlaces() {
		if p.bothBegin(control.MayBeginTurn) {
			t.Fatalf("both sides begin with %+v", p)
		}
	}
}

func TestTheFenceModelRejectsAWaitForATime(t *testing.T) {
	byTime := func(side control.RecoverySide, c control.TurnChain, from, now chain.Slot) bool {
		for first := chain.Slot(0); first < now; first += chain.WindowSlots {
			if c.Ours(first) && !c.Empty(first) {
				return false
			}
		}
		return side == control.SurvivorSide && now > from+2*c.Round
	}
	if (places{producers: 3}).bothBegin(byTime) {
		t.Error("it fails even for a producer that stays in the schedule")
	}
	if !slices.ContainsFunc(allPlaces(), func(p places) bool { return p.bothBegin(byTime) }) {
		t.Error("it passes for a producer that is voted out")
	}
}

func TestASideThatIsAloneBeginsWithinTwoRounds(t *testing.T) {
	for _, p := range []places{{producers: 1}, {producers: 3}, {producers: 21}} {
		for _, side := range []control.RecoverySide{control.SurvivorSide, control.OldGroupSide} {
			turn := p.round()
			for now := turn; now < 8*p.round(); now++ {
				if control.MayBeginTurn(side, p.seen(1<<30, now), 0, now) {
					turn = now
				} else if now > turn+2*p.round() {
					t.Fatalf("%d producers: side %d has had no turn from slot %d to %d", p.producers, side, turn, now)
				}
			}
		}
	}
}
