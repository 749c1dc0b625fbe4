package fsm

import (
	"errors"
	"maps"
	"testing"
)

// upgradedStandbys has given b and c a new version.
func upgradedStandbys(t *testing.T) *State {
	t.Helper()
	return play(t, must(t, withVersions(t), upgrade()),
		"stage a b c", "ok a", "ok b", "ok c", "switch b", "ok b", "switch c", "ok c")
}

func TestAnUndoneRolloutLeavesTheVersionOnTrial(t *testing.T) {
	upgraded := must(t, play(t, upgradedStandbys(t), "cancel"), PutHome{"b", NodeReport{Tag: "v2.0.0", Config: "c1"}})
	want := upgraded.TrialOf("b")
	if want.Operation != newest(t, upgraded).ID || want.Tag != "v2.0.0" || want.Config != "c1" || want.Failed {
		t.Fatalf("got the trial %+v, want that of the upgrade", want)
	}
	for _, script := range []string{
		"restart b, bad b no, undo b ! x, ok b, failed", "restart b, ok b, crash b, undo b ! x, ok b, failed",
	} {
		s := playRollout(t, upgraded, script)
		if got := s.TrialOf("b"); got != want {
			t.Errorf("after %q: got the trial %+v, want %+v", script, got, want)
		}
		older := *s
		older.Level, older.Members = crashSince, maps.Clone(s.Members)
		older.Members["a"] = Member{ID: "a", EntryVersion: crashSince}
		if got := older.TrialOf("b"); got != want {
			t.Errorf("after %q, at entry version 9: got the trial %+v, want %+v", script, got, want)
		}
	}
}

func TestATrialFailsOnAllNodesWithTheChange(t *testing.T) {
	for name, c := range map[string]struct {
		script []string
		want   bool
	}{
		"another node crashes":  {[]string{"crash b", "failed"}, true},
		"production goes wrong": {[]string{"hand", "verdict b", "failed"}, true},
		"the old host dies":     {[]string{"hand", "failed"}, false},
		"an operator cancels":   {[]string{"hand", "cancel"}, false},
	} {
		s := play(t, upgradedStandbys(t), c.script...)
		if got := s.TrialOf("c"); got.Operation == 0 || got.Failed != c.want || s.TrialOf("a") != (Trial{}) {
			t.Errorf("%s: got the trials %+v and %+v, want only one, failed: %t", name, got, s.TrialOf("a"), c.want)
		}
	}
}

func TestOnlyTheCurrentTrialCanEnd(t *testing.T) {
	s := upgradedStandbys(t)
	id := newest(t, s).ID
	if _, r := s.Apply(stamp(s, EndTrial{Member: "b", Operation: id - 1})); !errors.Is(r.Err, ErrStep) {
		t.Errorf("the end of an earlier trial: got %v, want %v", r.Err, ErrStep)
	}
	if got := must(t, s, EndTrial{Member: "b", Operation: id}).TrialOf("b"); got != (Trial{}) {
		t.Errorf("got the trial %+v, want none", got)
	}
}
