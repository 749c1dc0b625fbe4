package sim_test

import (
	"slices"
	"time"

	"roundtable/api/wire"
	"roundtable/chain"
)

// dueSlot is a slot of one of our accounts.
type dueSlot struct {
	slot    chain.Slot
	account string
	signed  bool // the chain has its block
}

// stretch is a time in which the ledger calls for one verdict, or with "" for none in particular.
type stretch struct {
	verdict     string
	from, until time.Time
}

// ledger is what the chain says about our accounts. It uses nothing that a member has judged or counted.
type ledger struct {
	due       []dueSlot
	stretches []stretch
	changes   []time.Time // an account began to miss or to sign, or a stretch or a schedule began

	newSchedules      []time.Time
	hasUnseenSchedule bool // one of them began in an empty slot, which a real chain cannot do
}

// streak counts an account's latest slots that were all signed, or all missed.
type streak struct {
	signed bool
	length int
}

func slotTime(slot chain.Slot) time.Time { return time.UnixMilli(slot.UnixMilli()) }

// readLedger reads the chain from a slot up to now. It is final once all nodes agree again.
func (w *world) readLedger(first chain.Slot) (l ledger) {
	signed := map[chain.Slot]bool{}
	for b := w.bestHead(); b != nil && b.Slot >= first; b = b.below {
		signed[b.Slot] = true
	}
	streaks := map[string]streak{} // of the scheduled accounts
	version := uint32(0)
	for slot := first; slot < currentSlot()-2; slot++ { // the newest blocks are on their way
		if next := w.peers.scheduleVersion(slot); next != version {
			if slot > first {
				l.newSchedules = append(l.newSchedules, slotTime(slot))
				l.hasUnseenSchedule = l.hasUnseenSchedule || !signed[slot]
			}
			version = next
			streaks = scheduledStreaks(streaks, w.peers.accounts, w.peers.scheduleAt(slot))
			l.changes = append(l.changes, slotTime(slot))
		}
		if w.peers.isOurs(slot) {
			l.addSlot(dueSlot{slot, w.peers.owner(slot), signed[slot]}, streaks)
		}
		l.extend(verdictOfStreaks(streaks), slot)
	}
	return l
}

// bestHead returns the head of the other producers, or else the highest of any node.
func (w *world) bestHead() *block {
	if w.peers.gaps() {
		return w.peers.named(rivals).top()
	}
	return slices.MaxFunc(w.peers.nodes, func(a, b *node) int { return int(a.top().Num) - int(b.top().Num) }).top()
}

// scheduledStreaks returns the streaks after a change of the schedule. That of an account which leaves it ends.
func scheduledStreaks(before map[string]streak, accounts, schedule []string) map[string]streak {
	after := map[string]streak{}
	for _, account := range accounts {
		if slices.Contains(schedule, account) {
			after[account] = before[account]
		}
	}
	return after
}

func (l *ledger) addSlot(d dueSlot, streaks map[string]streak) {
	l.due = append(l.due, d)
	s := streaks[d.account]
	if s.signed != d.signed || s.length == 0 {
		s = streak{signed: d.signed}
		l.changes = append(l.changes, slotTime(d.slot))
	}
	s.length++
	streaks[d.account] = s
}

// extend adds a slot to the last stretch, or to a new one.
func (l *ledger) extend(verdict string, slot chain.Slot) {
	if len(l.stretches) == 0 || l.last().verdict != verdict {
		l.stretches = append(l.stretches, stretch{verdict: verdict, from: slotTime(slot)})
		l.changes = append(l.changes, slotTime(slot))
	}
	l.last().until = slotTime(slot)
}

func (l *ledger) last() *stretch { return &l.stretches[len(l.stretches)-1] }

// verdictOfStreaks is out from one account's twelfth miss in a row, and producing from all accounts' twelfth block.
func verdictOfStreaks(streaks map[string]streak) string {
	if len(streaks) == 0 {
		return wire.VerdictIdle
	}
	verdict := wire.VerdictProducing
	for _, s := range streaks {
		if s.length < chain.WindowSlots {
			verdict = ""
		} else if !s.signed {
			return wire.VerdictOut
		}
	}
	return verdict
}

// verdictAt returns the verdict that has held for the time that the product may take, or "". A block is signed up to a
// second before its slot, so the last second of a stretch calls for none.
func (l *ledger) verdictAt(at time.Time) string {
	for _, s := range l.stretches {
		if at.Sub(s.from) >= timeToTell && s.until.Sub(at) >= time.Second {
			return s.verdict
		}
	}
	return ""
}

// hasSignedWindowBy reports whether each account had signed a whole window by a time, and the members could see that.
func (l *ledger) hasSignedWindowBy(at time.Time) bool {
	const timeToSee = 15 * time.Second // the next producer must build on it
	return slices.ContainsFunc(l.stretches, func(s stretch) bool {
		return s.verdict == wire.VerdictProducing && at.Sub(s.from) > timeToSee
	})
}

// hasOutageBy reports whether, up to a time, an account has missed 12 slots in a row, or more than 24 in ten minutes.
func (l *ledger) hasOutageBy(at time.Time) bool {
	at = at.Add(time.Second)
	if slices.ContainsFunc(l.stretches, func(s stretch) bool { return s.verdict == wire.VerdictOut && s.from.Before(at) }) {
		return true
	}
	const tolerated = 24
	missed := map[string][]time.Time{}
	for _, d := range l.due {
		if d.signed || slotTime(d.slot).After(at) {
			continue
		}
		missed[d.account] = append(missed[d.account], slotTime(d.slot))
		times := missed[d.account]
		if len(times) > tolerated && slotTime(d.slot).Sub(times[len(times)-1-tolerated]) <= 10*time.Minute {
			return true
		}
	}
	return false
}
