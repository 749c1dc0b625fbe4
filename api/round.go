package api

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"roundtable/chain"
	"roundtable/fsm"
)

// The times that a round's totals look back.
const (
	week  = 7 * day
	month = 30 * day
)

// shownWindows bounds the windows in an answer: as many as the state stores. The own count may have more.
const shownWindows = 32

// round is the production round by this member's clock.
func (v sight) round() Round {
	r, _ := v.roundAndHours()
	return r
}

func (v sight) roundAndHours() (Round, []fsm.Hour) {
	s, r := v.state, v.state.Round
	view := Round{
		Version: r.Version, Schedule: append([]string{}, r.Schedule...), Window: v.slot().Window(), WindowFirst: v.slot().WindowFirst(),
		Producers: []ProducerRound{}, Windows: []Window{}, Yielded: v.yielded(),
	}
	view.WindowFirstAt = slotAt(view.WindowFirst)
	for _, p := range s.Cluster.Producers {
		view.Producers = append(view.Producers, v.producer(p))
	}
	for _, w := range slices.Backward(v.windows()) {
		view.Due, view.Signed, view.Missed = view.Due+w.Due, view.Signed+w.Signed, view.Missed+w.Missed
		if view.Windows = append(view.Windows, v.window(w)); len(view.Windows) == shownWindows {
			break
		}
	}
	view.Uncounted = v.uncounted()
	view.Now, view.Next = v.turns()
	view.Current = v.current()
	all := hours(r, v.ownWindows()...)
	view.Day, view.Week, view.Month = v.total(all, day), v.total(all, week), v.total(all, month)
	return view, all
}

// wholeRound is the round with its hours.
func (v sight) wholeRound() Round {
	r, all := v.roundAndHours()
	for _, h := range slices.Backward(all) {
		r.Hours = append(r.Hours, Total{stamp(h.At), h.Due, h.Signed, h.Missed})
	}
	return r
}

// producer is the standing of one of ours. The state knows where it is in the schedule: whether a member may sign for it is
// in the lease. The last known schedule counts while no node can be asked.
func (v sight) producer(name string) ProducerRound {
	r := v.state.Round
	p, ok := r.Producers[name]
	switch {
	case !ok:
		p.State = fsm.Unknown
	case v.leader == "" && !v.held(): // nobody updates the state
		p.State = fsm.Unknown
	case p.State == fsm.ProducingNow && !v.held():
		p.State = fsm.NotProducing
	}
	return ProducerRound{name, p.State, slices.Contains(r.Schedule, name)}
}

// turns are the window that runs and our next one.
func (v sight) turns() (now, next *Turn) {
	now, next = Turns(v.state.Round.Schedule, v.state.Cluster.Ours, v.now)
	v.seen(now)
	return now, next
}

// seen corrects the producer of the window that runs: the chain's blocks show a new schedule earlier than the state.
func (v sight) seen(t *Turn) {
	if t == nil || v.owner == nil || t.First != v.slot().WindowFirst() {
		return
	}
	if name, known := v.owner(v.slot()); known {
		t.Producer, t.Ours = name, v.state.Cluster.Ours(name)
	}
}

// Turns returns the window that runs at a time, and the next one of ours after it; nil where there is none.
func Turns(schedule []string, ours func(string) bool, at time.Time) (now, next *Turn) {
	slot := chain.SlotAt(at.UnixMilli())
	if len(schedule) == 0 {
		return nil, nil
	}
	now = turn(schedule, ours, slot.WindowFirst(), at)
	now.Slot = int(slot-slot.WindowFirst()) + 1
	if first, ok := (slot.WindowLast() + 1).Next(schedule, ours); ok {
		next = turn(schedule, ours, first, at)
	}
	return now, next
}

// turn is the window from a slot on.
func (v sight) turn(first chain.Slot) *Turn {
	t := turn(v.state.Round.Schedule, v.state.Cluster.Ours, first, v.now)
	v.seen(t)
	return t
}

// turn is the window from a slot on, by the schedule as it is.
func turn(schedule []string, ours func(string) bool, first chain.Slot, now time.Time) *Turn {
	name := schedule[first.Owner(len(schedule))]
	return &Turn{Producer: name, First: first, FirstAt: slotAt(first), Seconds: max(0, seconds(now.UnixMilli(), first.UnixMilli())), Ours: ours(name)}
}

// current is our window that runs. It stays for a while after its end, until the state has its result or another one of ours
// begins: its last slots are not known before.
func (v sight) current() *Window {
	schedule := v.state.Round.Schedule
	if len(schedule) == 0 {
		return nil
	}
	first := v.slot().WindowFirst()
	if !v.turn(first).Ours {
		first -= chain.WindowSlots
		counted := slices.ContainsFunc(v.windows(), func(w fsm.Window) bool { return w.First == first })
		if counted || !v.turn(first).Ours {
			return nil
		}
	}
	w := &Window{Producer: v.turn(first).Producer, First: first, FirstAt: slotAt(first), Due: chain.WindowSlots, Slots: v.marks(first)}
	w.Signed, w.Missed = strings.Count(w.Slots, "s"), strings.Count(w.Slots, "m")
	return w
}

// marks are the slots of a window as this member's node has them. One that is behind the others does not know what was missed.
func (v sight) marks(first chain.Slot) string {
	marks := strings.Repeat(".", chain.WindowSlots)
	if v.slots != nil {
		marks = cmp.Or(v.slots(first), marks)
	}
	if head := v.peers[v.self].Report.Head; head.Slot == 0 || v.lag(head) > syncedLag {
		marks = strings.ReplaceAll(marks, "m", ".")
	}
	if holder := v.state.Lease.Holder; strings.Trim(marks, ".") == "" && v.slot() > first+1 && holder != v.self && v.borrow != nil {
		marks = cmp.Or(v.borrow(v.state.Members[holder].API, first), marks)
	}
	return marks
}

// total sums the hours that began so long ago or later.
func (v sight) total(hours []fsm.Hour, back time.Duration) (t Total) {
	for _, h := range hours {
		if h.At > v.now.Add(-back).UnixMilli() {
			t.Due, t.Signed, t.Missed = t.Due+h.Due, t.Signed+h.Signed, t.Missed+h.Missed
		}
	}
	return t
}

// hours are the totals by hour, oldest first. Members of an older version do not keep them: then, and for the hour in which
// the last one was upgraded, the windows that are remembered know more. own are windows that the state lacks.
func hours(r fsm.Round, own ...fsm.Window) []fsm.Hour {
	by := map[int64]fsm.Hour{}
	add := func(windows []fsm.Window) {
		for _, w := range windows {
			at := time.UnixMilli(w.First.UnixMilli()).Truncate(time.Hour).UnixMilli()
			h := by[at]
			by[at] = fsm.Hour{At: at, Due: h.Due + w.Due, Signed: h.Signed + w.Signed, Missed: h.Missed + w.Missed}
		}
	}
	add(r.Windows)
	for _, h := range r.Hours {
		if h.Due >= by[h.At].Due {
			by[h.At] = h
		}
	}
	add(own)
	list := make([]fsm.Hour, 0, len(by))
	for _, h := range by {
		list = append(list, h)
	}
	slices.SortFunc(list, func(a, b fsm.Hour) int { return cmp.Compare(a.At, b.At) })
	return list
}
