package api

import (
	"testing"
	"time"

	"roundtable/api/status"
	"roundtable/fsm"
)

func TestAFollowerRejoinsUntilAnEntryArrives(t *testing.T) {
	for name, c := range map[string]struct {
		absent, back int // seconds
		entries      uint64
		leading      bool
		want         bool
	}{
		"just back":         {absent: 15, back: 5, want: true},
		"still absent":      {absent: 15},
		"the first batch":   {absent: 15, back: 1, entries: 1, want: true},
		"an entry arrived":  {absent: 15, back: 5, entries: 1},
		"no entry for long": {absent: 15, back: 15},
		"an election":       {absent: 2, back: 1},
		"the new leader":    {absent: 15, back: 1, leading: true},
	} {
		var w rejoinWatch
		s := &status.Snapshot{Now: time.Unix(1_800_000_000, 0), State: &fsm.State{Index: 7}}
		pass := func(seconds int) {
			for range seconds {
				s.Now = s.Now.Add(time.Second)
				w.observe(s)
			}
		}
		pass(c.absent)
		if c.back > 0 {
			s.Leader = "b"
		}
		s.Leading = c.leading
		s.State.Index += c.entries
		pass(c.back)
		if got := w.rejoining(s); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

// Otherwise leaders that come and go without committing anything would keep restarting the outage's grace period.
func TestAFollowerRejoinsOnceWithTheSameState(t *testing.T) {
	var w rejoinWatch
	s := &status.Snapshot{Now: time.Unix(1_800_000_000, 0), State: &fsm.State{Index: 7}}
	pass := func(leader string, seconds int) {
		s.Leader = leader
		for range seconds {
			s.Now = s.Now.Add(time.Second)
			w.observe(s)
		}
	}
	for i, c := range []struct {
		index uint64
		want  bool
	}{{7, true}, {7, false}, {7, false}, {8, true}} {
		s.State.Index = c.index
		pass("", 8)
		pass("b", 8)
		if got := w.rejoining(s); got != c.want {
			t.Errorf("return %d, at index %d: got %v, want %v", i+1, c.index, got, c.want)
		}
	}
}
