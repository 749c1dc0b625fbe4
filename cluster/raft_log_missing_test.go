package cluster

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestAMissingLogIsRefusedIfTheSnapshotsAreUnreadable(t *testing.T) {
	dir := t.TempDir()
	if err := os.Symlink("snapshots", filepath.Join(dir, "snapshots")); err != nil {
		t.Fatal(err)
	}
	if err := verifyLog(filepath.Join(dir, "raft.db")); !errors.Is(err, syscall.ELOOP) {
		t.Errorf("got %v, want %v", err, syscall.ELOOP)
	}
}
