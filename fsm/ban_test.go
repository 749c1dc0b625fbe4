package fsm

import (
	"errors"
	"fmt"
	"testing"
)

func TestNoBanIsForgotten(t *testing.T) {
	const removals = maxBanned + 3
	s := withoutLease(t)
	for i := range removals {
		s = must(t, s, RemoveMember{ID: fmt.Sprintf("b%03d", i), Ban: true})
	}
	if len(s.Banned) != removals || s.Level < keptBansSince {
		t.Errorf("got %d bans in version %d, want %d in version %d", len(s.Banned), s.Level, removals, keptBansSince)
	}
	first := member("b", 0)
	first.ID = "b000"
	_, r := s.Apply(Entry{Index: s.Index + 1, At: 1, By: first.ID, Command: PutMember{first}})
	if !errors.Is(r.Err, ErrRemoved) {
		t.Errorf("the first removed member returns: got %v, want %v", r.Err, ErrRemoved)
	}
}
