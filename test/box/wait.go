package box

import (
	"context"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/clock"
)

// maxExtension limits how much stalls can prolong a wait, so that a test on a hopeless machine still ends.
const maxExtension = 2 * time.Minute

// Must ends the test if there is an error.
func Must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Eventually is Await that fails the test, and returns the elapsed time.
func Eventually(t *testing.T, d time.Duration, what string, f func(context.Context) error) time.Duration {
	t.Helper()
	took, err := Await(t.Context(), d, f)
	if err != nil {
		t.Fatalf("%s: not within %v: %v", what, d, err)
	}
	return took
}

// Await polls until f returns no error, or the machine has run for d: its stalls do not count. Polling slows down over
// time, because it takes more CPU than an idle cluster.
func Await(ctx context.Context, d time.Duration, f func(context.Context) error) (time.Duration, error) {
	since := time.Now()
	ctx, cancel := context.WithTimeout(ctx, d+maxExtension)
	defer cancel()
	go func() {
		defer cancel()
		for left := d; left > 0; left = d - Ran(since) {
			if clock.Sleep(ctx, max(left, 10*time.Millisecond)) != nil {
				return
			}
		}
	}()
	var last error
	for {
		err := f(ctx)
		if err == nil {
			return time.Since(since), nil
		}
		if ctx.Err() == nil || last == nil { // the timeout's own error would hide the cause
			last = err
		}
		if clock.Sleep(ctx, min(max(time.Since(since)/10, 100*time.Millisecond), 500*time.Millisecond)) != nil {
			return time.Since(since), last
		}
	}
}

// AwaitSlot lets the chain run until a slot.
func AwaitSlot(slot uint64) { time.Sleep(time.Until(time.UnixMilli(chain.Slot(slot).UnixMilli()))) }
