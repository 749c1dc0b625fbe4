package box

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"roundtable/drill/stall"
)

// monitor runs from its first use until the process ends.
var monitor = sync.OnceValue(func() *stall.Monitor {
	m, err := stall.Watch("") // next to the sandboxes
	if err != nil {
		panic(err)
	}
	return m
})

// stallsSince is a variable for this package's tests.
var stallsSince = func(t time.Time) []stall.Stall { return monitor().Since(t) }

// WatchStalls starts to measure the machine's stalls, which excuse missed slots and delays but never a safety violation.
// New calls it; a test without a Box must call it before the time that it judges.
func WatchStalls() { monitor() }

// Ran returns the time since an instant, without the machine's stalls.
func Ran(since time.Time) time.Duration {
	ran := time.Since(since)
	for _, s := range stallsSince(since) {
		ran -= min(s.To.Sub(s.From), s.To.Sub(since))
	}
	return max(0, ran)
}

// Unexcused returns the missed slots that no stall explains, and logs the others.
func Unexcused(t testing.TB, missed []uint64) []uint64 {
	t.Helper()
	for _, s := range stallsSince(time.Time{}) {
		left := stall.Unexplained(missed, []stall.Stall{s})
		if n := len(missed) - len(left); n > 0 {
			t.Logf("excused: %d of the missed slots %v, because %v", n, missed, s)
		}
		missed = left
	}
	return missed
}

// ErrorUnlessStalled reports a failure that a stall can also cause, such as a failover, an election or an alert that
// the test did not ask for. If the machine has stalled since the given time, it is only logged.
func ErrorUnlessStalled(t testing.TB, since time.Time, format string, args ...any) {
	t.Helper()
	if stalls := stallsSince(since); len(stalls) > 0 {
		t.Logf("excused: %s, because %v", fmt.Sprintf(format, args...), stalls)
		return
	}
	t.Errorf(format, args...)
}

var onlyMissed = regexp.MustCompile(`^! +\d+ of the last \d+ slots were missed.*\n\n`)

// Healthy returns an error while the output of `roundtable status` has an alert. The one for missed slots lasts longer
// than a test, so it is judged at once.
func Healthy(t testing.TB, since time.Time, status string) error {
	t.Helper()
	if alert := onlyMissed.FindString(status); alert != "" {
		ErrorUnlessStalled(t, since, "status shows %q", alert)
	} else if !strings.Contains(status, "ok: nothing is wrong\n") {
		return errors.New(status)
	}
	return nil
}
