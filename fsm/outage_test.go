package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"roundtable/chain"
)

// aliceIn returns the window of alice, the first of three producers, in a round.
func aliceIn(round int, slots string) Window {
	signed := strings.Count(slots, "s")
	return Window{"alice", chain.Slot(3600 + 36*round), 12, signed, 12 - signed, slots}
}

const (
	allSigned = "ssssssssssss"
	allMissed = "mmmmmmmmmmmm"
)

func amongThree(t testing.TB) *State {
	return must(t, leased(t), PutRound{Version: 1, Schedule: []string{"alice", "x", "y"}})
}

// countTwice counts a window for the first and the last time.
func countTwice(t *testing.T, s *State, w Window) *State {
	return must(t, s, PutWindow{w}, SettleWindow{w})
}

func explainLast(s *State, cause OutageCause) Command {
	o := s.Round.Outages[len(s.Round.Outages)-1]
	return ExplainOutage{o.First, o.Index, Explanation{Cause: cause}}
}

func wantOutages(t *testing.T, s *State, want ...string) {
	t.Helper()
	var got []string
	for _, o := range s.Round.Outages {
		got = append(got, fmt.Sprintf("%d-%d %d x%d %s", o.First-3600, o.Last-3600, o.Missed, o.Repeats+1, o.Cause))
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestARunOfMissesIsOneRecord(t *testing.T) {
	s := must(t, amongThree(t), PutWindow{aliceIn(0, "ssssssssssmm")}, PutWindow{aliceIn(1, allMissed)})
	s = must(t, s, explainLast(s, OutageSigner), PutWindow{aliceIn(2, "mmmsssssssss")}, PutWindow{aliceIn(3, "msssssssssss")})
	wantOutages(t, s, "10-74 17 x1 signer", "108-108 1 x1 ")

	wantOutages(t, must(t, s, explainLast(s, OutageFailover)), "10-74 17 x1 signer", "108-108 1 x1 failover")
	s = must(t, s, explainLast(s, OutageSigner))
	wantOutages(t, s, "10-108 18 x2 signer")

	s = must(t, s, PutWindow{aliceIn(40, allMissed)})
	wantOutages(t, must(t, s, explainLast(s, OutageSigner)), "10-108 18 x2 signer", "1440-1451 12 x1 signer")
}

func TestRecordsFollowRecounts(t *testing.T) {
	s := must(t, amongThree(t), PutWindow{aliceIn(0, allSigned)}, PutWindow{aliceIn(1, allMissed)})
	stale := explainLast(s, OutageUnknown)
	s = must(t, s, explainLast(s, OutagePaused), SettleWindow{aliceIn(0, "ssssssmmmmmm")})
	wantOutages(t, s, "6-47 18 x1 paused")
	refuses(t, s, stale, explainLast(s, ""))

	s = must(t, s, explainLast(s, OutageChainLost), SettleWindow{aliceIn(1, allSigned)})
	wantOutages(t, s, "6-11 6 x1 chain_lost")
	wantOutages(t, must(t, s, SettleWindow{aliceIn(0, allSigned)}))
}

func TestAFilledGapIsExplainedAnew(t *testing.T) {
	gap := UncountedSlots{3600, 3671}
	s := must(t, amongThree(t), NoteGap{gap}, PutWindow{aliceIn(2, allMissed)})
	s = must(t, s, explainLast(s, OutageChainLost), FillGap{Gap: gap, Outages: Outages{{First: 3600, Last: 3647, Missed: 24}}})
	wantOutages(t, s, "0-83 36 x1 ")
}

func TestAMinorLossIsOnlyCounted(t *testing.T) {
	s := countTwice(t, amongThree(t), aliceIn(0, "ssssssssssmm"))
	s = must(t, s, explainLast(s, OutageMinor))
	for round := range maxWindows {
		if days := s.Round.Totals(); days[0].Minor != 2 || len(s.Round.Outages) != 1 {
			t.Fatalf("in round %d: got %+v and %+v, want 2 minor slots with their record", round, days, s.Round.Outages)
		}
		s = must(t, s, PutWindow{aliceIn(round+1, allSigned)})
	}
	if days := s.Round.Totals(); days[0].Minor != 2 || len(s.Round.Outages) != 0 {
		t.Errorf("got %+v and %+v, want 2 minor slots without a record", days, s.Round.Outages)
	}
}

func TestTheSmallestOldRecordMakesRoom(t *testing.T) {
	s := countTwice(t, must(t, amongThree(t), PutWindow{aliceIn(0, allMissed)}), aliceIn(2, "sssmmsssssss"))
	for i := range maxOutageRecords - 1 {
		slots := "sssmmmssssss"
		if i >= maxOutageRecords-newestOutageRecords {
			slots = "sssmssssssss"
		}
		s = countTwice(t, s, aliceIn(4+2*i, slots))
	}
	list := s.Round.Outages
	if minor := s.Round.Totals()[0].Minor; len(list) != maxOutageRecords || list[0].Missed != 12 || minor != 2 {
		t.Errorf("got %d records from %+v on, and %d minor slots; want only the one of 2 slots gone", len(list), list[0], minor)
	}
}

// Whatever is counted and counted again, the records and the minor slots add up to the totals.
func TestRecordsAddUp(t *testing.T) {
	start := amongThree(t)
	rapid.Check(t, func(t *rapid.T) {
		s := start
		marks := rapid.OneOf(rapid.SampledFrom([]string{allSigned, allMissed}), rapid.StringMatching(`[sm]{12}`))
		causes := rapid.SampledFrom([]OutageCause{OutageMinor, OutageFailover, OutageSigner})
		round := 0
		for range rapid.IntRange(1, 150).Draw(t, "steps") {
			var c Command = PutWindow{aliceIn(round, marks.Draw(t, "marks"))}
			switch step := rapid.IntRange(0, 3).Draw(t, "step"); {
			case step == 0 && len(s.Round.Outages) > 0:
				c = explainLast(s, causes.Draw(t, "cause"))
			case step == 1:
				c = SettleWindow{aliceIn(round-rapid.IntRange(1, 4).Draw(t, "back"), marks.Draw(t, "marks"))}
			default:
				round++
			}
			s, _ = s.Apply(stamp(s, c))
		}
		unaccounted := 0
		for _, d := range s.Round.Totals() {
			unaccounted += d.Missed - d.Minor
		}
		for i, o := range s.Round.Outages {
			if i > 0 && o.First <= s.Round.Outages[i-1].Last {
				t.Fatalf("the records overlap: %+v", s.Round.Outages)
			}
			if o.Cause != OutageMinor {
				unaccounted -= o.Missed
			}
		}
		if unaccounted != 0 {
			t.Fatalf("%d missed slots are in no record: %+v", unaccounted, s.Round)
		}
	})
}

func TestASignedWindowThatNeverBecameFinalIsCountedAgain(t *testing.T) {
	s := must(t, amongThree(t), PutWindow{aliceIn(0, allSigned)}, SettleWindow{aliceIn(0, allSigned)})
	s = must(t, s, PutWindow{aliceIn(1, "ssssssssssmm")})
	for round := range maxWindows + 1 {
		s = must(t, s, PutWindow{aliceIn(round+2, allSigned)})
	}
	wantOutages(t, s)
	want := []UncountedSlots{{aliceIn(1, "").First, aliceIn(3, "").First - 1}}
	if signed := s.Round.Totals()[0].Signed; !slices.Equal(s.Round.Gaps, want) || signed != 12*(maxWindows+1) {
		t.Errorf("got the gaps %v and %d signed slots, want %v left out", s.Round.Gaps, signed, want)
	}
}

func TestAWindowThatWasNotOursLeavesAGap(t *testing.T) {
	s := must(t, amongThree(t), PutWindow{aliceIn(0, allSigned)}, PutWindow{aliceIn(1, allMissed)})
	s = must(t, s, SettleWindow{Window{Producer: "alice", First: 3636, Slots: "............"}})
	if day := s.Round.Totals()[0]; !slices.Equal(s.Round.Gaps, []UncountedSlots{{3612, 3647}}) || day.Missed != 0 {
		t.Errorf("got the gaps %v and %+v, want the round left out", s.Round.Gaps, day)
	}
	wantOutages(t, s)
}

func TestAGapRemembersItsScheduleLongerThanTheHistory(t *testing.T) {
	s := amongThree(t)
	s.History[len(s.History)-1].At = chain.Slot(3000).UnixMilli()
	s = must(t, s, NoteGap{UncountedSlots{3600, 7199}})
	s.History = slices.Repeat([]Event{{At: chain.Slot(9000).UnixMilli()}}, maxHistory)
	if got := s.SameScheduleSince(); got != 3000 {
		t.Errorf("got slot %d, want 3000", got)
	}
	if got := must(t, s, PutRound{Version: 2, Schedule: []string{"alice"}}).SameScheduleSince(); got != 9000 {
		t.Errorf("got slot %d after a new schedule, want what the history tells", got)
	}
}

func TestDaysLastTenYearsAndStartFromTheStoredHours(t *testing.T) {
	const day = 24 * hour
	s := amongThree(t)
	for i := range int64(maxHours) { // as version 12 left them
		s.Round.Hours = append(s.Round.Hours, Hour{chain.EpochMillis + i*hour, 100, 99, 1})
	}
	before := s.Round.Totals()
	if want := (Day{At: chain.EpochMillis, Signed: 24 * 99, Missed: 24}); len(before) != 30 || before[0] != want {
		t.Fatalf("got %+v, want 30 days like %+v", before, want)
	}
	for i := range maxDays + maxHours {
		w := aliceIn(0, "ssssssssssms")
		w.First = chain.SlotAt(chain.EpochMillis + int64(30+i)*day)
		s = must(t, s, PutWindow{w})
		if i == maxDays-30 && !slices.Equal(s.Round.Totals()[:30], before) {
			t.Fatalf("after ten years, the first month is %+v, want %+v", s.Round.Totals()[:30], before)
		}
	}
	encoded := bytesOf(t, &State{Round: s.Round})
	if len(s.Round.Days) != maxDays || len(encoded) > 500<<10 {
		t.Errorf("got %d days in %d bytes, want %d in at most 500 KiB", len(s.Round.Days), len(encoded), maxDays)
	}
}

func TestVersion12KeepsNoRecords(t *testing.T) {
	s := amongThree(t)
	s.Level = 12
	for id, m := range s.Members {
		m.EntryVersion = 12
		s.Members[id] = m
	}
	for i := range maxHours + 1 {
		s = must(t, s, PutWindow{aliceIn(200*i, allMissed)})
	}
	if r := s.Round; s.Level != 12 || r.Outages != nil || r.Days != nil || r.RecordedSince != 0 {
		t.Errorf("got level %d, %d records and %d days, which version 12 cannot read", s.Level, len(r.Outages), len(r.Days))
	}
}
