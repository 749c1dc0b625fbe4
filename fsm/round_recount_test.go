package fsm

import (
	"errors"
	"slices"
	"testing"

	"roundtable/chain"
)

func refuses(t *testing.T, s *State, commands ...Command) {
	t.Helper()
	for _, c := range commands {
		if _, r := s.Apply(Entry{Index: s.Index + 1, Command: c}); !errors.Is(r.Err, ErrRound) {
			t.Errorf("%T%+v: got %v, want %v", c, c, r.Err, ErrRound)
		}
	}
}

func TestAFinalWindowReplacesTheFirstCount(t *testing.T) {
	signed, missed := Window{"alice", 1200, 12, 12, 0, "ssssssssssss"}, Window{"alice", 1200, 12, 0, 12, "mmmmmmmmmmmm"}
	refuses(t, withoutLease(t), SettleWindow{missed})
	s := must(t, must(t, withoutLease(t), PutWindow{signed}), SettleWindow{missed})
	if h := s.Round.Hours[0]; h.Due != 12 || h.Missed != 12 || !s.Round.IsFinal(1200) {
		t.Errorf("got round %+v, want 12 slots due and missed in the hour, and window 1200 final", s.Round)
	}
	refuses(t, s, PutWindow{signed}, SettleWindow{missed})
	for i := range chain.Slot(2 * maxWindows) {
		signed.First = 1212 + 12*i
		s = must(t, must(t, s, PutWindow{signed}), SettleWindow{signed})
	}
	if len(s.Round.Final) != maxWindows {
		t.Errorf("%d windows are marked as final", len(s.Round.Final))
	}
}

func TestAGapIsFilledOnce(t *testing.T) {
	s := must(t, withoutLease(t), PutWindow{Window{"alice", 1200, 12, 12, 0, ""}})
	refuses(t, s, NoteGap{UncountedSlots{1200, 1211}}, NoteGap{UncountedSlots{1213, 1223}}, NoteGap{})
	s = must(t, must(t, s, NoteGap{UncountedSlots{1212, 1235}}), NoteGap{UncountedSlots{1236, 1259}})
	at := chain.Slot(1224).UnixMilli() / hour * hour
	fill := FillGap{Gap: UncountedSlots{1224, 1235}, Hours: []Hour{{at, 12, 0, 12}}}
	refuses(t, s, PutWindow{Window{"alice", 1224, 12, 12, 0, ""}}, FillGap{Gap: fill.Gap, Hours: []Hour{{at + hour, 12, 0, 12}}})
	s = must(t, s, fill)
	if !slices.Equal(s.Round.Gaps, []UncountedSlots{{1212, 1223}, {1236, 1259}}) || s.Round.Hours[0].Missed != 12 || s.Round.IsUncounted(1224) {
		t.Errorf("got round %+v, want gaps 1212-1223 and 1236-1259, 12 slots missed, and 1224 counted", s.Round)
	}
	refuses(t, s, fill, NoteGap{UncountedSlots{1224, 1235}})
}
