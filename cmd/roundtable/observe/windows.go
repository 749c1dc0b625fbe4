package observe

import (
	"slices"
	"strings"
	"time"

	"roundtable/api/status"
	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/cluster/control"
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

// covers reports whether all slots of a window are known.
func (b *blocks) covers(first chain.Slot) bool {
	return len(b.list) > 0 && b.list[0].Block().Slot <= first && b.lastSlot() >= first.WindowLast()
}

// finalSlot returns the slot of the last irreversible block; 0 if that block has not been read.
func (b *blocks) finalSlot(v *node.View) chain.Slot {
	i := slices.IndexFunc(b.list, func(x nodeapi.BlockInfo) bool { return x.Num == v.LIB })
	if i < 0 || (v.LIBID != "" && b.list[i].Block().ID != v.LIBID) {
		return 0
	}
	return b.list[i].Block().Slot
}

// marks returns a character for each slot of a window: 's' if it has a block, 'm' if not, '.' if unknown.
// A slot counts as missed only once there is a later block.
func (b *blocks) marks(first chain.Slot) string {
	marks := []byte(strings.Repeat(".", chain.WindowSlots))
	if len(b.list) == 0 {
		return string(marks)
	}
	from, to := b.list[0].Block().Slot, b.lastSlot()
	for i := range marks {
		if s := first + chain.Slot(i); s >= from && s <= to {
			marks[i] = 'm'
		}
	}
	for _, x := range b.list {
		if s := x.Block().Slot; s >= first && s < first+chain.WindowSlots {
			marks[s-first] = 's'
		}
	}
	return string(marks)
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

// countDelaySlots delays counting a finished window, to allow for late blocks and short forks.
const countDelaySlots = 4

// maxWindows is how many finished windows are kept.
const maxWindows = 12

// slotTally tallies our finished windows since the watch began.
type slotTally struct {
	next    chain.Slot // first slot of the window to count next
	total   wire.Total
	windows []wire.Window    // newest first
	gaps    []wire.Uncounted // newest first

	// counters are the totals for the metrics, which must not decrease. A missed slot is added immediately, and a
	// signed slot once its window is final. open holds the missed slots added so far for each non-final window.
	counters wire.Total
	open     map[chain.Slot]int
}

// count adds the windows that have ended and are followed by a block.
func (a *slotTally) count(b *blocks, v *node.View, ours []string, now chain.Slot) {
	schedule := v.Schedule.Names()
	if len(b.list) == 0 || len(schedule) == 0 || !v.Running {
		return
	}
	if first := b.list[0].Block().Slot; a.next < first {
		resumed := (first + chain.WindowSlots - 1).WindowFirst()
		own, ok := a.next.Next(schedule, func(p string) bool { return slices.Contains(ours, p) })
		if ok && a.next != 0 && own < resumed {
			a.addGap(own, resumed)
		}
		a.next = resumed
	}
	if a.open == nil {
		a.open = map[chain.Slot]int{}
	}
	for ; a.next.WindowLast()+countDelaySlots < now && a.next.WindowLast() < b.lastSlot(); a.next += chain.WindowSlots {
		name, known := b.producerOf(a.next, schedule)
		if !known && len(ours) > 0 {
			a.addGap(a.next, a.next+chain.WindowSlots)
			continue
		}
		if !slices.Contains(ours, name) {
			continue
		}
		w := window(name, a.next, b.marks(a.next))
		w.Provisional = true
		a.open[w.First] = 0
		a.windows = slices.Insert(a.windows, 0, w)
		a.total.Due += w.Due
		a.total.Signed += w.Signed
		a.total.Missed += w.Missed
	}
	a.recount(b, b.finalSlot(v))
	a.windows = a.windows[:min(len(a.windows), maxWindows)]
}

// addGap records that the slots from since up to until are not counted.
func (a *slotTally) addGap(since, until chain.Slot) {
	gap := wire.Uncounted{Since: formatSlotTime(since), Until: formatSlotTime(until)}
	a.gaps = append([]wire.Uncounted{gap}, a.gaps[:min(len(a.gaps), maxWindows-1)]...)
}

// recount recounts windows until they are irreversible, because a fork may have replaced their blocks.
func (a *slotTally) recount(b *blocks, final chain.Slot) {
	for i, w := range a.windows {
		missed, open := a.open[w.First]
		if !open {
			continue
		}
		if b.covers(w.First) {
			recounted := window(w.Producer, w.First, b.marks(w.First))
			a.total.Signed += recounted.Signed - w.Signed
			a.total.Missed += recounted.Missed - w.Missed
			recounted.Provisional = final < w.First.WindowLast()
			w = recounted
			a.windows[i] = recounted
		}
		added := max(w.Missed-missed, 0)
		a.open[w.First] += added
		a.counters.Due, a.counters.Missed = a.counters.Due+added, a.counters.Missed+added
		if forgotten := i >= maxWindows || b.list[0].Block().Slot > w.First; !w.Provisional || forgotten {
			a.counters.Due, a.counters.Signed = a.counters.Due+w.Due-a.open[w.First], a.counters.Signed+w.Signed
			delete(a.open, w.First)
		}
	}
}

// uncounted returns the periods that the totals omit, newest first.
func (a *slotTally) uncounted(schedule []string, ours func(string) bool, now chain.Slot) []wire.Uncounted {
	if first, ok := a.next.Next(schedule, ours); ok && a.next != 0 && first+2*chain.WindowSlots < now {
		return append([]wire.Uncounted{{Since: formatSlotTime(first)}}, a.gaps...)
	}
	return a.gaps
}

func formatSlotTime(s chain.Slot) string { return wire.FormatMillis(s.UnixMilli()) }

func window(producer string, first chain.Slot, marks string) wire.Window {
	return wire.Window{
		Producer: producer, First: first, FirstAt: formatSlotTime(first), Due: chain.WindowSlots,
		Signed: strings.Count(marks, "s"), Missed: strings.Count(marks, "m"), Slots: marks,
	}
}

// round returns the production round as a manager reports it.
func (a *slotTally) round(b *blocks, v *node.View, ours []string, now time.Time) wire.Round {
	schedule := v.Schedule.Names()
	slot := chain.SlotAt(now.UnixMilli())
	mine := func(name string) bool { return slices.Contains(ours, name) }
	r := wire.Round{
		Version: v.Schedule.Version, Schedule: append([]string{}, schedule...),
		Window: slot.Window(), WindowFirst: slot.WindowFirst(), WindowFirstAt: formatSlotTime(slot.WindowFirst()),
		Producers: []wire.ProducerRound{}, Windows: append([]wire.Window{}, a.windows...),
		Due: a.total.Due, Signed: a.total.Signed, Missed: a.total.Missed, Uncounted: a.uncounted(schedule, mine, slot),
	}
	for _, name := range ours {
		p := control.ProducerStatus(name, schedule, slot)
		r.Producers = append(r.Producers, wire.ProducerRound{Producer: name, State: p.State, InSchedule: p.InSchedule})
	}
	r.Now, r.Next = status.Turns(schedule, mine, now)
	if r.Now != nil && r.Now.Ours {
		w := window(r.Now.Producer, r.Now.First, b.marks(r.Now.First))
		r.Current = &w
	}
	return r
}
