package control

import (
	"slices"

	"roundtable/chain"
)

// `roundtable recover` can leave two raft groups that share only the chain. This file decides when each of them may
// start signing. docs/design/cluster.md has the reasoning, and fsm/model model-checks it.

// RecoverySide is one of those groups: the recovered member's (SurvivorSide) or the original one.
type RecoverySide int

// A side's value is the parity of its rounds (see MayBeginTurn): even for SurvivorSide, odd for OldGroupSide.
const (
	SurvivorSide RecoverySide = iota
	OldGroupSide
)

const (
	// TurnArrivalSlots is how long a block may take to reach the other side.
	TurnArrivalSlots = 2
	// TurnStartSlots is how long a side may take from its decision to its first block.
	TurnStartSlots = 6
)

// TurnChain is the chain as one side's node sees it.
type TurnChain struct {
	Round chain.Slot // the length of a round
	// Ours reports whether a slot is ours under the schedule then in force.
	Ours func(chain.Slot) bool
	// Empty reports whether the window starting at first is known to have no block.
	Empty func(first chain.Slot) bool
}

// MayBeginTurn reports whether a side may grant its first lease now. The side must have seen our latest window stay empty,
// and that window must fall in one of that side's rounds. The side then produces in the next window, so the other side
// never gets a turn.
//
// Windows that begin before the slot "from" all belong to the old group.
func MayBeginTurn(side RecoverySide, c TurnChain, from, now chain.Slot) bool {
	first, found := latestWindow(c, now+TurnStartSlots)
	switch {
	case !found:
		return false
	case first < from:
		return side == OldGroupSide
	}
	return RecoverySide(first/c.Round%2) == side && first.WindowLast()+TurnArrivalSlots < now && c.Empty(first)
}

// latestWindow returns the first slot of our last window that ends before the given slot, looking back at most one
// round.
func latestWindow(c TurnChain, before chain.Slot) (first chain.Slot, found bool) {
	for back := chain.Slot(chain.WindowSlots); back <= min(c.Round, before); back += chain.WindowSlots {
		if first := before.WindowFirst() - back; c.Ours(first) {
			return first, true
		}
	}
	return 0, false
}

// HasNoTurns reports whether a schedule is known to have no window of ours. Neither side then gets a turn, and none
// may: the other one could hold a lease, and no block would show it.
func HasNoTurns(schedule []string, ours func(string) bool) bool {
	return len(schedule) > 0 && !slices.ContainsFunc(schedule, ours)
}
