package kit

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// A wait that times out must say what it saw, so these functions report the last observed state.
//
// The condition runs on the caller's goroutine, and is always checked once more after the limit has passed, so a pause
// of the test's process cannot fail a wait. Inside a testing/synctest bubble, limits are in virtual time.

// The bounds of the interval between two checks.
const (
	minInterval = time.Millisecond
	maxInterval = 20 * time.Millisecond
)

// Await waits until check returns nil. Otherwise it ends the test with the last error, which should describe the state.
func Await(t TB, limit time.Duration, what string, check func() error) {
	t.Helper()
	if err := WaitFor(limit, what, check); err != nil {
		t.Fatalf("%v", err)
	}
}

// AwaitValue waits until ok accepts what observe returns, and returns that value. Otherwise it ends the test with the
// last.
func AwaitValue[T any](t TB, limit time.Duration, what string, observe func() T, ok func(T) bool) T {
	t.Helper()
	var last T
	if WaitFor(limit, what, func() error { last = observe(); return asError(ok(last)) }) != nil {
		t.Fatalf("%v", timeout(limit, what, fmt.Errorf("last observed: %+v", last)))
	}
	return last
}

// AwaitEqual waits until observe returns want.
func AwaitEqual[T comparable](t TB, limit time.Duration, what string, observe func() T, want T) {
	t.Helper()
	AwaitValue(t, limit, fmt.Sprintf("%s (want %+v)", what, want), observe, func(got T) bool { return got == want })
}

// AwaitTrue waits for a condition that has no state worth printing. Prefer Await, AwaitValue or AwaitEqual.
func AwaitTrue(t TB, limit time.Duration, what string, cond func() bool) {
	t.Helper()
	Await(t, limit, what, func() error { return asError(cond()) })
}

// AwaitWatched is AwaitValue for a source that announces its changes: watch returns the state, and a channel that is
// closed or receives when the state changes.
func AwaitWatched[T any](t TB, limit time.Duration, what string, watch func() (T, <-chan struct{}), ok func(T) bool) T {
	t.Helper()
	timer := time.NewTimer(limit)
	defer timer.Stop()
	for expired := false; ; {
		state, changed := watch()
		if ok(state) {
			return state
		}
		if expired {
			t.Fatalf("%v", timeout(limit, what, fmt.Errorf("last observed: %+v", state)))
			return state
		}
		select {
		case <-changed:
		case <-timer.C:
			expired = true
		}
	}
}

// WaitFor is Await for callers that must not end the test, such as other goroutines. Its error wraps the last one.
func WaitFor(limit time.Duration, what string, check func() error) error {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	if Poll(ctx, minInterval, maxInterval, check) == nil {
		return nil
	}
	if err := check(); err != nil {
		return timeout(limit, what, err)
	}
	return nil
}

// Poll calls check until it returns nil or ctx ends, and returns the last result. The interval between two calls is a
// tenth of the time waited so far, within the given bounds. It is the building block for waits with their own deadline.
func Poll(ctx context.Context, shortest, longest time.Duration, check func() error) error {
	for began := time.Now(); ; {
		err := check()
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(min(max(time.Since(began)/10, shortest), longest)):
		}
	}
}

var errFalse = errors.New("the condition is still false")

func asError(ok bool) error {
	if ok {
		return nil
	}
	return errFalse
}

func timeout(limit time.Duration, what string, last error) error {
	return fmt.Errorf("timed out after %v waiting for: %s: %w", limit, what, last)
}
