package status

import (
	"slices"
	"time"

	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/cluster/control"
	"roundtable/cluster/production"
	"roundtable/fsm"
)

// maxWindows limits a response to as many windows as the state stores. A member's own count may add more.
const maxWindows = 32

// Round returns the production round according to the local clock.
func (s *Snapshot) Round() wire.Round { return s.round(s.hours()) }

// RoundDetails is like Round, but adds the hourly totals.
func (s *Snapshot) RoundDetails() wire.Round {
	hours := s.hours()
	r := s.round(hours)
	for _, h := range slices.Backward(hours) {
		r.Hours = append(r.Hours, wire.Total{At: wire.FormatMillis(h.At), Due: h.Due, Signed: h.Signed, Missed: h.Missed})
	}
	return r
}

func (s *Snapshot) round(hours []fsm.Hour) wire.Round {
	schedule, first := s.State.Round.Schedule, s.slot().WindowFirst()
	r := wire.Round{
		Version: s.State.Round.Version, Schedule: append([]string{}, schedule...),
		Window: first.Window(), WindowFirst: first, WindowFirstAt: FormatSlot(first),
		Producers: []wire.ProducerRound{}, Windows: []wire.Window{},
		Current: s.currentWindow(), Uncounted: s.uncounted(), Yielded: s.yielded(),
		Day: s.total(hours, day), Week: s.total(hours, 7*day), Month: s.total(hours, month),
		CountedSince:   wire.FormatMillis(s.countedSince(hours)),
		ConfirmedUntil: FormatSlot(control.OutsideView(s.Peers).Confirmed),
	}
	answer := s.judge()
	for _, name := range s.State.Cluster.Producers {
		r.Producers = append(r.Producers, s.producer(name, answer))
	}
	for _, w := range slices.Backward(s.Windows()) {
		r.Due += w.Due
		r.Signed += w.Signed
		r.Missed += w.Missed
		r.Windows = append(r.Windows, s.finishedWindow(w))
		if len(r.Windows) == maxWindows {
			break
		}
	}
	s.markUnconfirmed(&r)
	r.Now, r.Next = Turns(schedule, s.State.Cluster.Ours, s.Now)
	if r.Now != nil {
		r.Now.Producer = s.windowOwner(first)
		r.Now.Ours = s.State.Cluster.Ours(r.Now.Producer)
	}
	return r
}

// producer returns the state of one of our producers. The stored state reflects only the schedule, so it is overridden
// by the verdict, and when no member may sign.
func (s *Snapshot) producer(name string, answer production.Answer) wire.ProducerRound {
	p, known := s.State.Round.Producers[name]
	switch {
	case slices.Contains(answer.Out, name):
		p.State = fsm.NotProducing
	case !known, answer.Unseen && p.InSchedule:
		p.State = fsm.Unknown
	case (s.Leaderless() || s.stateIsStale()) && !s.Held(): // without a leader the stored state is not updated
		p.State = fsm.Unknown
	case p.State == fsm.ProducingNow && !s.Held():
		p.State = fsm.NotProducing
	}
	return wire.ProducerRound{Producer: name, State: p.State, InSchedule: slices.Contains(s.State.Round.Schedule, name)}
}

// Turns returns the window that contains the given time, and our next window after it. Either is nil if there is none.
func Turns(schedule []string, ours func(producer string) bool, at time.Time) (now, next *wire.Turn) {
	if len(schedule) == 0 {
		return nil, nil
	}
	turn := func(first chain.Slot) *wire.Turn {
		name := schedule[first.Owner(len(schedule))]
		return &wire.Turn{
			Producer: name, Ours: ours(name), First: first, FirstAt: FormatSlot(first),
			Seconds: max(0, FormatSeconds(at.UnixMilli(), first.UnixMilli())),
		}
	}
	slot := chain.SlotAt(at.UnixMilli())
	now = turn(slot.WindowFirst())
	now.Slot = int(slot-slot.WindowFirst()) + 1
	if first, ok := (slot.WindowLast() + 1).Next(schedule, ours); ok {
		next = turn(first)
	}
	return now, next
}

// windowOwner returns a window's producer; the schedule must be known. For the current window it prefers the local
// node's blocks, which reflect a new schedule before the state does.
func (s *Snapshot) windowOwner(first chain.Slot) string {
	if s.Owner != nil && first == s.slot().WindowFirst() {
		if name, known := s.Owner(s.slot()); known {
			return name
		}
	}
	schedule := s.State.Round.Schedule
	return schedule[first.Owner(len(schedule))]
}

// currentWindow returns our window in progress, or nil. The outcome of a window's last slots is known only after the
// window ends, so a window is still returned during the next one, until its slots have been counted.
func (s *Snapshot) currentWindow() *wire.Window {
	if len(s.State.Round.Schedule) == 0 {
		return nil
	}
	first := s.slot().WindowFirst()
	owner := s.windowOwner(first)
	if !s.State.Cluster.Ours(owner) {
		first -= chain.WindowSlots
		owner = s.windowOwner(first)
		counted := slices.ContainsFunc(s.Windows(), func(w fsm.Window) bool { return w.First == first })
		if counted || !s.State.Cluster.Ours(owner) {
			return nil
		}
	}
	marks := production.OpenWindow(owner, first)
	for _, w := range s.productionMarks() {
		if w.First == first {
			marks.Slots = w.Slots
		}
	}
	w := control.Count(marks)
	return &wire.Window{
		Producer: owner, First: first, FirstAt: FormatSlot(first), Slots: w.Slots,
		Due: chain.WindowSlots, Signed: w.Signed, Missed: w.Missed,
	}
}
