package store

import (
	"fmt"
	"os"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

func TestOnlyALocalReadErrorIsDamage(t *testing.T) {
	file, err := os.Open("/proc/self/stat") // TMPDIR could be remote
	if err != nil {
		t.Fatal(err)
	}
	if got := meaningOfEIO(file); got != Unreadable {
		t.Errorf("on a local file system: got %s, want %s", got, Unreadable)
	}
	file.Close()
	if got := meaningOfEIO(file); got != Lost {
		t.Errorf("on a file system that does not answer: got %s, want %s", got, Lost)
	}
	if !mayBeRemote(unix.NFS_SUPER_MAGIC) {
		t.Error("NFS counts as local")
	}
	if got := new(folder).diagnose(fmt.Errorf("%w: %w", Lost, syscall.EIO)); got.code != Lost || !got.temporary {
		t.Errorf("got %+v, want a lost connection that is retried", got)
	}
}
