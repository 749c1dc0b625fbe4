package api

import (
	"cmp"
	"slices"

	"roundtable/chain"
	"roundtable/cluster/control"
	"roundtable/fsm"
)

// ownCounter is a Control that counts for itself what the state lacks, as *control.Manager does.
type ownCounter interface {
	OwnCount() control.OwnCount
}

// countGrace is how many slots after its end a window may take to be counted.
const countGrace = chain.WindowSlots

// ownWindows returns the windows that only this member has counted, oldest first.
func (v sight) ownWindows() []fsm.Window {
	return slices.DeleteFunc(slices.Clone(v.own.Windows), func(w fsm.Window) bool { return !v.state.Round.Lacks(w.First) })
}

// windows returns the stored windows together with those that only this member has counted, oldest first.
func (v sight) windows() []fsm.Window {
	list := v.ownWindows()
	if len(list) == 0 {
		return v.state.Round.Windows
	}
	list = append(list, v.state.Round.Windows...)
	slices.SortFunc(list, func(a, b fsm.Window) int { return cmp.Compare(a.First, b.First) })
	return list
}

// window returns a finished window for an answer.
func (v sight) window(w fsm.Window) Window {
	view := Window{
		Producer: w.Producer, First: w.First, FirstAt: slotAt(w.First), Due: w.Due, Signed: w.Signed, Missed: w.Missed, Slots: w.Slots,
	}
	if _, stored := v.state.Round.Counted(w.First); !stored {
		view.CountedBy = v.self
	}
	view.Provisional = v.state.EntryVersion() >= fsm.Needs(fsm.SettleWindow{}) && !v.state.Round.IsFinal(w.First)
	return view
}

// uncountedSince returns the first slot of the oldest window of ours that ended more than grace slots ago and that neither
// the cluster nor this member has counted; false if counting keeps up.
func (v sight) uncountedSince(grace chain.Slot) (chain.Slot, bool) {
	first, ok := v.state.NextToCount(0)
	if ok && v.own.From <= first && first < v.own.Next {
		first, ok = v.state.NextToCount(v.own.Next)
	}
	return first, ok && first.WindowLast()+grace < v.slot()
}

// uncounted returns the periods that this member's totals leave out, newest first.
func (v sight) uncounted() (list []Uncounted) {
	grace := chain.Slot(countGrace)
	if v.leader == "" {
		grace = 0 // no count is on its way
	}
	if first, ok := v.uncountedSince(grace); ok {
		list = append(list, Uncounted{Since: slotAt(first)})
	}
	for _, g := range slices.Backward(v.state.Round.Gaps) {
		covered := v.own.From <= g.First && g.Last < v.own.Next
		if !covered && v.now.UnixMilli()-g.Last.UnixMilli() < month.Milliseconds() {
			list = append(list, Uncounted{Since: slotAt(g.First), Until: slotAt(g.Last + 1)})
		}
	}
	return list
}

// uncountedAlarm reports that the counters have stopped.
func (v sight) uncountedAlarm(say sayer) {
	if first, ok := v.uncountedSince(countGrace); ok {
		say(slotsUncounted, "our slots are not counted since %s: how many were missed is unknown", slotAt(first)).since(first.UnixMilli())
	}
}
