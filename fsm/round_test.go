package fsm

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"roundtable/chain"
)

func inRound(t testing.TB) *State {
	return must(t, leased(t), PutRound{3, []string{"alice", "carol"}, map[string]ProducerRound{"alice": {ProducingNow, true}, "bob": {NotProducing, false}}, 50})
}

// counted has the maximum number of finished windows: every second one, from slot 1200 on.
func counted(t testing.TB) *State {
	s := withoutLease(t)
	for i := range maxWindows {
		s = must(t, s, PutWindow{Window{"alice", chain.Slot(1200 + 24*i), 12, 12, 0, ""}})
	}
	return s
}

func ordered(s *State) bool {
	return len(s.Round.Windows) <= maxWindows && slices.IsSortedFunc(s.Round.Windows, func(a, b Window) int { return int(a.First) - int(b.First) })
}

var roundRules = []rule{
	{name: "a standing", on: inRound, do: PutRound{3, []string{"alice", "carol"}, map[string]ProducerRound{"alice": {JustProduced, true}}, 51}, check: func(s *State) bool {
		return s.Round.Window == 51 && s.Round.Producers["alice"].State == JustProduced && len(s.Round.Producers) == 1
	}},
	{name: "a new schedule", on: inRound, do: PutRound{4, []string{"carol"}, nil, 51}, check: func(s *State) bool {
		return s.Round.Version == 4 && s.History[len(s.History)-1].Kind == "round.schedule"
	}},
	{name: "unknown is said", on: inRound, do: PutRound{3, nil, map[string]ProducerRound{"alice": {Unknown, false}}, 51}, check: func(s *State) bool { return s.Round.Producers["alice"].State == Unknown }},
	{name: "a state out of the air", on: inRound, do: PutRound{3, nil, map[string]ProducerRound{"alice": {"mining", true}}, 51}, want: ErrRound},
	{name: "another's producer", on: inRound, do: PutRound{3, nil, map[string]ProducerRound{"carol": {Unknown, true}}, 51}, want: ErrRound},
	{name: "late", on: inRound, do: PutRound{3, nil, nil, 49}, want: ErrRound},
	{name: "after a wrong clock", on: inRound, do: PutRound{3, nil, nil, 50 - staleRoundWindows - 1},
		check: func(s *State) bool { return s.Round.Window == 50-staleRoundWindows-1 }},

	{name: "a window", on: withoutLease, do: PutWindow{Window{"alice", 1200, 12, 12, 0, ""}}, check: func(s *State) bool { return len(s.Round.Windows) == 1 && len(s.History) == 5 }},
	{name: "a window seen in part", on: withoutLease, do: PutWindow{Window{"alice", 1200, 5, 3, 2, ""}}, check: func(s *State) bool { return s.History[5].Kind == "round.missed" }},
	{name: "a window counted again", on: counted, do: PutWindow{Window{"alice", 1224, 12, 10, 2, ""}}, check: func(s *State) bool {
		return len(s.Round.Windows) == maxWindows && s.Round.Windows[1].Missed == 2 && ordered(s)
	}},
	{name: "one window more", on: counted, do: PutWindow{Window{"alice", 12000, 12, 12, 0, ""}}, check: func(s *State) bool {
		return len(s.Round.Windows) == maxWindows && s.Round.Windows[0].First == 1224 && ordered(s)
	}},
	{name: "a window that comes late", on: counted, do: PutWindow{Window{"alice", 1212, 12, 12, 0, ""}}, check: ordered},
	{name: "a window long forgotten", on: counted, do: PutWindow{Window{"alice", 12, 12, 12, 0, ""}}, want: ErrRound},
	{name: "half a window", on: withoutLease, do: PutWindow{Window{"alice", 1201, 12, 12, 0, ""}}, want: ErrRound},
	{name: "thirteen slots", on: withoutLease, do: PutWindow{Window{"alice", 1200, 13, 13, 0, ""}}, want: ErrRound},
	{name: "slots that do not add up", on: withoutLease, do: PutWindow{Window{"alice", 1200, 12, 12, 1, ""}}, want: ErrRound},
	{name: "less than nothing", on: withoutLease, do: PutWindow{Window{"alice", 1200, 12, 13, -1, ""}}, want: ErrRound},
	{name: "another's window", on: withoutLease, do: PutWindow{Window{"carol", 1200, 12, 12, 0, ""}}, want: ErrRound},
}

// hourRules are of version 5.
var hourRules = []rule{
	{name: "a window without slots is in no hour", on: withoutLease, do: PutWindow{Window{"alice", 1200, 12, 12, 0, ""}}, check: func(s *State) bool { return s.Round.Hours == nil && s.Level == 0 }},
	{name: "a window with slots", on: withoutLease, do: PutWindow{Window{"alice", 1200, 12, 11, 1, "ssssmsssssss"}}, check: func(s *State) bool {
		return len(s.Round.Hours) == 1 && s.Round.Hours[0] == Hour{chain.EpochMillis, 12, 11, 1} && s.Level == OutagesSince
	}},
	{name: "slots that say something else", on: withoutLease, do: PutWindow{Window{"alice", 1200, 12, 12, 0, "ssssmsssssss"}}, want: ErrRound},
	{name: "slots of another alphabet", on: withoutLease, do: PutWindow{Window{"alice", 1200, 11, 11, 0, "sssssssssss?"}}, want: ErrRound},
	{name: "too few slots", on: withoutLease, do: PutWindow{Window{"alice", 1200, 11, 11, 0, "sssssssssss"}}, want: ErrRound},
}

// TestHoursAreTheSumOfTheirWindows: windows come in any order, are counted again, some by the form of older programs, and leave the remembered ones.
func TestHoursAreTheSumOfTheirWindows(t *testing.T) {
	const perHour = 7200 / 24 // every second window is ours
	s := withoutLease(t)
	counts, order := map[chain.Slot]int{}, rand.New(rand.NewPCG(5, 5))
	put := func(first chain.Slot, old bool) {
		w := Window{Producer: "alice", First: first, Due: 12, Missed: order.IntN(3)}
		w.Signed = 12 - w.Missed
		if !old {
			w.Slots = strings.Repeat("m", w.Missed) + strings.Repeat("s", w.Signed)
		}
		next, r := s.Apply(stamp(s, PutWindow{w}))
		if s = next; r.Err == nil {
			counts[first] = w.Missed
		}
	}
	for i := range 3 * perHour {
		first := chain.Slot(24 * (i + 50))
		put(first, false)
		for range 2 {
			again := chain.Slot(24 * (max(0, i-order.IntN(2*maxWindows)) + 50))
			if _, known := counts[again]; known {
				put(again, order.IntN(4) == 0)
			}
		}
	}
	hours := map[int64]Hour{}
	for first, missed := range counts {
		at := first.UnixMilli() / hour * hour
		h := hours[at]
		hours[at] = Hour{at, h.Due + 12, h.Signed + 12 - missed, h.Missed + missed}
	}
	if len(hours) != len(s.Round.Hours) {
		t.Fatalf("%d hours, want %d", len(s.Round.Hours), len(hours))
	}
	for i, h := range s.Round.Hours {
		if h != hours[h.At] || i > 0 && s.Round.Hours[i-1].At >= h.At {
			t.Errorf("%+v, want %+v", h, hours[h.At])
		}
	}
}

// withHourlyWindows has a window in each of many hours.
func withHourlyWindows(tb testing.TB, hours int) *State {
	s := withoutLease(tb)
	for i := range hours {
		s = must(tb, s, PutWindow{Window{"alice", chain.Slot(7200 * i), 12, 12, 0, "ssssssssssss"}})
	}
	return s
}

func TestHoursAreBounded(t *testing.T) {
	s := withHourlyWindows(t, maxHours+30)
	if n := len(s.Round.Hours); n != maxHours || s.Round.Hours[0].At != chain.EpochMillis+30*hour {
		t.Fatalf("%d hours, from %d", n, s.Round.Hours[0].At)
	}
	full, none := len(bytesOf(t, s)), len(bytesOf(t, withHourlyWindows(t, maxWindows)))
	t.Logf("a month adds %d bytes to a raft snapshot", full-none)
	if full-none > 64<<10 {
		t.Errorf("a month adds %d bytes to a raft snapshot", full-none)
	}
}
