package store

import (
	"fmt"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

func TestOnlyALocalReadErrorIsDamage(t *testing.T) {
	if got := meaningOfEIO("/proc/self/stat"); got != Unreadable { // TMPDIR could be remote
		t.Errorf("on a local file system: got %s, want %s", got, Unreadable)
	}
	if got := meaningOfEIO("/proc/self/missing"); got != Lost {
		t.Errorf("on a file system that cannot be examined: got %s, want %s", got, Lost)
	}
	if !mayBeRemote(unix.NFS_SUPER_MAGIC) {
		t.Error("NFS counts as local")
	}
	if got := new(folder).diagnose(fmt.Errorf("%w: %w", Lost, syscall.EIO)); got.code != Lost || !got.temporary {
		t.Errorf("got %+v, want a lost connection that is retried", got)
	}
}
