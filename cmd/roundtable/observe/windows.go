package observe

import (
	"slices"
	"strings"
	"time"

	"roundtable/api/status"
	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/cluster/control"
	"roundtable/cluster/production"
	"roundtable/node"
	"roundtable/node/nodeapi"
)

// blocks holds the node's most recent blocks, without gaps.
type blocks struct {
	list []nodeapi.BlockInfo
}

// add appends a block, first dropping any with the same or a higher number. A gap of more than a round, as after
// genesis, means that the chain had stopped, and does not count as missed slots.
func (b *blocks) add(next nodeapi.BlockInfo) {
	byNumber := func(x nodeapi.BlockInfo, num uint32) int { return int(x.Num) - int(num) }
	i, _ := slices.BinarySearchFunc(b.list, next.Num, byNumber)
	b.list = b.list[:i]
	if b.newestNum()+1 != next.Num || next.Block().Slot > b.lastSlot()+lookbackBlocks {
		b.list = nil
	}
	b.list = append(b.list, next)
	if len(b.list) > 3*lookbackBlocks { // keep two rounds: even the slowest finality takes less
		b.list = slices.Delete(b.list, 0, len(b.list)-2*lookbackBlocks)
	}
}

func (b *blocks) newestNum() uint32 {
	if len(b.list) == 0 {
		return 0
	}
	return b.list[len(b.list)-1].Num
}

// lastSlot returns the newest block's slot, or 0 if there is none.
func (b *blocks) lastSlot() chain.Slot {
	if len(b.list) == 0 {
		return 0
	}
	return b.list[len(b.list)-1].Block().Slot
}

// count returns how many blocks a range of slots has. A range is known to be empty only between two blocks.
func (b *blocks) count(first, last chain.Slot) (count int, known bool) {
	for _, x := range b.list {
		if slot := x.Block().Slot; slot >= first && slot <= last {
			count++
		}
	}
	covered := len(b.list) > 0 && b.list[0].Block().Slot <= first && b.lastSlot() >= last
	return count, covered || count > 0
}

// finalSlot returns the slot of the last irreversible block; 0 if that block has not been read.
func (b *blocks) finalSlot(v *node.View) chain.Slot {
	i := slices.IndexFunc(b.list, func(x nodeapi.BlockInfo) bool { return x.Num == v.LIB })
	if i < 0 || (v.LIBID != "" && b.list[i].Block().ID != v.LIBID) {
		return 0
	}
	return b.list[i].Block().Slot
}

// producerOf returns whose window begins at first. known is false if the blocks do not tell.
//
// The schedule may have changed since then, or may not have been read again yet. So a window belongs to the producer of
// its blocks. The schedule decides only about an empty window, and only if the blocks around it fit that schedule.
func (b *blocks) producerOf(first chain.Slot, schedule []string) (name string, known bool) {
	var signers []string
	fitsBefore := true
	fitsAfter := true
	for _, x := range b.list {
		slot := x.Block().Slot
		fits := x.Producer == schedule[slot.Owner(len(schedule))]
		switch {
		case x.Producer == "":
		case slot < first:
			fitsBefore = fits
		case slot <= first.WindowLast():
			signers = append(signers, x.Producer)
		default:
			fitsAfter = fitsAfter && fits
		}
	}
	if len(signers) > 0 {
		return signers[0], len(slices.Compact(signers)) == 1
	}
	return schedule[first.Owner(len(schedule))], fitsBefore && fitsAfter
}

const (
	maxWindows = 12                                             // finished windows that are shown
	maxMarks   = 2 * production.PeriodSlots / chain.WindowSlots // windows that are kept for the verdict
)

// slotTally keeps the marks of our windows since the watch began.
type slotTally struct {
	next    chain.Slot // first slot of the window to read next
	final   chain.Slot // the marks up to this slot will not change
	marks   production.Marks
	dropped wire.Total       // of the windows that marks no longer has
	gaps    []wire.Uncounted // newest first

	// counters are the totals for the metrics, which must not decrease. A missed slot is added immediately, and a
	// signed slot once its window is final.
	counters wire.Total
}

// chainOf describes the node's chain to the package production.
func chainOf(b *blocks, v *node.View, ours []string) production.Chain {
	schedule := v.Schedule.Names()
	return production.Chain{
		Schedule: schedule, Final: b.finalSlot(v), Blocks: b.count,
		Ours:  func(name string) bool { return slices.Contains(ours, name) },
		Owner: func(first chain.Slot) (string, bool) { return b.producerOf(first, schedule) },
	}
}

// count reads the marks up to the newest block.
func (a *slotTally) count(b *blocks, v *node.View, ours []string) {
	c := chainOf(b, v, ours)
	if len(b.list) == 0 || len(c.Schedule) == 0 || len(ours) == 0 || !v.Running {
		return
	}
	oldest := b.list[0].Block().Slot
	if a.next < oldest {
		resumed := (oldest + chain.WindowSlots - 1).WindowFirst()
		own, ok := a.next.Next(c.Schedule, c.Ours)
		if ok && a.next != 0 && own < resumed {
			a.addGap(own, resumed)
		}
		a.next = resumed
	}
	for ; a.next.WindowLast() < b.lastSlot(); a.next += chain.WindowSlots {
		if _, known := c.Owner(a.next); !known {
			a.addGap(a.next, a.next+chain.WindowSlots)
		}
		a.marks = withLatest(a.marks, c, a.next)
	}
	a.marks = withLatest(a.marks, c, a.next)
	a.final = max(a.final, c.Final, oldest)

	surplus := max(len(a.marks)-maxMarks, 0)
	a.dropped = sum(a.dropped, a.finished(a.marks[:surplus]))
	a.marks = a.marks[surplus:]

	windows := a.finished(a.marks)
	a.counters.Missed = max(a.counters.Missed, sum(a.dropped, windows).Missed)
	windows = slices.DeleteFunc(windows, func(w wire.Window) bool { return w.Provisional })
	a.counters.Signed = max(a.counters.Signed, sum(a.dropped, windows).Signed)
	a.counters.Due = a.counters.Signed + a.counters.Missed
}

// withLatest returns a copy of marks, with what the chain says about the rounds up to a slot.
func withLatest(marks production.Marks, c production.Chain, slot chain.Slot) production.Marks {
	if len(c.Schedule) == 0 {
		return marks
	}
	marks = slices.Clone(marks)
	for _, w := range production.Read(c, slot) {
		marks.Put(w)
	}
	return marks
}

// finished returns the windows in which each slot is signed or missed, newest first.
func (a *slotTally) finished(marks production.Marks) []wire.Window {
	list := []wire.Window{}
	for _, m := range slices.Backward(marks) {
		if w := window(m); w.Signed+w.Missed == w.Due && w.Slots == m.Slots {
			w.Provisional = a.final < w.First.WindowLast()
			list = append(list, w)
		}
	}
	return list
}

func sum(total wire.Total, windows []wire.Window) wire.Total {
	for _, w := range windows {
		total.Due += w.Due
		total.Signed += w.Signed
		total.Missed += w.Missed
	}
	return total
}

// addGap records that the slots from since up to until are not counted.
func (a *slotTally) addGap(since, until chain.Slot) {
	gap := wire.Uncounted{Since: formatSlotTime(since), Until: formatSlotTime(until)}
	a.gaps = append([]wire.Uncounted{gap}, a.gaps[:min(len(a.gaps), maxWindows-1)]...)
}

// uncounted returns the periods that the totals omit, newest first.
func (a *slotTally) uncounted(schedule []string, ours func(string) bool, now chain.Slot) []wire.Uncounted {
	if first, ok := a.next.Next(schedule, ours); ok && a.next != 0 && first+2*chain.WindowSlots < now {
		return append([]wire.Uncounted{{Since: formatSlotTime(first)}}, a.gaps...)
	}
	return a.gaps
}

func formatSlotTime(s chain.Slot) string { return wire.FormatMillis(s.UnixMilli()) }

// window shows an unconfirmed block as signed, since a window in progress has no others.
func window(w production.Window) wire.Window {
	marks := strings.ReplaceAll(w.Slots, string(production.Unconfirmed), string(production.Signed))
	return wire.Window{
		Producer: w.Account, First: w.First, FirstAt: formatSlotTime(w.First), Due: chain.WindowSlots,
		Signed: strings.Count(marks, "s"), Missed: strings.Count(marks, "m"), Slots: marks,
	}
}

// round returns the production round as a manager reports it.
func (a *slotTally) round(b *blocks, v *node.View, ours []string, now time.Time) wire.Round {
	c := chainOf(b, v, ours)
	slot := chain.SlotAt(now.UnixMilli())
	windows := a.finished(a.marks)
	total := sum(a.dropped, windows)
	r := wire.Round{
		Version: v.Schedule.Version, Schedule: append([]string{}, c.Schedule...),
		Window: slot.Window(), WindowFirst: slot.WindowFirst(), WindowFirstAt: formatSlotTime(slot.WindowFirst()),
		Producers: []wire.ProducerRound{}, Windows: windows[:min(len(windows), maxWindows)],
		Due: total.Due, Signed: total.Signed, Missed: total.Missed, Uncounted: a.uncounted(c.Schedule, c.Ours, slot),
	}
	for _, name := range ours {
		p := control.ProducerStatus(name, c.Schedule, slot)
		r.Producers = append(r.Producers, wire.ProducerRound{Producer: name, State: p.State, InSchedule: p.InSchedule})
	}
	r.Now, r.Next = status.Turns(c.Schedule, c.Ours, now)
	for _, w := range withLatest(nil, c, slot) {
		if w.First == r.WindowFirst {
			r.Current = new(window(w))
		}
	}
	return r
}
