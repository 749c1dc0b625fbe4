package fsm

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"roundtable/chain"
)

func critical(name, subject string) RaiseAlarm {
	return RaiseAlarm{Name: name, Subject: subject, Details: Details{Critical: true}}
}

func returned(subject string) NoteIncident {
	return NoteIncident{Name: MemberBack, Subject: subject, Since: 3000, Until: 9000}
}

func missedWindow(first chain.Slot, missed int) Window {
	return Window{Producer: "alice", First: first, Due: 12, Signed: 12 - missed, Missed: missed}
}

// floods each write at least one line. i counts from 0.
var floods = map[string]func(s *State, i int) []Command{
	"operations": func(s *State, _ int) []Command {
		start := StartOperation{Name: KindHandoff, Handoff: &Handoff{To: "c", When: "now"}, Deadline: int64(s.Index+9) * 1000}
		return []Command{start, FinishOperation{ID: s.Index + 1, Step: StepValidate, Outcome: Failed}}
	},
	"warnings":       func(_ *State, i int) []Command { return []Command{alarmOf("join", fmt.Sprint(i), "")} },
	"other critical": func(_ *State, i int) []Command { return []Command{critical("superseded", fmt.Sprint(i))} },
	"same critical":  func(*State, int) []Command { return []Command{critical("doubled", "bob")} },
	"missed slots": func(s *State, _ int) []Command {
		return []Command{PutWindow{missedWindow(s.Round.NextUncounted()+1200, 1)}}
	},
	"lost members": func(*State, int) []Command { return []Command{lost("c"), returned("c")} },
}

func TestFloodsEvictNoIncident(t *testing.T) {
	for name, flood := range floods {
		t.Run(name, func(t *testing.T) {
			s := leased(t)
			first := chain.SlotAt(946_684_800_000 + 600_000).WindowFirst()
			from := s.Index
			for _, c := range []Command{
				critical("doubled", "alice"), alarmOf("dirty", "b", ""), failoverTo(s, "b"), PutWindow{missedWindow(first, 5)},
				lost("a"), SettleWindow{missedWindow(first, 2)}, returned("a"),
			} {
				e := stamp(s, c)
				e.At = first.UnixMilli()
				s, _ = s.Apply(e)
			}
			until := s.Index
			for i := range maxHistory + maxRetained {
				s = must(t, s, flood(s, i)...)
			}
			var got []string
			for _, e := range s.History {
				if from < e.Index && e.Index <= until {
					got = append(got, e.Kind)
				}
			}
			want := []string{"alarm.doubled", "alarm.dirty", "lease.granted", MemberLost, "round.corrected", MemberBack}
			if !slices.Equal(got, want) {
				t.Errorf("retained %v, want %v", got, want)
			}
			if recent, complete := s.RecentHistory(); complete || len(recent) != maxHistory || recent[0].Index < s.Index-maxHistory {
				t.Errorf("%d recent lines from entry %d of %d, complete %v", len(recent), recent[0].Index, s.Index, complete)
			}
		})
	}
}

// An older program drops the oldest line whatever it is, and the replicas must not differ.
func TestNothingIsRetainedBelowVersion6(t *testing.T) {
	s := must(t, leased(t), alarmOf("doubled", "alice", ""))
	for i := range maxHistory {
		s = must(t, s, floods["warnings"](s, i)...)
	}
	if s.Level >= detailsVersion || len(s.History) != maxHistory || s.History[0].Kind != "alarm.join" {
		t.Fatalf("level %d, %d lines from %+v", s.Level, len(s.History), s.History[0])
	}
	if bytes.Contains(bytesOf(t, s), []byte(`"data"`)) {
		t.Fatal("an older program cannot read the snapshot")
	}
}

// Whatever the order of lines: the bound holds, no loss outlives its return, and no count outlives its correction.
func TestRetainedLinesStayConsistent(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var all, kept []Event
		away := map[string]bool{}
		for i, n := range rapid.SliceOfN(rapid.IntRange(0, 5*3*50-1), 300, 300).Draw(t, "lines") {
			id, first := string(rune('a'+n/5%3)), chain.Slot(n/15*12)
			e := Event{Index: uint64(i), At: first.UnixMilli(), Since: first.UnixMilli(), Subject: id}
			switch n % 5 {
			case 0:
				e.Kind, e.Data = "lease.granted", Details{Cause: CauseFailover, Lost: id}
			case 1:
				e.Kind, e.Data = "round.missed", Details{First: first, Last: first + 11}
			case 2:
				e.Kind, e.Data.Critical = fmt.Sprint("alarm.", n%7), n%2 == 0
			default:
				e.Kind = map[bool]string{false: MemberLost, true: MemberBack}[away[id]]
				away[id] = !away[id]
			}
			all, kept = append(all, e), retain(append(kept, e))
		}
		sorted := slices.IsSortedFunc(kept, func(a, b Event) int { return cmp.Compare(a.Index, b.Index) })
		if len(kept) > maxRetained || !sorted {
			t.Fatalf("%d lines: %v", len(kept), kept)
		}
		for _, e := range kept {
			later := all[e.Index+1:]
			end := slices.IndexFunc(later, func(o Event) bool { return o.Kind == MemberBack && o.Subject == e.Subject })
			if e.Kind == MemberLost && end >= 0 && !slices.Contains(kept, later[end]) {
				t.Fatalf("%+v has lost its end %+v", e, later[end])
			}
			if e.Kind == "round.missed" && slices.ContainsFunc(later, func(o Event) bool { return o.Data == e.Data }) {
				t.Fatalf("%+v has outlived its correction", e)
			}
		}
	})
}
