package box

import (
	"context"
	"fmt"
	"testing"
	"time"

	"roundtable/clock"
	"roundtable/test/poll"
)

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
	began := time.Now()
	took, err := Await(t.Context(), d, f)
	if err != nil {
		t.Fatalf("%s: not within %v: %v", what, d, err)
	}
	if _, stalls := runningTime(Since(began)); took > d && len(stalls) > 0 {
		logExcuse(t, began, fmt.Sprintf("%s took %v, want at most %v", what, took.Round(time.Millisecond), d), stalls)
	}
	return took
}

// Await polls until f returns no error, or the machine has run for d (see Ran). Polling slows down over time, because
// it takes more CPU than an idle cluster.
func Await(ctx context.Context, d time.Duration, f func(context.Context) error) (time.Duration, error) {
	since := time.Now()
	ctx, cancel := context.WithCancel(ctx)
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
	err := poll.Loop(ctx, 100*time.Millisecond, 500*time.Millisecond, func() error {
		if err := f(ctx); err == nil || ctx.Err() == nil || last == nil { // the timeout's own error would hide the cause
			last = err
		}
		return last
	})
	return time.Since(since), err
}

// AwaitSlot lets the chain run until a slot.
func AwaitSlot(slot uint64) { time.Sleep(time.Until(slotTime(slot))) }
