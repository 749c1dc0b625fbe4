package drill

import (
	"slices"
	"sort"
	"time"
)

// tally attributes one sandbox's missed slots, lost blocks and double signatures to its events, finds the first block
// after each event, and computes the totals. r.Events must be chronological, and r.Doubles must be set. missed and lost
// are the results of the functions Missed and Lost.
//
// A slot belongs to the last event that started at or before it. An event with no LastSlot lasts until the next event.
func (r *Report) tally(missed []uint64, lost, ledger []Signature) {
	r.Missed.Total = len(missed)
	r.Elsewhere = 0
	r.Lost = len(lost)
	r.Doubled = len(r.Doubles)
	r.MissedSlots = missed
	for _, slot := range missed {
		if e := eventAt(r.Events, slot); e != nil {
			e.Missed++
			e.MissedSlots = append(e.MissedSlots, slot)
		} else {
			r.Elsewhere++
		}
	}
	for _, s := range lost {
		if e := eventAt(r.Events, s.Slot); e != nil {
			e.Lost++
		}
	}
	for _, d := range r.Doubles {
		if e := eventAt(r.Events, d.Slot); e != nil {
			e.Doubled++
		}
	}
	signings := chronological(ledger)
	for i := range r.Events {
		e := &r.Events[i]
		e.PhaseMs = phase(e.At)
		end := time.Time{}
		if i+1 < len(r.Events) {
			end = r.Events[i+1].At
		}
		e.FirstBlockMs = firstBlockAfter(signings, e.At, end, e.LastSlot)
	}
	r.summarize()
}

// eventAt returns the latest event that had started by the slot, or nil if that event had already ended.
func eventAt(events []Event, slot uint64) *Event {
	for i := len(events) - 1; i >= 0; i-- {
		e := &events[i]
		if e.FirstSlot == 0 || e.FirstSlot > slot {
			continue
		}
		if e.LastSlot != 0 && slot > e.LastSlot {
			return nil
		}
		return e
	}
	return nil
}

// phase returns the offset of a time within its slot, in milliseconds.
func phase(t time.Time) int {
	if t.IsZero() {
		return 0
	}
	return int(t.Sub(slotTime(slotAt(t))).Milliseconds())
}

// summarize computes the distributions from the events. It does not change the totals.
func (r *Report) summarize() {
	var missed, first []int
	for _, e := range r.Events {
		missed = append(missed, e.Missed)
		if e.FirstBlockMs > 0 {
			first = append(first, e.FirstBlockMs)
		}
	}
	total := r.Missed.Total
	ms := distributionOf(first)
	r.Missed = distributionOf(missed)
	r.Missed.Total = total
	r.FirstBlockMs = Spread{ms.P50, ms.P99, ms.Max}
	ms = distributionOf(r.ahead)
	r.AheadMs = Spread{ms.P50, ms.P99, ms.Max}
}

// add merges another sandbox's report of the same scenario. Call summarize after the last one.
func (r *Report) add(part Report) {
	if r.Nodeos == "" {
		r.Nodeos = part.Nodeos
	}
	r.SlotsDue += part.SlotsDue
	r.Missed.Total += part.Missed.Total
	r.Elsewhere += part.Elsewhere
	r.Doubled += part.Doubled
	r.Lost += part.Lost
	r.Forks += part.Forks
	r.Unrecovered += part.Unrecovered
	r.Revived += part.Revived
	r.FalseFailovers += part.FalseFailovers
	r.CostlyFailovers += part.CostlyFailovers
	r.stalls.add(part.stalls)
	r.ahead = append(r.ahead, part.ahead...)
	r.Failures = append(r.Failures, part.Failures...)
	r.Doubles = append(r.Doubles, part.Doubles...)
	r.Outside = append(r.Outside, part.Outside...)
	r.Epochs = append(r.Epochs, part.Epochs...)
	r.Events = append(r.Events, part.Events...)
	sort.SliceStable(r.Events, func(i, j int) bool { return r.Events[i].Run < r.Events[j].Run })
}

// addBaseline adds the result of the same runs on a baseline.
func (r *Report) addBaseline(b Report) {
	r.Baselines = append(r.Baselines, Baseline{Name: b.System, Runs: b.Runs, Failures: b.Failures, Missed: b.Missed, Doubled: b.Doubled, Unrecovered: b.Unrecovered, Lost: b.Lost, Events: b.Events})
}

// clean reports whether the drill found nothing worth investigating.
func (r Report) clean() bool { return r.Passed() && r.Elsewhere == 0 && r.FalseFailovers == 0 }

type signing struct {
	at   time.Time
	node string
	slot uint64
}

// chronological sorts signatures by the time that their nodes recorded, omitting those with none.
func chronological(ledger []Signature) []signing {
	list := make([]signing, 0, len(ledger))
	for _, s := range ledger {
		if at, err := time.Parse(time.RFC3339Nano, s.SignedAt); err == nil {
			list = append(list, signing{at, s.Node, s.Slot})
		}
	}
	slices.SortStableFunc(list, func(a, b signing) int { return a.at.Compare(b.at) })
	return list
}

// firstBlockAfter returns the milliseconds from an event to the next holder's first block: the first signature by a
// node other than the one that signed last before the event. A signature at or after "end", or for a slot beyond
// "last", belongs to a later event; either bound may be zero. The result is 0 if there is no such signature, or if the
// event never started.
func firstBlockAfter(signings []signing, at, end time.Time, last uint64) int {
	if at.IsZero() {
		return 0
	}
	i := sort.Search(len(signings), func(i int) bool { return !signings[i].at.Before(at) })
	from := ""
	if i > 0 {
		from = signings[i-1].node
	}
	for _, m := range signings[i:] {
		if !end.IsZero() && !m.at.Before(end) {
			return 0
		}
		if m.node != from && (last == 0 || m.slot <= last) {
			return max(1, int(m.at.Sub(at).Milliseconds()))
		}
	}
	return 0
}
