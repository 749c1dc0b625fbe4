package observe

import (
	"slices"
	"strings"
	"time"

	"roundtable/api"
	"roundtable/chain"
	"roundtable/cluster/control"
	"roundtable/node"
)

// blocks are the last blocks of the node's chain, without a hole.
type blocks struct {
	list []node.BlockInfo
}

// add takes the next block, or one that replaces an earlier one and all after it. Where nobody produced for more than a round, as after the
// genesis, the chain stood, and nobody missed a slot.
func (b *blocks) add(next node.BlockInfo) {
	i, _ := slices.BinarySearchFunc(b.list, next.Num, func(x node.BlockInfo, num uint32) int { return int(x.Num) - int(num) })
	b.list = b.list[:i]
	if b.newest()+1 != next.Num || next.Block().Slot > b.last()+lookBack {
		b.list = nil
	}
	b.list = append(b.list, next)
	if len(b.list) > 3*lookBack { // two rounds are kept: the slowest finality takes less
		b.list = slices.Delete(b.list, 0, len(b.list)-2*lookBack)
	}
}

func (b *blocks) newest() uint32 {
	if len(b.list) == 0 {
		return 0
	}
	return b.list[len(b.list)-1].Num
}

// last is the slot of the newest block that was read; 0: none.
func (b *blocks) last() chain.Slot {
	if len(b.list) == 0 {
		return 0
	}
	return b.list[len(b.list)-1].Block().Slot
}

// covers reports whether all slots of a window are known.
func (b *blocks) covers(first chain.Slot) bool {
	return len(b.list) > 0 && b.list[0].Block().Slot <= first && b.last() >= first.WindowLast()
}

// final returns the slot of the last irreversible block; 0 if that block has not been read.
func (b *blocks) final(v *node.View) chain.Slot {
	i := slices.IndexFunc(b.list, func(x node.BlockInfo) bool { return x.Num == v.LIB })
	if i < 0 || v.LIBID != "" && b.list[i].Block().ID != v.LIBID {
		return 0
	}
	return b.list[i].Block().Slot
}

// marks returns a character for each slot of a window: s with a block, m without one, . not known. Only a later block shows a missed slot.
func (b *blocks) marks(first chain.Slot) string {
	marks := []byte(strings.Repeat(".", chain.WindowSlots))
	if len(b.list) == 0 {
		return string(marks)
	}
	from, to := b.list[0].Block().Slot, b.last()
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

// settled is how many slots after a window its blocks are counted: late ones and short forks have come by then.
const settled = 4

// shown is how many finished windows are kept.
const shown = 12

// account is the result of our finished windows since the watch began.
type account struct {
	next    chain.Slot // first slot of the window that is looked at next
	total   api.Total
	windows []api.Window    // newest first
	gaps    []api.Uncounted // newest first

	// counters are the totals for the metrics, which cannot go back: they take a missed slot at once, and a signed one
	// when its window is no longer counted again. open has, for each window that still is, the missed slots that they have.
	counters api.Total
	open     map[chain.Slot]int
}

// count adds the windows that have ended and after which there is a block.
func (a *account) count(b *blocks, v *node.View, ours []string, now chain.Slot) {
	schedule := v.Schedule.Names()
	if len(b.list) == 0 || len(schedule) == 0 || !v.Running {
		return
	}
	if first := b.list[0].Block().Slot; a.next < first {
		resumed := (first + chain.WindowSlots - 1).WindowFirst()
		own, ok := a.next.Next(schedule, func(p string) bool { return slices.Contains(ours, p) })
		if ok && a.next != 0 && own < resumed {
			gap := api.Uncounted{Since: slotAt(own), Until: slotAt(resumed)}
			a.gaps = append([]api.Uncounted{gap}, a.gaps[:min(len(a.gaps), shown-1)]...)
		}
		a.next = resumed
	}
	if a.open == nil {
		a.open = map[chain.Slot]int{}
	}
	for ; a.next+chain.WindowSlots+settled <= now && b.last() >= a.next+chain.WindowSlots; a.next += chain.WindowSlots {
		name := schedule[a.next.Owner(len(schedule))]
		if !slices.Contains(ours, name) {
			continue
		}
		w := window(name, a.next, b.marks(a.next))
		w.Provisional, a.open[w.First] = true, 0
		a.windows = slices.Insert(a.windows, 0, w)
		a.total.Due, a.total.Signed, a.total.Missed = a.total.Due+w.Due, a.total.Signed+w.Signed, a.total.Missed+w.Missed
	}
	a.recount(b, b.final(v))
	a.windows = a.windows[:min(len(a.windows), shown)]
}

// recount counts the windows again until they are irreversible: a fork may have replaced their blocks.
func (a *account) recount(b *blocks, final chain.Slot) {
	for i, w := range a.windows {
		missed, open := a.open[w.First]
		if !open {
			continue
		}
		if b.covers(w.First) {
			again := window(w.Producer, w.First, b.marks(w.First))
			a.total.Signed, a.total.Missed = a.total.Signed+again.Signed-w.Signed, a.total.Missed+again.Missed-w.Missed
			again.Provisional = final < w.First.WindowLast()
			w, a.windows[i] = again, again
		}
		more := max(w.Missed-missed, 0)
		a.open[w.First] += more
		a.counters.Due, a.counters.Missed = a.counters.Due+more, a.counters.Missed+more
		if forgotten := i >= shown || b.list[0].Block().Slot > w.First; !w.Provisional || forgotten {
			a.counters.Due, a.counters.Signed = a.counters.Due+w.Due-a.open[w.First], a.counters.Signed+w.Signed
			delete(a.open, w.First)
		}
	}
}

// uncounted returns the periods that the totals leave out, newest first.
func (a *account) uncounted(schedule []string, ours func(string) bool, now chain.Slot) []api.Uncounted {
	if first, ok := a.next.Next(schedule, ours); ok && a.next != 0 && first+2*chain.WindowSlots < now {
		return append([]api.Uncounted{{Since: slotAt(first)}}, a.gaps...)
	}
	return a.gaps
}

func slotAt(s chain.Slot) string { return api.Stamp(time.UnixMilli(s.UnixMilli())) }

func window(producer string, first chain.Slot, marks string) api.Window {
	return api.Window{
		Producer: producer, First: first, FirstAt: slotAt(first), Due: chain.WindowSlots,
		Signed: strings.Count(marks, "s"), Missed: strings.Count(marks, "m"), Slots: marks,
	}
}

// round is the production round as a manager shows it.
func (a *account) round(b *blocks, v *node.View, ours []string, now time.Time) api.Round {
	schedule, slot := v.Schedule.Names(), chain.SlotAt(now.UnixMilli())
	mine := func(name string) bool { return slices.Contains(ours, name) }
	r := api.Round{
		Version: v.Schedule.Version, Schedule: append([]string{}, schedule...), Window: slot.Window(), WindowFirst: slot.WindowFirst(),
		WindowFirstAt: slotAt(slot.WindowFirst()), Producers: []api.ProducerRound{}, Windows: append([]api.Window{}, a.windows...),
		Due: a.total.Due, Signed: a.total.Signed, Missed: a.total.Missed, Uncounted: a.uncounted(schedule, mine, slot),
	}
	for _, name := range ours {
		standing := control.Standing(name, schedule, slot)
		r.Producers = append(r.Producers, api.ProducerRound{Producer: name, State: standing.State, InSchedule: standing.InSchedule})
	}
	r.Now, r.Next = api.Turns(schedule, mine, now)
	if r.Now != nil && r.Now.Ours {
		w := window(r.Now.Producer, r.Now.First, b.marks(r.Now.First))
		r.Current = &w
	}
	return r
}
