package snapshotfile

import (
	"errors"
	"strings"
	"syscall"
	"testing"

	"roundtable/internal/inflate"
)

func TestAWindowBeyondTheDataLimitIsRefused(t *testing.T) {
	var before syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_DATA, &before); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Setrlimit(syscall.RLIMIT_DATA, &syscall.Rlimit{Cur: 1500 << 20, Max: before.Max}); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = syscall.Setrlimit(syscall.RLIMIT_DATA, &before) }()
	const frame = "\x28\xb5\x2f\xfd\x00\xa8" + "\x20\x00\x00" + Magic + "\x01\x00\x00" // zstd, with a window of 2 GiB
	if _, err := Decompress(strings.NewReader(frame)); !errors.Is(err, inflate.ErrMemory) {
		t.Errorf("got %v, want %v", err, inflate.ErrMemory)
	}
}
