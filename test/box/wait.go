package box

import (
	"context"
	"fmt"
	"testing"
	"time"

	"roundtable/drill/stall"
	"roundtable/internal/clock"
	"roundtable/test/kit"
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
	took, err := Await(t.Context(), t, d, what, f)
	if err != nil {
		t.Fatalf("%s: not within %v: %v", what, d, err)
	}
	return took
}

// Await polls until f returns no error, or the machine has run for d (see Ran). Polling slows down over time, because
// it takes more CPU than an idle cluster. A success that needed the stalls' extra time counts as an excuse.
func Await(
	ctx context.Context, t testing.TB, d time.Duration, what string, f func(context.Context) error,
) (time.Duration, error) {
	t.Helper()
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
	err := kit.Poll(ctx, 100*time.Millisecond, 500*time.Millisecond, func() error {
		if err := f(ctx); err == nil || ctx.Err() == nil || last == nil { // the timeout's own error would hide the cause
			last = err
		}
		return last
	})
	took := time.Since(since)
	if _, stalls := runningTime(Since(since)); err == nil && took > d && len(stalls) > 0 {
		failure := fmt.Sprintf("%s took %v, want at most %v", what, took.Round(time.Millisecond), d)
		logExcuse(t, stall.At(since), failure, stalls)
	}
	return took, err
}

// AwaitSlot lets the chain run until a slot.
func AwaitSlot(slot uint64) { time.Sleep(time.Until(slotTime(slot))) }
