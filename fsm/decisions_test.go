package fsm

import (
	"errors"
	"slices"
	"testing"
)

// afterSweeps returns the state after more operations than its list holds.
func afterSweeps(t *testing.T, s *State) *State {
	t.Helper()
	for range 2 * maxOperations {
		sweep := startTask(KindSweep)
		sweep.Deadline = stamp(s, nil).At + 60_000
		s = play(t, must(t, s, sweep), "sweep b", "ok b", "done")
	}
	return s
}

func TestDecisionsOutlastTheListOfOperations(t *testing.T) {
	s := playRollout(t, withBackup(t), "restart b, ok b, cancel")
	canceled := newest(t, s).ID
	s = afterSweeps(t, s)
	if got := len(s.Decisions); got != 1 || s.Decisions[0].ID != canceled || len(s.Operations) > maxOperations+1 {
		t.Fatalf("got %d decisions and %d operations, want only rollout %d and a full list", got, len(s.Operations), canceled)
	}
	for range 3 * maxBackoffFailures {
		s = playRollout(t, s, "failed")
	}
	s = afterSweeps(t, s)
	if got := len(s.Decisions); got > maxBackoffFailures+2 {
		t.Errorf("got %d decisions, want newer rollouts to replace older ones", got)
	}
}

func TestAFirstFailureIsNotForgotten(t *testing.T) {
	const cured = "restart b, bad b slow, undo b ! x, ok b, failed"
	s := playRollout(t, afterSweeps(t, playRollout(t, withBackup(t), cured)), cured)
	if got := s.Homes["b"].RefusedConfig; got != "c2" {
		t.Errorf("got refused configuration %q, want c2", got)
	}
}

// restoreOnce plays an automatic restore of b's node, and returns the first refusal.
func restoreOnce(t *testing.T, s *State, prompt bool) (*State, error) {
	t.Helper()
	start := stamp(s, startTask(KindRestore, func(t *Task) { t.Auto, t.Prompt = true, prompt }))
	start.By = "b"
	s, r := s.Apply(start)
	if r.Err != nil {
		return s, r.Err
	}
	return play(t, s, "fetch b", "ok b", "replace b", "ok b", "done"), nil
}

func TestTheBudgetOfRestoresOutlastsTheList(t *testing.T) {
	s := withBackup(t)
	var err error
	for n := range maxPromptRestores {
		if s, err = restoreOnce(t, s, true); err != nil {
			t.Fatalf("restore %d: got %v, want it accepted", n+1, err)
		}
	}
	if _, err = restoreOnce(t, afterSweeps(t, s), true); !errors.Is(err, ErrBackup) {
		t.Errorf("beyond the budget: got %v, want %v", err, ErrBackup)
	}
}

func TestAClusterAtVersion8KeepsItsRules(t *testing.T) {
	s := new(*withBackup(t))
	s.Level, s.Series = 8, nil // the backup was made at the newest version
	for id, m := range s.Members {
		m.EntryVersion = 8
		s.Members = withKey(s.Members, id, m)
	}
	var prompt []bool
	for range maxPromptRestores {
		prompt = append(prompt, s.MayRestorePromptly("b", stamp(s, nil).At))
		s, _ = restoreOnce(t, s, prompt[len(prompt)-1]) // it fails the test if a restore is accepted and cannot begin
	}
	if want := []bool{true, true, false}; !slices.Equal(prompt, want) {
		t.Errorf("got prompt restores %v, want %v", prompt, want)
	}
	s = afterSweeps(t, playRollout(t, s, "restart b, bad b crashed, undo b ! x, ok b, failed"))
	if s.Level > 8 || len(s.Decisions) > 0 || s.Homes["b"].RefusedConfig != "" {
		t.Errorf("got level %d, %d decisions and refused %q, want what version 8 gives", s.Level, len(s.Decisions), s.Homes["b"].RefusedConfig)
	}
}
