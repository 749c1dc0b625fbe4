package fsutil

import (
	"errors"
	"io/fs"
	"math"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

func TestSpaceOf(t *testing.T) {
	dir := t.TempDir()
	if s, err := SpaceOf(dir); err != nil || s.Available == 0 || s.Available > s.Total {
		t.Errorf("got %+v, %v", s, err)
	}
	if readOnly, err := ReadOnly(dir); err != nil || readOnly {
		t.Errorf("ReadOnly = %v, %v", readOnly, err)
	}
	if _, err := Available(filepath.Join(dir, "missing")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("missing folder: %v", err)
	}
	if _, err := Available("/proc"); !errors.Is(err, ErrUnknownSpace) {
		t.Errorf("file system without a size: %v", err)
	}
}

func TestSpaceWith(t *testing.T) {
	for name, c := range map[string]struct {
		st               unix.Statfs_t
		total, available uint64
	}{
		"reserved blocks": {unix.Statfs_t{Bsize: 512, Blocks: 10, Bfree: 4, Bavail: 3}, 5120, 1536},
		"full":            {unix.Statfs_t{Bsize: 512, Blocks: 10}, 5120, 0},
		"unlimited":       {unix.Statfs_t{Bsize: 4096, Blocks: 1 << 60, Bavail: 1 << 51}, math.MaxInt64, math.MaxInt64},
	} {
		s, err := SpaceWith(func(_ string, st *unix.Statfs_t) error { *st = c.st; return nil }, "dir")
		if err != nil || s.Total != c.total || s.Available != c.available {
			t.Errorf("%s: got %+v, %v", name, s, err)
		}
	}
}

func TestNearestExisting(t *testing.T) {
	dir := t.TempDir()
	belowFile := filepath.Join(openFile(t, filepath.Join(dir, "file")).Name(), "a")
	for path, want := range map[string]string{dir: dir, dir + "/a/b": dir, "missing/a": ".", belowFile: belowFile} {
		if got := NearestExisting(path); got != want {
			t.Errorf("NearestExisting(%q) = %q, want %q", path, got, want)
		}
	}
}
