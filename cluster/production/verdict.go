package production

import (
	"cmp"
	"slices"

	"roundtable/api/wire"
	"roundtable/chain"
)

// PeriodSlots (ten minutes) is how far back scattered misses add up.
const PeriodSlots = 10 * 60 * 1000 / chain.SlotMillis

const (
	// More than burstSlots misses within PeriodSlots are an outage, while half of the latest slots are among them. A
	// failover costs fewer.
	burstSlots = 2 * chain.WindowSlots
	// lateSlots is how long a slot may stay open before that counts, since its block may be on its way. While no
	// node follows the chain, only the count marks a window, a few slots after its end. If the window were overdue before
	// that, the verdict would be unknown for a moment in every window, and no alert would last long enough to be sent.
	lateSlots = chain.WindowSlots
	// maxOpenSlots is how many slots may await their marks although a node follows the chain: the next producers may be
	// absent, or a count may be on its way.
	maxOpenSlots = 3 * chain.WindowSlots
)

var worstFirst = []string{wire.VerdictOut, wire.VerdictUnknown, wire.VerdictProducing, wire.VerdictIdle}

// Answer says whether we produce.
type Answer struct {
	Verdict string   // that of the worst account; one of wire's
	Out     []string // the accounts that are out

	// Since is the first slot of a running outage, and Missed counts its slots. Both go back only as far as the marks.
	Since  chain.Slot
	Missed int

	// The remaining fields are those of the account that is worst in that respect.

	LastSigned chain.Slot // 0: none among the marks
	LastMissed chain.Slot // likewise
	InARow     int        // slots missed since LastSigned
	Unseen     bool       // so many of the latest slots are open that the earlier marks say nothing
}

// Judge returns the verdict on our accounts in the schedule. seen says whether a node follows the chain.
func Judge(marks Marks, scheduled []string, seen bool, now chain.Slot) Answer {
	all := Answer{Verdict: wire.VerdictIdle}
	if len(scheduled) == 0 && !seen { // we may have been voted in since
		all.Verdict = wire.VerdictUnknown
	}
	for i, account := range scheduled {
		a := judgeAccount(marks, account, seen, now)
		if slices.Index(worstFirst, a.Verdict) < slices.Index(worstFirst, all.Verdict) {
			all.Verdict = a.Verdict
		}
		if a.Verdict == wire.VerdictOut {
			all.Out = append(all.Out, account)
			all.Since = min(cmp.Or(all.Since, a.Since), a.Since)
			all.Missed += a.Missed
		}
		if i == 0 || a.LastSigned < all.LastSigned {
			all.LastSigned = a.LastSigned
		}
		all.LastMissed = max(all.LastMissed, a.LastMissed)
		all.InARow = max(all.InARow, a.InARow)
		all.Unseen = all.Unseen || a.Unseen
	}
	return all
}

func judgeAccount(marks Marks, account string, seen bool, now chain.Slot) Answer {
	t := count(marks, account, now)
	a := Answer{Verdict: wire.VerdictOut, LastSigned: t.lastSigned, LastMissed: t.lastMissed, InARow: t.inARow.count}
	a.Unseen = t.open >= maxOpenSlots || (!seen && t.open >= chain.WindowSlots)
	switch {
	case a.Unseen:
		a.Verdict = wire.VerdictUnknown
	case t.inARow.count >= chain.WindowSlots:
		a.Since, a.Missed = t.inARow.first, t.inARow.count
	case t.inPeriod.count > burstSlots && 2*t.latest >= chain.WindowSlots:
		a.Since, a.Missed = t.inPeriod.first, t.inPeriod.count
	case !seen, t.lastSigned == 0:
		a.Verdict = wire.VerdictUnknown
	default:
		a.Verdict = wire.VerdictProducing
	}
	return a
}

// misses is a set of missed slots.
type misses struct {
	first chain.Slot
	count int
}

// addIf adds a slot that precedes the others, if it belongs to the set.
func (m *misses) addIf(belongs bool, slot chain.Slot) {
	if belongs {
		m.first = slot
		m.count++
	}
}

// tally sums up one account's marks.
type tally struct {
	open       int // overdue slots after the last one that is signed or missed
	lastSigned chain.Slot
	lastMissed chain.Slot
	inARow     misses // after lastSigned
	inPeriod   misses // within PeriodSlots
	latest     int    // misses among the last 12 slots that are signed or missed
}

func count(marks Marks, account string, now chain.Slot) (t tally) {
	decided := 0
	for _, w := range slices.Backward(marks) {
		if w.Account != account {
			continue
		}
		for i, mark := range slices.Backward([]byte(w.Slots)) {
			switch slot := w.First + chain.Slot(i); {
			case mark == Signed:
				decided++
				t.lastSigned = max(t.lastSigned, slot)
			case mark == Missed:
				decided++
				t.lastMissed = max(t.lastMissed, slot)
				t.inARow.addIf(t.lastSigned == 0, slot)
				t.inPeriod.addIf(slot+PeriodSlots > now, slot)
				if decided <= chain.WindowSlots {
					t.latest++
				}
			case decided == 0 && slot+lateSlots < now:
				t.open++
			}
		}
	}
	return t
}
