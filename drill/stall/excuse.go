package stall

import (
	"fmt"
	"slices"
	"time"

	"roundtable/chain"
	"roundtable/internal/textutil"
)

// A machine stall can make a correct cluster fail a check. This file decides which failures can be blamed on one. The
// drills, the demo and the tests of real processes share the rule.
//
// A stall excuses only the missed slots and events that occur during it or shortly afterward (its aftermath). If a run
// passes only because failures were excused, and stalls covered more than half of it, almost any result would have
// passed. The verdict is then NotJudged, which is not a pass. A safety violation, such as a double signature, is never
// excused and must not be passed to this package.

// LogPrefix marks the line on which a test logs an excuse. CI's summary counts these lines.
const LogPrefix = "excused: "

const (
	slotTime = chain.SlotMillis * time.Millisecond

	// A block that is one slot late is useless. After a stall, nodeos first finishes the block in progress, which takes
	// up to one more slot.
	recoverySlots = 2

	// A measured stall includes the probe's normal 250 ms cycle. A holder that is about 200 ms late is replaced, which
	// may cost shortSlots. After a long stall, the holder's reserve may be as long as the fixed lease, and a failover
	// may cost longSlots.
	shortStall = 450 * time.Millisecond
	shortSlots = 2
	longStall  = time.Second
	longSlots  = 7
)

// String describes the stall in one line.
func (s Stall) String() string {
	return fmt.Sprintf("%s stalled for %s at %s", s.Cause, textutil.FormatDuration(s.To.Sub(s.From)),
		s.From.UTC().Format("15:04:05.000"))
}

// aftermath returns the number of slots that can still be missed after the stall ends.
func (s Stall) aftermath() uint64 {
	switch length := s.To.Sub(s.From); {
	case length >= longStall:
		return recoverySlots + longSlots
	case length >= shortStall:
		return recoverySlots + shortSlots
	}
	return recoverySlots
}

// Covers reports whether the stall could have cost the slot.
func (s Stall) Covers(slot uint64) bool {
	return slotAt(s.From) <= slot && slot <= slotAt(s.To)+s.aftermath()
}

// withAftermath returns the stall together with its aftermath.
func (s Stall) withAftermath() Period {
	return Period{s.From, s.To.Add(time.Duration(s.aftermath()) * slotTime)}
}

func slotAt(t time.Time) uint64 { return uint64(chain.SlotAt(t.UnixMilli())) }

// Covered reports whether any of the stalls could have cost the slot.
func Covered(slot uint64, stalls []Stall) bool {
	return slices.ContainsFunc(stalls, func(s Stall) bool { return s.Covers(slot) })
}

// CountCovered returns how many of the slots the stalls cover.
func CountCovered(slots []uint64, stalls []Stall) (n int) {
	for _, slot := range slots {
		if Covered(slot, stalls) {
			n++
		}
	}
	return n
}

// Range returns the slots from first to last.
func Range(first, last uint64) (slots []uint64) {
	for slot := first; slot <= last; slot++ {
		slots = append(slots, slot)
	}
	return slots
}

// Period is a span of wall-clock time. It includes both ends.
type Period struct{ From, To time.Time }

// At returns the period of a single instant.
func At(t time.Time) Period { return Period{t, t} }

func (p Period) overlaps(q Period) bool { return !p.To.Before(q.From) && !q.To.Before(p.From) }

// CoveredTime returns how much of the period falls within a stall or its aftermath.
func CoveredTime(p Period, stalls []Stall) (covered time.Duration) {
	next := p.From // everything earlier has been counted
	for _, s := range slices.SortedFunc(slices.Values(stalls), func(a, b Stall) int { return a.From.Compare(b.From) }) {
		r := s.withAftermath()
		if r.From.Before(next) {
			r.From = next
		}
		if r.To.After(p.To) {
			r.To = p.To
		}
		if r.To.After(r.From) {
			covered += r.To.Sub(r.From)
			next = r.To
		}
	}
	return covered
}
