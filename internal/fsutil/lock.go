// Package fsutil has the helpers for files and paths. It locks files (lock.go), measures free space (space.go), checks
// that a secret's file is private (access.go), follows symbolic links (symlinks.go), and resolves the paths that users
// write (user_path.go).
//
// Linux has two kinds of advisory lock, which do not see each other. Roundtable's processes exclude each other with
// flock(2): see LockFile. nodeos uses the record locks of fcntl(2): see RecordLockHolder and LockFile.TryRecordLock.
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

// LockFile is an open file or folder that can be locked. A lock lasts until Close is called or the process exits.
type LockFile struct{ *os.File }

// OpenLockFile is like os.OpenFile. It takes no lock.
func OpenLockFile(path string, flag int, perm fs.FileMode) (*LockFile, error) {
	f, err := os.OpenFile(path, flag, perm)
	if err != nil {
		return nil, err
	}
	return &LockFile{f}, nil
}

// Close releases the file's locks and closes it. Closing alone would not be enough: every child process has a copy of
// the descriptor between fork and exec, and a lock lasts until the last copy is closed.
func (f *LockFile) Close() error {
	// These fail if the file system has no locks, and then there is nothing to release.
	_ = f.flock(unix.LOCK_UN)
	_ = f.setRecordLock(unix.F_UNLCK)
	return f.File.Close()
}

// TryLock locks the file without waiting. The error is the bare errno; see ErrLocked.
func (f *LockFile) TryLock(mode Mode) error { return f.flock(int(mode) | unix.LOCK_NB) }

// Lock locks the file, waiting until the lock is free or ctx ends.
func (f *LockFile) Lock(ctx context.Context, mode Mode) error {
	if ctx.Done() == nil {
		return f.flock(int(mode))
	}
	tick := time.NewTicker(lockPoll)
	defer tick.Stop()
	for {
		if err := f.TryLock(mode); !errors.Is(err, ErrLocked) {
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
func TryLockPath(path string, mode Mode) (*LockFile, error) {
	return openLocked(path, func(f *LockFile) error { return f.TryLock(mode) })
}

// LockPath is like TryLockPath, but waits until the lock is free or ctx ends.
func LockPath(ctx context.Context, path string, mode Mode) (*LockFile, error) {
	return openLocked(path, func(f *LockFile) error { return f.Lock(ctx, mode) })
}

func openLocked(path string, lock func(*LockFile) error) (*LockFile, error) {
	f, err := OpenLockFile(path, os.O_RDONLY, 0)
	if err != nil {
		return nil, err
	}
	if err := lock(f); err != nil {
		_ = f.Close()
		return nil, &fs.PathError{Op: "lock", Path: path, Err: err}
	}
	return f, nil
}

func (f *LockFile) flock(how int) error {
	return withFD(f.File, func(fd uintptr) error { return unix.Flock(int(fd), how) })
}

// TryRecordLock takes an exclusive record lock on the whole of a file that is open for writing, without waiting.
// The lock belongs to the open file, so it also conflicts with other locks of this process. See ErrLocked.
func (f *LockFile) TryRecordLock() error { return f.setRecordLock(unix.F_WRLCK) }

func (f *LockFile) setRecordLock(lockType int16) error {
	return withFD(f.File, func(fd uintptr) error {
		return unix.FcntlFlock(fd, unix.F_OFD_SETLK, &unix.Flock_t{Type: lockType})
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
