package model

import (
	"fmt"

	"roundtable/chain"
	"roundtable/fsm"
)

// waiter is a request that waits in the gate for an extension [L4]. The zero value is none.
type waiter struct {
	slot      uint8 // of the block whose digest it carries
	epoch     uint8 // of the lease when it came
	announced uint8 // the slot that nodeos has announced last: a later one once it has given the request up
}

// waiterSteps lists the steps of a request that waits at manager m, or begins to. Any other step of anybody may come in
// between; a crash ends the wait.
func (t *table) waiterSteps(w world, m int, out []step) []step {
	me, l := w.members[m], t.knownLease(w, m)
	mine := t.holds(w, m)
	open := mine && l.Epoch > uint64(me.closed)
	add := func(to world, format string, args ...any) {
		out = append(out, step{to, func() string { return who(process(m, me.incarnation)) + " " + fmt.Sprintf(format, args...) }})
	}
	q := me.waiting
	if q.slot == 0 {
		for slot := max(uint8(l.Last), me.highest) + 1; open && me.asking == 0 && int(slot) <= t.bounds.Slots; slot++ {
			to := w
			to.members[m].waiting = waiter{slot, uint8(l.Epoch), slot}
			add(to, "lets a request for slot %d wait", slot)
		}
		return out
	}
	abandoned := q.announced != q.slot
	if !abandoned && int(q.slot) < t.bounds.Slots {
		to := w
		to.members[m].waiting.announced++
		add(to, "has a nodeos that gives up the request for slot %d and announces the next", q.slot)
	}
	w.members[m].waiting = waiter{}
	add(w, "refuses the waiting request for slot %d", q.slot) // its patience may end at any time

	// The decision. The gate knows a request's slot only from the announcement.
	slot := chain.Slot(q.announced)
	covered := slot <= l.Last || !t.rules.Applied && t.extensionPending(w, l, slot)
	permitted := open && slot >= l.First && q.announced > me.highest
	if !t.rules.S12 {
		permitted = mine // as it was before the wait
	}
	signs := covered && permitted && (!abandoned || !t.rules.S6)
	t.decided[decision{signs, covered, abandoned, mine && !open, l.Released, l.Epoch != uint64(q.epoch)}] = true
	if signs {
		w.members[m].asking = q.slot
		if t.rules.S4 {
			w.members[m].highest = max(me.highest, q.announced)
		}
		add(w, "asks the signer for the waiting request for slot %d", q.slot)
	}
	return out
}

// decision is a situation in which a waiting request was decided.
type decision struct{ signed, covered, abandoned, closed, released, newEpoch bool }

// decisions are those that a search with waiting requests must come to.
var decisions = map[string]decision{
	"signed after an extension":      {signed: true, covered: true},
	"signed after a new grant":       {signed: true, covered: true, newEpoch: true},
	"no extension":                   {},
	"the slot was granted elsewhere": {covered: true, newEpoch: true},
	"extended, but closed":           {covered: true, closed: true},
	"released":                       {released: true},
	"extended, but abandoned":        {covered: true, abandoned: true},
}

// extensionPending reports whether an extension of the lease up to the slot has been proposed.
func (t *table) extensionPending(w world, l fsm.Lease, slot chain.Slot) bool {
	for _, id := range w.sent[:w.nsent] {
		if p := t.proposals[id]; p.kind == "extend" && p.epoch == l.Epoch && chain.Slot(p.last) >= slot {
			return true
		}
	}
	return false
}
