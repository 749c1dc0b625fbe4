// Package stuck stops waiting for calls that may never return, such as any system call on a network share whose server
// is gone. No context interrupts those, so the call is abandoned: it keeps its thread until the kernel lets it go.
//
// Each call has a name, usually a path. Further calls of that name are held back while one is abandoned, so that
// threads do not pile up, and Abandoned lists the names for an alert. Read Call first, then Try.
//
// A whole process can be stuck too: hang.go tells a nodeos that hangs from one that works silently.
package stuck

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"runtime/debug"
	"sync"
	"time"

	"roundtable/internal/clock"
)

// ErrNoAnswer matches the error of a call that was abandoned, or held back behind one.
var ErrNoAnswer = errors.New("the file system does not answer")

// Hint is the advice for ErrNoAnswer.
const Hint = "bring back the disk or the server of the network share, or unmount it with umount -f"

const (
	// Grace is how long a call that obeys its context needs to return, unless it has to stop a process.
	Grace = time.Second
	// tryLimit is how long Try waits, besides Grace.
	tryLimit     = 4 * time.Second
	pollInterval = 250 * time.Millisecond
)

// Call returns the result of f. If f is still running grace after ctx has ended, Call abandons it and returns an error
// that matches ErrNoAnswer. f may go on at any later time, so it must check ctx before each effect, and must not write
// to the caller's variables. While Blocked(name), Call waits before it starts f. A panic of f continues in the caller.
func Call[T any](ctx context.Context, name string, grace time.Duration, f func() (T, error)) (T, error) {
	var none T
	for Blocked(name) {
		if clock.Sleep(ctx, pollInterval) != nil {
			return none, ErrNoAnswer
		}
	}
	earlier := pending(name)
	var value T
	var err error
	var panicked string
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer func() {
			if v := recover(); v != nil {
				panicked = fmt.Sprintf("%v\n\n%s", v, debug.Stack())
			}
		}()
		value, err = f()
	}()
	select {
	case <-done:
	case <-ctx.Done():
	}
	if !Await(name, done, grace) {
		go func() {
			<-done
			if panicked != "" {
				slog.Error("an abandoned call panicked", "name", name, "panic", panicked)
			}
		}()
		return none, ErrNoAnswer
	}
	if panicked != "" {
		panic(panicked)
	}
	forget(name, earlier...) // they wait for a file system that has been replaced
	return value, err
}

// Await reports whether done is closed within limit. If not, name counts as abandoned until it is.
func Await(name string, done <-chan struct{}, limit time.Duration) bool {
	timer := time.NewTimer(limit)
	defer timer.Stop()
	select {
	case <-done:
		return true
	case <-timer.C:
	}
	c := abandon(name)
	go func() {
		<-done
		forget(name, c)
	}()
	return false
}

// Try is Call for a brief look at a path, such as a stat or the reading of a small file. It waits five seconds, and not
// at all while the path is blocked. The error is then a *fs.PathError.
func Try[T any](path string, f func() (T, error)) (T, error) {
	noAnswer := &fs.PathError{Op: "access", Path: path, Err: ErrNoAnswer}
	if Blocked(path) {
		var none T
		return none, noAnswer
	}
	ctx, cancel := context.WithTimeout(context.Background(), tryLimit)
	defer cancel()
	value, err := Call(ctx, path, Grace, f)
	if err == ErrNoAnswer { //nolint:errorlint // Call's own error, not one that f has wrapped
		return value, noAnswer
	}
	return value, err
}

// Stat is os.Stat within the limit of Try.
func Stat(path string) (fs.FileInfo, error) {
	return Try(path, func() (fs.FileInfo, error) { return os.Stat(path) })
}

// Cache keeps the last answer for each path, to stand in while the path does not answer. The zero value is ready.
type Cache[T any] struct{ answers sync.Map }

// Get returns the result of read, as Try does, or else the last one. known is false if the path has never answered.
func (c *Cache[T]) Get(path string, read func() T) (value T, known bool) {
	value, err := Try(path, func() (T, error) { return read(), nil })
	if err == nil {
		c.answers.Store(path, value)
		return value, true
	}
	last, _ := c.answers.Load(path)
	value, known = last.(T)
	return value, known
}
