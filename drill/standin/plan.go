package standin

import (
	"fmt"
	"time"

	"roundtable/chain"
)

// This file decides what production does next. It reads no clock and changes nothing.
// "B7" and the like refer to docs/design/standin.md.

// syncingAge is the age beyond which a block counts as historical, and is normally not logged (B17, B29).
const syncingAge = 5 * time.Minute

type position struct{ num, slot uint32 }

func (n *node) position() position { return position{n.num, n.block.Slot} }

// productionRules are the options that a decision depends on.
type productionRules struct {
	hasProducer        bool
	leap               bool
	offset             time.Duration // produce-block-offset-ms
	maxIrreversibleAge time.Duration // negative: no limit
	terminateAt        uint32        // 0: never
}

// situation is everything that a decision depends on.
type situation struct {
	productionRules
	now          time.Time
	head         position
	irreversible position
	limit        uint32 // set by pause_at_block; 0: none
	stale        bool   // not yet synced, and stale production is off (B14)
	paused       bool
	votes        missingVotes

	// These describe the producer of the slot that slot() returns.
	producer  string
	ours      bool
	authority authority
	hasKey    bool
	highest   position // the producer's highest block that this node produced or applied (B16)
}

type plannedAction int

const (
	actionFollow    plannedAction = iota // the node will not sign the slot
	actionProduce                        // the node starts a block
	actionWait                           // the node will sign the slot, but may not start yet (B3)
	actionHold                           // the node has reached pause_at_block (B22)
	actionTerminate                      // the node has reached terminate-at-block (B23)
)

// plan is a decision about the next slot.
type plan struct {
	action   plannedAction
	slot     uint32
	obstacle *obstacle // why our slot is not signed
	wake     time.Time // when production next runs; zero to wait for a block or a request
}

func (p plan) signs() bool { return p.action == actionProduce || p.action == actionWait }

// obstacle is one of the reasons not to sign that B13 lists.
type obstacle struct {
	level   level
	reason  string
	details string // the part of the message that Leap omits (B30)
}

// slot returns the slot that a block started now would have (B1).
func (s situation) slot() uint32 {
	if !s.hasProducer {
		return s.head.slot + 1
	}
	return max(s.head.slot+1, nextSlot(s.now))
}

// dueTime returns when a slot's block is due to be signed (B2).
func (r productionRules) dueTime(slot uint32) time.Time {
	return slotStart(slot).Add(-r.offset * time.Duration(slot%chain.WindowSlots+1) / chain.WindowSlots)
}

func (s situation) plan() plan {
	p := plan{slot: s.slot()}
	switch {
	case s.terminateAt != 0 && s.head.num >= s.terminateAt:
		p.action = actionTerminate
	case s.limit != 0 && s.head.num >= s.limit:
		p.action, p.wake = actionHold, s.nextWake()
	case !s.ours:
		p.action, p.wake = actionFollow, s.nextWake()
	default:
		p.obstacle = s.obstacle()
		windowOpens := slotStart(p.slot - 1)
		switch {
		case p.obstacle != nil:
			p.action, p.wake = actionFollow, s.now.Add(slotDuration)
		case p.slot%chain.WindowSlots == 0 && s.now.Before(windowOpens):
			p.action = actionWait
			p.wake = windowOpens
		default:
			p.action, p.wake = actionProduce, s.dueTime(p.slot)
		}
	}
	return p
}

// nextWake returns when a node with nothing to sign should plan again. A producer replans at every slot, because the
// schedule and the pause_at_block limit can change at any time. That also makes it start its window on time (B5).
func (s situation) nextWake() time.Time {
	if !s.hasProducer {
		return time.Time{}
	}
	return slotStart(nextSlot(s.now))
}

// obstacle returns the first reason not to sign our slot, or nil (B13).
func (s situation) obstacle() *obstacle {
	slot := s.slot()
	block := ", block " + slotTime(slot)
	age := s.now.Sub(slotStart(s.irreversible.slot))
	switch {
	case s.stale:
		return &obstacle{levelError, "stale production not enabled", block}
	case !s.hasKey:
		reason := "I don't have any private keys relevant to authority: " + s.authority.json()
		return &obstacle{levelError, reason, block}
	case s.paused:
		return &obstacle{levelWarn, "production is explicitly paused", block}
	case s.maxIrreversibleAge >= 0 && age >= s.maxIrreversibleAge:
		return &obstacle{levelError, fmt.Sprintf("the irreversible block is too old [age:%ds, max:%ds]",
			age/time.Second, s.maxIrreversibleAge/time.Second), block}
	case s.votes.any():
		reason, times := s.votes.describe()
		return &obstacle{levelError, reason, block + times}
	case s.highest.num > s.head.num:
		return &obstacle{level: levelError, reason: fmt.Sprintf(
			"%q signed a block at a higher block number (%d) than the current fork's head (%d)",
			s.producer, s.highest.num, s.head.num)}
	case s.highest.slot >= slot:
		return &obstacle{level: levelError, reason: fmt.Sprintf(
			"%q signed a block at the next block time or later (%s) than the pending block time (%s)",
			s.producer, slotTime(s.highest.slot), slotTime(slot))}
	}
	return nil
}

// announcesUnsigned reports whether to log "Starting block" for a slot that the node will not sign (B17, B26). prompted
// means that something besides time has changed: the node has started, was resumed, or has a new head.
func (s situation) announcesUnsigned(prompted bool) bool {
	age := s.now.Sub(slotStart(s.head.slot))
	switch {
	case s.leap && age > leapSyncingAge:
		return false
	case s.ours:
		return true
	default:
		return age <= syncingAge && (prompted || s.paused || s.stale)
	}
}
