package fsm

import (
	"errors"
	"testing"
)

func TestFinalizeUpgrade(t *testing.T) {
	s, seen := New(), map[string]string{}
	for _, id := range []string{"a", "b"} {
		m := member(id, 0)
		m.EntryVersion, seen[id] = 5, m.Incarnation
		s = must(t, s, PutMember{m})
	}
	finalize := FinalizeUpgrade{Version: 6, Members: seen}
	if err := s.CheckAllCanDecode(finalize); err != nil || s.VersionInUse() != 5 || s.CheckAllCanDecode(NoteGap{}) == nil {
		t.Fatalf("before: %v, version %d", err, s.VersionInUse())
	}
	if err := s.CheckAllCanDecode(FinalizeUpgrade{Version: EntryVersion + 1, Members: seen}); !errors.Is(err, ErrNotYet) {
		t.Errorf("a version that this program cannot read: %v", err)
	}
	for _, m := range []Member{member("b", 1), member("c", 0)} { // restarted or joined since the check
		m.EntryVersion = 5
		changed := must(t, s, PutMember{m})
		if err := changed.CheckAllCanDecode(finalize); !errors.Is(err, ErrNotYet) {
			t.Errorf("%s was not seen: %v", m.ID, err)
		}
		if got := must(t, changed, finalize).Members[m.ID].EntryVersion; got != 5 {
			t.Errorf("the record of %s was raised to %d", m.ID, got)
		}
	}
	after := must(t, s, finalize)
	if after.Level != 6 || after.EntryVersion() != 6 || s.EntryVersion() != 5 {
		t.Errorf("level %d, version %d; the former state has %d", after.Level, after.EntryVersion(), s.EntryVersion())
	}
}
