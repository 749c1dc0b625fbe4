package fsutil

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

func openFile(t *testing.T, path string) *LockFile {
	t.Helper()
	f, err := OpenLockFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	return f
}

func mustLock(t *testing.T, path string, mode Mode) *LockFile {
	t.Helper()
	f, err := TryLockPath(path, mode)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	return f
}

func TestOnlySharedLocksCoexist(t *testing.T) {
	for _, held := range []Mode{Exclusive, Shared} {
		for _, wanted := range []Mode{Exclusive, Shared} {
			dir := t.TempDir()
			first := mustLock(t, dir, held)
			want := ErrLocked
			if held == Shared && wanted == Shared {
				want = nil
			}
			if _, err := TryLockPath(dir, wanted); !errors.Is(err, want) {
				t.Errorf("mode %d, then %d: got %v, want %v", held, wanted, err, want)
			}
			first.Close()
			mustLock(t, dir, wanted)
		}
	}
}

func TestOtherFailuresAreNotErrLocked(t *testing.T) {
	path := filepath.Join(t.TempDir(), "lock")
	if _, err := TryLockPath(path, Exclusive); !errors.Is(err, fs.ErrNotExist) || errors.Is(err, ErrLocked) {
		t.Errorf("missing file: %v", err)
	}
	f := openFile(t, path)
	f.Close()
	if err := f.TryLock(Exclusive); err == nil || errors.Is(err, ErrLocked) {
		t.Errorf("closed file: %v", err)
	}
}

func TestLockWaitsForTheHolder(t *testing.T) {
	for _, ctx := range []context.Context{context.Background(), t.Context()} {
		dir := t.TempDir()
		holder := mustLock(t, dir, Exclusive)
		done := make(chan error, 1)
		go func() {
			f, err := LockPath(ctx, dir, Exclusive)
			if err == nil {
				f.Close()
			}
			done <- err
		}()
		short, cancel := context.WithTimeout(t.Context(), 2*lockPoll)
		_, err := LockPath(short, dir, Exclusive)
		cancel()
		if !errors.Is(err, context.DeadlineExceeded) || len(done) > 0 {
			t.Fatalf("while the lock is held: error %v, %d waiters returned", err, len(done))
		}
		holder.Close()
		if err := <-done; err != nil {
			t.Fatal(err)
		}
	}
}

func TestRecordLock(t *testing.T) {
	path := filepath.Join(t.TempDir(), "state")
	expect := func(when string, want bool) {
		t.Helper()
		if _, held, err := RecordLockHolder(path); err != nil || held != want {
			t.Errorf("%s: held is %v, error %v", when, held, err)
		}
	}
	expect("missing file", false)
	f := openFile(t, path)
	expect("before locking", false)
	if err := f.TryRecordLock(); err != nil {
		t.Fatal(err)
	}
	expect("locked", true)
	if err := openFile(t, path).TryRecordLock(); !errors.Is(err, ErrLocked) {
		t.Errorf("second lock: %v", err)
	}
	f.Close()
	expect("closed", false)
	if _, _, err := RecordLockHolder(filepath.Join(path, "below")); err == nil {
		t.Error("a path that cannot be opened was reported as unlocked")
	}
}

// The child stands for any process that another goroutine has forked, and that has not reached exec yet.
func TestCloseReleasesALockThatAChildHasInherited(t *testing.T) {
	for kind, tryLock := range map[string]func(*LockFile) error{
		"flock":       func(f *LockFile) error { return f.TryLock(Exclusive) },
		"record lock": (*LockFile).TryRecordLock,
	} {
		t.Run(kind, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "lock")
			holder := openFile(t, path)
			if err := tryLock(holder); err != nil {
				t.Fatal(err)
			}
			child := exec.CommandContext(t.Context(), "sleep", "60")
			child.ExtraFiles = []*os.File{holder.File}
			if err := child.Start(); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = child.Wait() }) // the end of the test kills it

			openFile(t, path).Close()
			if err := tryLock(openFile(t, path)); !errors.Is(err, ErrLocked) {
				t.Fatalf("locking after another file was closed: got %v, want ErrLocked", err)
			}
			if err := holder.Close(); err != nil {
				t.Fatal(err)
			}
			if err := tryLock(openFile(t, path)); err != nil {
				t.Errorf("locking after the holder was closed: got %v, want no error", err)
			}
		})
	}
}

func TestInterruptedCallsAreRepeated(t *testing.T) {
	results := []error{unix.EINTR, unix.EINTR, unix.ENOLCK}
	err := ignoringEINTR(func() (err error) {
		err, results = results[0], results[1:]
		return err
	})
	if !errors.Is(err, unix.ENOLCK) {
		t.Errorf("got %v, want ENOLCK", err)
	}
}
