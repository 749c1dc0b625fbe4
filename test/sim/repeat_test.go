package sim_test

import (
	"os"
	"testing"
)

// exact is set by a file that exact/overlay.sh adds, together with a Go runtime that leaves nothing to chance.
var exact bool

// TestRepeats runs seeds twice. With the overlay, every log entry and its time must be the same; without it, only the
// verdict. ROUNDTABLE_REPEATS sets the number of seeds.
func TestRepeats(t *testing.T) {
	t.Attr("ci", "core")
	seeds := repeatsByDefault
	if text := os.Getenv("ROUNDTABLE_REPEATS"); text != "" {
		seeds = number(t, text)
	}
	identical := 0
	for seed := uint64(1); seed <= seeds; seed++ {
		a, b := run(t, draw(seed, eventsPerSeed), options{}), run(t, draw(seed, eventsPerSeed), options{})
		switch {
		case a.class != b.class:
			t.Errorf("seed %d: got the verdict %q, and then %q", seed, a.class, b.class)
		case a.coarse == b.coarse && a.fine == b.fine:
			identical++
		case exact:
			t.Errorf("seed %d: the second run differs from the first", seed)
		}
	}
	t.Logf("%d of %d reruns are identical; with the overlay: %v", identical, seeds, exact)
}
