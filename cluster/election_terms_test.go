package cluster

import (
	"testing"
	"time"
)

// TestElectionsOfTheLastMinute counts terms, including several between two looks, and forgets old ones.
func TestElectionsOfTheLastMinute(t *testing.T) {
	var terms terms
	begin := time.Unix(1000, 0)
	for _, c := range []struct {
		after time.Duration
		term  uint64
		want  int
	}{
		{0, 7, 0}, {time.Second, 7, 0}, {2 * time.Second, 8, 1}, {10 * time.Second, 12, 5}, {61 * time.Second, 12, 5}, {63 * time.Second, 12, 4}, {80 * time.Second, 13, 1},
	} {
		terms.observe(c.term, begin.Add(c.after))
		if n := terms.recent(); n != c.want {
			t.Errorf("after %v, term %d: %d elections, want %d", c.after, c.term, n, c.want)
		}
	}
}

// A member that was stopped or cut off learns at once of all terms that it missed, however old they are.
func TestMissedTermsCountAsOneElection(t *testing.T) {
	var terms terms
	begin := time.Unix(1000, 0)
	terms.observe(7, begin)
	for i, term := range []uint64{40, 90} {
		terms.observe(term, begin.Add(time.Second+time.Duration(i)*time.Hour))
		if got := terms.recent(); got != 1 {
			t.Errorf("term %d: got %d elections, want 1", term, got)
		}
	}
}
