package snapshotfile

import (
	"errors"
	"strings"
	"syscall"
	"testing"
)

// failingDisk has a sound header, and fails to read what follows.
type failingDisk struct{}

func (failingDisk) ReadAt(p []byte, at int64) (int, error) {
	if at > 0 {
		return 0, syscall.EIO
	}
	return copy(p, Magic+"\x01\x00\x00\x00"), nil
}

func TestAReadErrorIsNoSignOfAnIncompleteSnapshot(t *testing.T) {
	if err := verify(failingDisk{}, "s.bin"); !errors.Is(err, syscall.EIO) || errors.Is(err, ErrIncomplete) {
		t.Errorf("got %v, want the disk's error", err)
	}
	for _, rest := range []string{"", "\x10\x00\x00\x00\x00\x00\x00\x00", "\xff\xff\xff\xff\xff\xff\xff\x7f"} {
		if err := verify(strings.NewReader(Magic+"\x01\x00\x00\x00"+rest), "s.bin"); !errors.Is(err, ErrIncomplete) {
			t.Errorf("after %q: got %v, want ErrIncomplete", rest, err)
		}
	}
}
