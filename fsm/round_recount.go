package fsm

import (
	"cmp"
	"fmt"
	"slices"

	"roundtable/chain"
)

// Limits on Round.Gaps. A gap that is dropped no longer shows in a report.
const (
	maxGaps         = 1000
	maxGapsBefore13 = 16
)

// UncountedSlots is a range of whole windows in which nobody counted our slots.
type UncountedSlots struct {
	First chain.Slot `json:"first"`
	Last  chain.Slot `json:"last"`
}

// Contains reports whether a slot is in the gap.
func (g UncountedSlots) Contains(slot chain.Slot) bool { return g.First <= slot && slot <= g.Last }

func (g UncountedSlots) isValid() bool {
	return g.First < g.Last && g.First == g.First.WindowFirst() && g.Last == g.Last.WindowLast()
}

// SettleWindow stores a window's final result from the irreversible chain. It replaces the first count, which may have
// come from an abandoned fork. If no slot is due, the window was not ours. Since version 6.
type SettleWindow struct {
	Window Window `json:"window"`
}

// NoteGap records that some of our windows were not counted, so the totals are not mistaken for complete.
// Since version 6.
type NoteGap struct {
	Gap UncountedSlots `json:"gap"`
}

// FillGap adds the counts for all or part of a gap to the totals. Since version 6.
type FillGap struct {
	Gap     UncountedSlots `json:"gap"`
	Hours   []Hour         `json:"hours"`
	Outages Outages        `json:"outages,omitempty"` // the missed slots among them. Since version 13
}

func (SettleWindow) Kind() string { return "round.settle" }

func (NoteGap) Kind() string { return "round.gap" }

func (FillGap) Kind() string { return "round.fill" }

func (c FillGap) minVersion() uint32 { return versionIf(OutagesSince, len(c.Outages) > 0) }

func (c SettleWindow) apply(s *State, e Entry) error {
	w := c.Window
	before, ok := s.Round.Counted(w.First)
	switch {
	case !ok:
		return ErrRound.with("the window from slot %d is not stored", w.First)
	case s.Round.IsFinal(w.First) && before == w:
		return ErrRound.with("the window from slot %d is already final", w.First)
	}
	if err := s.putWindow(e, w); err != nil {
		return err
	}
	if w.Due == 0 && s.useVersion(OutagesSince) {
		s.uncountBefore(w)
	}
	if w.Missed < before.Missed {
		s.record(e, w.event("round.corrected"))
	}
	s.Round.Final = slices.DeleteFunc(slices.Clone(s.Round.Final), func(first chain.Slot) bool {
		return first == w.First || first < s.Round.Windows[0].First
	})
	s.Round.Final = append(s.Round.Final, w.First)
	return nil
}

func (c NoteGap) apply(s *State, e Entry) error {
	g := c.Gap
	if !g.isValid() || g.First < s.Round.NextUncounted() {
		return ErrRound.with("cannot record a gap from slot %d to %d when the next slot to count is %d",
			g.First, g.Last, s.Round.NextUncounted())
	}
	s.Round.Skipped = g.Last
	if extended := s.addGap(g); !extended {
		s.addHistory(e, "round.uncounted", "", "nobody counted our slots from slot %d on", g.First)
	}
	return nil
}

// addGap adds a gap, or extends the one that ends just before it.
func (s *State) addGap(g UncountedSlots) (extended bool) {
	gaps := slices.Clone(s.Round.Gaps)
	i := len(gaps)
	for i > 0 && gaps[i-1].First > g.First {
		i--
	}
	extended = i > 0 && gaps[i-1].Last+1 == g.First
	if extended {
		gaps[i-1].Last = g.Last
	} else {
		gaps = slices.Insert(gaps, i, g)
	}
	s.setGaps(gaps)
	return extended
}

func (s *State) setGaps(gaps []UncountedSlots) {
	limit := maxGapsBefore13
	if s.useVersion(OutagesSince) {
		limit = maxGaps
		s.Round.SameSince = s.SameScheduleSince() // filling a long gap takes more lines than the history has
	}
	s.Round.Gaps = gaps[max(0, len(gaps)-limit):]
}

// uncountIfDoubtful handles a window that leaves Round.Windows, and so can no longer be corrected. A node that is cut off
// signs window after window on a fork of its own. So a signed window that never became final turns into a gap, which is
// counted again from the irreversible chain. Without other producers, a full window has no such rival. later are the
// windows that stay.
func (s *State) uncountIfDoubtful(w Window, later []Window) {
	schedule := s.Round.Schedule
	mayBeWrong := w.Signed > 0 && (w.Missed > 0 || !chain.Gapless(schedule, s.Cluster.Ours))
	isDoubtful := mayBeWrong && w.Due == chain.WindowSlots && w.Slots != "" && !s.Round.IsFinal(w.First)
	ours, scheduled := (w.First + chain.WindowSlots).Next(schedule, s.Cluster.Ours)
	if isDoubtful && scheduled && s.useVersion(OutagesSince) {
		s.addWindowToHour(Window{First: w.First, Slots: w.Slots}, w)
		s.Round.Outages = s.Round.Outages.without(w, later)
		s.addGap(UncountedSlots{w.First, min(ours, later[0].First) - 1})
	}
}

// uncountBefore handles a window that has turned out to be another producer's. The schedule had changed unseen, so
// nobody has counted our true window, which may lie anywhere since the previous one.
func (s *State) uncountBefore(w Window) {
	gap := UncountedSlots{w.First, w.First.WindowLast()}
	if i, _ := slices.BinarySearchFunc(s.Round.Windows, w, byFirstSlot); i > 0 {
		gap.First = s.Round.Windows[i-1].First + chain.WindowSlots
	}
	for _, g := range s.Round.Gaps {
		if g.First <= w.First {
			gap.First = max(gap.First, g.Last+1)
		}
	}
	if gap.isValid() {
		s.addGap(gap)
	}
}

func (c FillGap) apply(s *State, e Entry) error {
	g := c.Gap
	i := slices.IndexFunc(s.Round.Gaps, func(o UncountedSlots) bool { return o.Contains(g.First) && o.Contains(g.Last) })
	if i < 0 || !g.isValid() {
		return ErrRound.with("the slots from %d to %d are not in a gap", g.First, g.Last)
	}
	var sum Hour
	for _, h := range c.Hours {
		inside := h.At%hour == 0 && h.At > g.First.UnixMilli()-hour && h.At <= g.Last.UnixMilli()
		if !inside || h.Signed < 0 || h.Missed < 0 || h.Signed+h.Missed != h.Due {
			return ErrRound.with("inconsistent hour at %d: due %d, signed %d, missed %d", h.At, h.Due, h.Signed, h.Missed)
		}
		s.addToHour(h)
		sum.Due += h.Due
		sum.Missed += h.Missed
	}
	for _, o := range c.Outages {
		if !g.Contains(o.First) || !g.Contains(o.Last) || o.First > o.Last || o.Missed <= 0 {
			return ErrRound.with("inconsistent outage from slot %d to %d: %d missed", o.First, o.Last, o.Missed)
		}
		s.addOutage(e, Outage{First: o.First, Last: o.Last, Missed: o.Missed, Accounts: o.Accounts})
	}
	old := s.Round.Gaps[i]
	rest := slices.DeleteFunc([]UncountedSlots{{old.First, g.First - 1}, {g.Last + 1, old.Last}}, func(o UncountedSlots) bool {
		return o.First < old.First || o.Last > old.Last || o.First > o.Last
	})
	s.setGaps(slices.Concat(s.Round.Gaps[:i], rest, s.Round.Gaps[i+1:]))
	s.record(e, Event{
		Kind: "round.filled", Data: Details{First: g.First, Last: g.Last, Due: sum.Due, Missed: sum.Missed},
		Text: fmt.Sprintf("%d of %d slots were missed from slot %d to %d", sum.Missed, sum.Due, g.First, g.Last),
	})
	return nil
}

// Counted returns the stored result of the window that starts at a slot.
func (r Round) Counted(first chain.Slot) (Window, bool) {
	i := slices.IndexFunc(r.Windows, func(w Window) bool { return w.First == first })
	if i < 0 {
		return Window{}, false
	}
	return r.Windows[i], true
}

// IsFinal reports whether the window that starts at a slot was counted on an irreversible chain.
func (r Round) IsFinal(first chain.Slot) bool { return slices.Contains(r.Final, first) }

// IsUncounted reports whether the window starting at first is missing from the totals: it is in a gap, or not counted yet.
func (r Round) IsUncounted(first chain.Slot) bool {
	if _, ok := r.Counted(first); ok {
		return false
	}
	return first >= r.NextUncounted() || slices.ContainsFunc(r.Gaps, func(g UncountedSlots) bool { return g.Contains(first) })
}

// NextUncounted returns the first slot after all windows that were counted or recorded as a gap; 0 if there are none.
func (r Round) NextUncounted() chain.Slot {
	var next chain.Slot
	if r.Skipped != 0 {
		next = r.Skipped + 1
	}
	if n := len(r.Windows); n > 0 {
		next = max(next, r.Windows[n-1].First+chain.WindowSlots)
	}
	return next
}

// NextToCount returns the first slot of our next window, at or after from, that still needs counting; false if there is
// none. That window is in the past if counting has stopped. Windows before the first lease or the current schedule are
// ignored.
func (s *State) NextToCount(from chain.Slot) (chain.Slot, bool) {
	if s.Lease.Epoch == 0 || len(s.Round.Schedule) == 0 {
		return 0, false
	}
	first := s.Lease.First
	if len(s.Past) > 0 {
		first = s.Past[0].First
	}
	if s.Round.NextUncounted() != 0 { // a counted window implies a lease, even if Past has dropped it
		first = s.Round.NextUncounted()
	}
	first = (max(first, from, s.ScheduleSince()) + chain.WindowSlots - 1).WindowFirst()
	return first.Next(s.Round.Schedule, s.Cluster.Ours)
}

// ScheduleSince returns the slot in which the state got the present schedule; 0 if the history no longer tells.
func (s *State) ScheduleSince() chain.Slot {
	for i := len(s.History) - 1; i >= 0; i-- {
		if e := &s.History[i]; e.Kind == "round.schedule" { // not copied, since controllers ask several times a slot
			return chain.SlotAt(e.At)
		}
	}
	return 0
}

// SameScheduleSince returns a slot from which the schedule is known to be unchanged.
func (s *State) SameScheduleSince() chain.Slot {
	return cmp.Or(s.Round.SameSince, max(s.ScheduleSince(), chain.SlotAt(s.HistoryCompleteSince())))
}
