package textfile

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestReadFileRefusesALargeFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "nodeos.ini")
	for size, want := range map[int64]error{MaxSize: nil, MaxSize + 1: ErrTooLarge, 3 << 30: ErrTooLarge} {
		if err := errors.Join(os.WriteFile(file, nil, 0o600), os.Truncate(file, size)); err != nil {
			t.Fatal(err)
		}
		if _, err := ReadBytes(file); !errors.Is(err, want) {
			t.Errorf("%d bytes: got %v, want %v", size, err, want)
		}
	}
}
