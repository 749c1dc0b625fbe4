package cluster

import (
	"errors"
	"testing"

	"roundtable/fsm"
)

func TestDeprecatedWithKey(t *testing.T) {
	c := newGroup(t, 1).leader()
	first := propose(t, c, alarm("a"), WithKey("k"))
	if again, err := c.Propose(t.Context(), alarm("a"), WithKey("k")); err != nil || again != first {
		t.Errorf("repeated at index %d, want %d: %v", again, first, err)
	}
}

func TestDeprecatedErrEntryVersion(t *testing.T) {
	s := fsm.New()
	s.Members["old"] = fsm.Member{ID: "old", EntryVersion: fsm.MinEntryVersion}
	if err := s.Understood(fsm.SetMember{ID: "old", Paused: new(true)}); !errors.Is(err, ErrEntryVersion) {
		t.Errorf("a command that is too new: %v", err)
	}
}
