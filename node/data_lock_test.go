package node

import (
	"os"
	"path/filepath"
	"testing"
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
