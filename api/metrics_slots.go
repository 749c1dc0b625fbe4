package api

import (
	"time"

	"roundtable/chain"
	"roundtable/fsm"
)

var (
	famRecovered = counter("slots_recovered_total",
		"Slots in slots_missed_total whose block turned up when the window was counted again.")
	famUncounted = gauge("slots_uncounted_seconds",
		"How long your slots have not been counted; 0 while counting keeps up. Above 0, the slot counters are incomplete.")
)

// settledAfter is the age at which a window's count is taken as it is, if no final count has come: finality may stand
// still, or a member be too old for final counts. The slowest finality takes less.
const settledAfter = 4 * time.Minute

// slotCounters sums up the windows that began after this manager started. A counter cannot go back, so a signed slot is
// added only when its window is final. A missed slot is added at once, since alerts wait for it.
type slotCounters struct {
	after                          chain.Slot
	added                          map[chain.Slot]addedWindow // for as long as the state or the own count has the window
	due, signed, missed, recovered int
}

// addedWindow is a window's newest count, and what the counters have of it.
type addedWindow struct {
	newest                         fsm.Window
	due, signed, missed, recovered int
}

func (c *slotCounters) collect(v sight, out sample) {
	c.update(v)
	out.put(famDue, float64(c.due))
	out.put(famSigned, float64(c.signed))
	out.put(famMissed, float64(c.missed))
	out.put(famRecovered, float64(c.recovered))
	behind := 0.0
	if first, ok := v.uncountedSince(countGrace); ok {
		behind = seconds(first.UnixMilli(), v.now.UnixMilli())
	}
	out.put(famUncounted, behind)
}

func (c *slotCounters) update(v sight) {
	windows := map[chain.Slot]fsm.Window{}
	for _, list := range [][]fsm.Window{v.own.Windows, v.state.Round.Windows} { // the state's count wins
		for _, w := range list {
			if w.First > c.after {
				windows[w.First] = w
			}
		}
	}
	added := make(map[chain.Slot]addedWindow, len(windows))
	for first, w := range windows {
		a := c.added[first]
		if _, stored := v.state.Round.Counted(first); !stored && !v.state.Round.Lacks(first) && a.newest.Due > 0 {
			w = a.newest // the state had it, and may have corrected it
		}
		final := v.state.Round.IsFinal(first) || v.now.UnixMilli()-first.UnixMilli() > settledAfter.Milliseconds()
		added[first] = c.add(a, w, final)
	}
	for first, a := range c.added {
		if _, kept := added[first]; !kept {
			c.add(a, a.newest, true)
		}
	}
	c.added = added
}

// add raises the counters to a window's count.
func (c *slotCounters) add(a addedWindow, w fsm.Window, final bool) addedWindow {
	raise := func(total, part *int, to int) {
		if to > *part {
			*total, *part = *total+to-*part, to
		}
	}
	a.newest = w
	raise(&c.missed, &a.missed, w.Missed)
	raise(&c.due, &a.due, w.Missed)
	if final {
		raise(&c.due, &a.due, w.Due)
		raise(&c.signed, &a.signed, w.Signed)
		raise(&c.recovered, &a.recovered, a.missed-w.Missed)
	}
	return a
}
