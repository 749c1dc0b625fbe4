// Package fsutil locks files and measures the free space of file systems.
//
// Linux has two kinds of advisory lock, which do not see each other. Roundtable's processes exclude each other with
// flock(2): see Lock and TryLock. nodeos uses the record locks of fcntl(2): see RecordLockHolder and TryRecordLock.
// A lock is released when its file is closed or its process exits.
package fsutil

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// Mode says whether others may hold a lock at the same time.
type Mode int

// The modes of a lock.
const (
	Exclusive Mode = unix.LOCK_EX
	Shared    Mode = unix.LOCK_SH
)

// ErrLocked matches the error for a lock held through another open file, in this or another process. After any other
// error, the lock's state is unknown.
var ErrLocked error = unix.EWOULDBLOCK

// lockPoll is the polling interval of a cancelable wait, since a blocking flock cannot be canceled.
const lockPoll = 50 * time.Millisecond

// TryLock locks an open file or folder without waiting. The error is the bare errno; see ErrLocked.
func TryLock(f *os.File, mode Mode) error { return flock(f, int(mode)|unix.LOCK_NB) }

// Lock locks an open file or folder, waiting until the lock is free or ctx ends.
func Lock(ctx context.Context, f *os.File, mode Mode) error {
	if ctx.Done() == nil {
		return flock(f, int(mode))
	}
	tick := time.NewTicker(lockPoll)
	defer tick.Stop()
	for {
		if err := TryLock(f, mode); !errors.Is(err, ErrLocked) {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
		}
	}
}

// TryLockPath opens an existing file or folder and locks it without waiting. Closing the result releases the lock.
// Errors are of type *fs.PathError, and may match ErrLocked or fs.ErrNotExist.
func TryLockPath(path string, mode Mode) (*os.File, error) {
	return openLocked(path, func(f *os.File) error { return TryLock(f, mode) })
}

// LockPath is like TryLockPath, but waits until the lock is free or ctx ends.
func LockPath(ctx context.Context, path string, mode Mode) (*os.File, error) {
	return openLocked(path, func(f *os.File) error { return Lock(ctx, f, mode) })
}

func openLocked(path string, lock func(*os.File) error) (*os.File, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	if err := lock(f); err != nil {
		_ = f.Close()
		return nil, &fs.PathError{Op: "lock", Path: path, Err: err}
	}
	return f, nil
}

func flock(f *os.File, how int) error {
	return withFD(f, func(fd uintptr) error { return unix.Flock(int(fd), how) })
}

// TryRecordLock takes an exclusive record lock on the whole of a file that is open for writing, without waiting.
// The lock belongs to the open file, so it also conflicts with other locks of this process. See ErrLocked.
func TryRecordLock(f *os.File) error {
	return withFD(f, func(fd uintptr) error {
		return unix.FcntlFlock(fd, unix.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_WRLCK})
	})
}

// RecordLockHolder reports whether any part of a file has a record lock, without taking one. A missing file has none.
// The pid is 0 or less if the holder is in another PID namespace, or if TryRecordLock took the lock.
func RecordLockHolder(path string) (pid int, held bool, err error) {
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, false, nil
	}
	if err != nil {
		return 0, false, err
	}
	defer f.Close()
	lock := unix.Flock_t{Type: unix.F_WRLCK}
	if err := withFD(f, func(fd uintptr) error { return unix.FcntlFlock(fd, unix.F_GETLK, &lock) }); err != nil {
		return 0, false, &fs.PathError{Op: "test the lock of", Path: path, Err: err}
	}
	if lock.Type == unix.F_UNLCK {
		return 0, false, nil
	}
	return int(lock.Pid), true, nil
}

// withFD runs a system call on f's descriptor, which stays valid even if f is closed concurrently.
func withFD(f *os.File, call func(fd uintptr) error) error {
	conn, err := f.SyscallConn()
	if err != nil {
		return err
	}
	var callErr error
	if err := conn.Control(func(fd uintptr) { callErr = ignoringEINTR(func() error { return call(fd) }) }); err != nil {
		return fmt.Errorf("%s: %w", f.Name(), err)
	}
	return callErr
}

// ignoringEINTR repeats a system call for as long as signals interrupt it.
func ignoringEINTR(call func() error) error {
	for {
		if err := call(); !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}
