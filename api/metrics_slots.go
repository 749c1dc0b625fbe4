package api

import (
	"time"

	"roundtable/api/status"
	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/fsm"
	"roundtable/internal/metrics"
)

var (
	metricRecovered = coreMetrics.Counter("slots_recovered_total",
		"Slots that were counted in slots_missed_total, but whose block was found when the window was counted again.")
	metricUncounted = coreMetrics.Gauge("slots_uncounted_seconds",
		"How long your slots have gone uncounted; 0 while counting keeps up. Above 0, the slot counters are incomplete.")
	metricVerdict = coreMetrics.Gauge("producing",
		"1 if the chain has your recent blocks; 0 in an outage; absent if unknown, or outside the schedule. "+
			"In a cluster without a producer, 1 if a node serves recent blocks.")
)

func collectVerdict(verdict string, out metrics.Writer) {
	if verdict == wire.VerdictProducing || verdict == wire.VerdictOut {
		out.Flag(metricVerdict, verdict == wire.VerdictProducing)
	}
}

// assumeFinalAfter is the age at which a window's provisional slot count is treated as final, in case finality has
// stalled or a member's version cannot record final counts. It exceeds the slowest normal time to finality.
const assumeFinalAfter = 4 * time.Minute

// slotCounters totals the slots of the windows that began after this manager started. A counter cannot decrease, so a
// signed slot is added only when its window is final. A missed slot is added immediately, since alerts depend on it.
type slotCounters struct {
	after                          chain.Slot
	added                          map[chain.Slot]addedWindow // the recent and the stored windows
	due, signed, missed, recovered int
}

// addedWindow holds a window's latest slot counts, and how much of each has been added to the counters.
type addedWindow struct {
	newest                         fsm.Window
	due, signed, missed, recovered int
}

func (c *slotCounters) collect(v *status.Snapshot, out metrics.Writer) {
	c.update(v)
	out.Value(metricDue, float64(c.due))
	out.Value(metricSigned, float64(c.signed))
	out.Value(metricMissed, float64(c.missed))
	out.Value(metricRecovered, float64(c.recovered))
	behind := 0.0
	if first, ok := v.UncountedSince(); ok {
		behind = status.FormatSeconds(first.UnixMilli(), v.Now.UnixMilli())
	}
	out.Value(metricUncounted, behind)
}

func (c *slotCounters) update(v *status.Snapshot) {
	if c.added == nil {
		c.added = map[chain.Slot]addedWindow{}
	}
	for _, w := range v.Windows() {
		if w.First > c.after {
			c.added[w.First] = c.add(c.added[w.First], w, false)
		}
	}
	for first, a := range c.added {
		age := v.Now.Sub(time.UnixMilli(first.UnixMilli()))
		c.added[first] = c.add(a, a.newest, v.State.Round.IsFinal(first) || age > assumeFinalAfter)
		if _, stored := v.State.Round.Counted(first); !stored && age > time.Hour { // no member reports it any more
			delete(c.added, first)
		}
	}
}

// add adds the part of a window's count that the counters do not include yet.
func (c *slotCounters) add(a addedWindow, w fsm.Window, final bool) addedWindow {
	raise := func(total, part *int, to int) {
		if to > *part {
			*total = *total + to - *part
			*part = to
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
