package backup

import (
	"path/filepath"
	"testing"
)

func TestARestoreMayWriteToAFileSystemThatReportsNoSize(t *testing.T) {
	sizeless := spaceGuard{dir: "/proc", reserve: 1}
	if err := sizeless.checkRoom(1); err != nil {
		t.Errorf("got %v, want no error", err)
	}
	missing := spaceGuard{dir: filepath.Join(t.TempDir(), "missing"), reserve: 1}
	if err := missing.checkRoom(1); err == nil {
		t.Error("got no error for a missing folder, want one")
	}
}
