package node

import (
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"
)

func TestACopiedLockFileHasNoOrphan(t *testing.T) {
	original, clone := t.TempDir(), t.TempDir()
	lock := must[*Lock](t)(AcquireLock(original))
	if err := lock.SetChild(os.Getpid()); err != nil {
		t.Fatal(err)
	}
	text := must[[]byte](t)(os.ReadFile(filepath.Join(original, LockName)))
	if err := os.WriteFile(filepath.Join(clone, LockName), text, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := lock.Release(); err != nil {
		t.Fatal(err)
	}
	for dir, want := range map[string]int{original: os.Getpid(), clone: 0} {
		lock := must[*Lock](t)(AcquireLock(dir))
		if got := lock.Orphan(); got != want {
			t.Errorf("%s: got the orphan %d, want %d", dir, got, want)
		}
		if err := lock.Release(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestARecordedPIDMayBelongToAnyThreadAfterAReboot(t *testing.T) {
	for _, task := range must[[]os.DirEntry](t)(os.ReadDir("/proc/self/task")) {
		child := processOf(must[int](t)(strconv.Atoi(task.Name())))
		child.Boot = "an earlier boot"
		lock := must[*Lock](t)(AcquireLock(t.TempDir()))
		lock.content.Child = &child
		if clean, err := lock.Reap(t.Context(), time.Second, slog.New(slog.DiscardHandler)); !clean || err != nil {
			t.Errorf("thread %d: got clean = %t and the error %v, want the child to count as gone", child.PID, clean, err)
		}
		if err := lock.Release(); err != nil {
			t.Fatal(err)
		}
	}
}
