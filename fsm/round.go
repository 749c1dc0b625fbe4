package fsm

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"roundtable/chain"
)

// Producing is the status of one of our producers in the round.
type Producing string

// The values of Producing. A state that is not known is Unknown, never a guess.
const (
	Unknown       Producing = "unknown"
	ProducingNow  Producing = "producing"      // the current slot is in its window and may be signed
	ProducingNext Producing = "producing next" // the next window is its own
	JustProduced  Producing = "just produced"  // the previous window was its own
	NotProducing  Producing = "not producing"
)

// Round is the production round. The holder commits each change to it, or the leader if there is no holder.
// It is derived from the on-chain schedule and slot arithmetic; nodeos' log only confirms it.
type Round struct {
	Version   uint32                   `json:"version"`         // version of the on-chain schedule
	Schedule  []string                 `json:"schedule"`        // producers in the chain's order; empty: unknown
	Producers map[string]ProducerRound `json:"producers"`       // our producers only
	Window    uint64                   `json:"window"`          // window number (slot/12) that this was committed for
	Windows   []Window                 `json:"windows"`         // finished windows of ours, oldest first, bounded
	Hours     []Hour                   `json:"hours,omitempty"` // hourly totals, oldest first, bounded. Since version 5

	// Since version 6:
	Final   []chain.Slot     `json:"final,omitempty"`   // first slots of the Windows whose counts are final
	Gaps    []UncountedSlots `json:"gaps,omitempty"`    // uncounted slot ranges, oldest first, bounded
	Skipped chain.Slot       `json:"skipped,omitempty"` // last slot of the newest gap, even if it was filled later

	// Since version 13:
	Days          []Day   `json:"days,omitempty"`           // what Hours no longer has, oldest first, bounded; see Totals
	Outages       Outages `json:"outages,omitempty"`        // bounded
	RecordedSince int64   `json:"recorded_since,omitempty"` // Unix ms; the slots counted earlier are in no outage
	// SameSince is a slot from which Schedule is known to be unchanged; 0: see State.SameScheduleSince.
	SameSince chain.Slot `json:"same_since,omitempty"`
}

// ProducerRound is one producer's status in the round.
type ProducerRound struct {
	State      Producing `json:"state"`
	InSchedule bool      `json:"in_schedule"`
}

// Window is the result of one of our finished windows. A slot without a block on the chain is missed.
type Window struct {
	Producer string     `json:"producer"`
	First    chain.Slot `json:"first"`
	Due      int        `json:"due"`    // slots counted; fewer than 12 if the cluster saw only part of the window
	Signed   int        `json:"signed"` // blocks of the window in the chain
	Missed   int        `json:"missed"`
	Slots    string     `json:"slots,omitempty"` // per slot: s signed, m missed, . not ours or unknown. Since version 5
}

// Hour sums the slots of our windows that began in one hour.
type Hour struct {
	At     int64 `json:"at"` // Unix ms
	Due    int   `json:"due"`
	Signed int   `json:"signed"`
	Missed int   `json:"missed"`
}

// PutRound replaces the current round.
type PutRound struct {
	Version   uint32                   `json:"version"`
	Schedule  []string                 `json:"schedule"`
	Producers map[string]ProducerRound `json:"producers"`
	Window    uint64                   `json:"window"`
}

// PutWindow adds the result of a finished window. It replaces an earlier result unless that is final, since a later
// count reflects any fork switches in between.
type PutWindow struct {
	Window Window `json:"window"`
}

func (PutRound) Kind() string { return "round.put" }

func (PutWindow) Kind() string { return "round.window" }

func (c PutWindow) minVersion() uint32 { return versionIf(5, c.Window.Slots != "") }

// A round that is up to staleRoundWindows (a minute) behind the stored one is refused as delayed. One that is further
// behind is accepted: the previous proposer's clock was ahead, and the round must not freeze until time catches up.
const staleRoundWindows = 10

func (c PutRound) apply(s *State, e Entry) error {
	for _, p := range slices.Sorted(maps.Keys(c.Producers)) { // sorted, because the refusal names the first one found
		switch state := c.Producers[p].State; state {
		case Unknown, ProducingNow, ProducingNext, JustProduced, NotProducing:
		default:
			return ErrRound.with("unknown state %q for producer %q", state, p)
		}
		if !s.Cluster.Ours(p) {
			return ErrRound.with("%q is not one of the cluster's producers", p)
		}
	}
	if c.Window < s.Round.Window && s.Round.Window-c.Window <= staleRoundWindows {
		return ErrRound.with("window %d is older than the current one, %d", c.Window, s.Round.Window)
	}
	if c.Version != s.Round.Version || len(s.Round.Schedule) == 0 {
		s.addHistory(e, "round.schedule", "", "version %d, %d producers", c.Version, len(c.Schedule))
		s.Round.SameSince = 0
	}
	s.Round.Version = c.Version
	s.Round.Schedule = c.Schedule
	s.Round.Producers = maps.Clone(c.Producers)
	s.Round.Window = c.Window
	return nil
}

func (c PutWindow) apply(s *State, e Entry) error {
	first := c.Window.First
	_, stored := s.Round.Counted(first)
	if s.Round.IsFinal(first) || (!stored && s.Round.Skipped != 0 && first < s.Round.Skipped) {
		return ErrRound.with("the window from slot %d is final, or was skipped", first)
	}
	return s.putWindow(e, c.Window)
}

func (s *State) putWindow(e Entry, w Window) error {
	dueInRange := w.Due >= 0 && w.Due <= chain.WindowSlots
	addsUp := w.Signed >= 0 && w.Missed >= 0 && w.Signed+w.Missed == w.Due
	if w.First%chain.WindowSlots != 0 || !dueInRange || !addsUp || !s.Cluster.Ours(w.Producer) {
		return ErrRound.with("inconsistent window at slot %d for %q: due %d, signed %d, missed %d",
			w.First, w.Producer, w.Due, w.Signed, w.Missed)
	}
	if w.Slots != "" && !w.slotsMatchCounts() {
		return ErrRound.with("the slots %q of the window at %d do not match its counts: signed %d, missed %d",
			clip(w.Slots), w.First, w.Signed, w.Missed)
	}
	windows := slices.Clone(s.Round.Windows)
	var before Window
	switch i, stored := slices.BinarySearchFunc(windows, w, byFirstSlot); {
	case stored:
		before = windows[i]
		if before.Slots != "" && w.Slots == "" {
			w.Slots = strings.Repeat(".", chain.WindowSlots) // already included in the hourly total
		}
		windows[i] = w
	case i == 0 && len(windows) >= maxWindows:
		return ErrRound.with("the window from slot %d is older than all stored windows", w.First)
	default:
		windows = slices.Insert(windows, i, w)
	}
	if len(windows) > maxWindows {
		s.uncountIfDoubtful(windows[0], windows[1:])
		windows = windows[1:]
	}
	s.Round.Windows = windows
	s.addWindowToHour(w, before)
	s.recordWindow(e, w, before)
	if w.Missed > before.Missed {
		s.record(e, w.event("round.missed"))
	}
	return nil
}

func byFirstSlot(a, b Window) int { return cmp.Compare(a.First, b.First) }

func (w Window) slotsMatchCounts() bool {
	signed := strings.Count(w.Slots, "s")
	missed := strings.Count(w.Slots, "m")
	return len(w.Slots) == chain.WindowSlots && signed == w.Signed && missed == w.Missed && signed+missed+strings.Count(w.Slots, ".") == chain.WindowSlots
}

// hour is in ms.
const hour = 3_600_000

// addWindowToHour adds a window to its hourly total, replacing any earlier count. Windows without Slots predate version
// 5 and are omitted. No window is added twice, since the state refuses any older than those it stores.
func (s *State) addWindowToHour(w, before Window) {
	if w.Slots == "" {
		return
	}
	if before.Slots == "" {
		before = Window{}
	}
	s.addToHour(Hour{w.Hour().At, w.Due - before.Due, w.Signed - before.Signed, w.Missed - before.Missed})
}

// Hour returns the window's share of its hourly total.
func (w Window) Hour() Hour {
	at := w.First.UnixMilli()
	return Hour{at - at%hour, w.Due, w.Signed, w.Missed}
}

// AddHour adds counts to their hour in a sorted list, in place.
func AddHour(hours []Hour, add Hour) []Hour {
	i, found := slices.BinarySearchFunc(hours, add.At, func(h Hour, at int64) int { return cmp.Compare(h.At, at) })
	if !found {
		return slices.Insert(hours, i, add)
	}
	h := hours[i]
	hours[i] = Hour{h.At, h.Due + add.Due, h.Signed + add.Signed, h.Missed + add.Missed}
	return hours
}

func (s *State) addToHour(add Hour) {
	hours := AddHour(slices.Clone(s.Round.Hours), add)
	if len(hours) > maxHours && s.useVersion(OutagesSince) {
		s.addToDay(hours[0].day())
	}
	s.Round.Hours = hours[max(0, len(hours)-maxHours):]
}

// event returns a history line about the window's missed slots.
func (w Window) event(kind string) Event {
	return Event{
		Kind: kind, Subject: w.Producer,
		Text: fmt.Sprintf("%d of %d slots in the window from slot %d", w.Missed, w.Due, w.First),
		Data: Details{First: w.First, Last: w.First.WindowLast(), Due: w.Due, Missed: w.Missed},
	}
}
