package backup_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"roundtable/backup"
	"roundtable/backup/backuptest"
)

// sizesOf returns the sizes of files in a folder.
func sizesOf(t *testing.T, dir string, files ...string) map[string]int64 {
	t.Helper()
	sizes := map[string]int64{}
	for _, f := range files {
		info, err := os.Stat(filepath.Join(dir, f))
		if err != nil {
			t.Fatal(err)
		}
		sizes[f] = info.Size()
	}
	return sizes
}

// elsewhere reports whether a path is outside the blocks and state folders.
func elsewhere(p string, _ fileFacts) bool {
	top, _, _ := strings.Cut(p, "/")
	return top != "blocks" && top != "state"
}

// TestImage lets a node write to its data as soon as the image exists. A restore gives the data as of the stop, and
// later backups are still incremental.
func TestImage(t *testing.T) {
	dir, s := node(t, 1), &backuptest.Memory{}
	at := func(p string) string { return filepath.Join(dir, p) }
	r := open(t, s, backup.Options{Create: true, PackBytes: 256 << 10})
	appendTo(t, at("blocks/blocks.log"), noise(9, 3<<20))
	src := backup.Source{Dir: dir, Files: []string{"blocks", "state"}, Meta: meta("a")}
	if _, err := r.Backup(t.Context(), "one", backup.Source{Dir: dir, Files: src.Files, Meta: src.Meta, Ahead: true}, nil); err != nil {
		t.Fatal(err)
	}
	src.Sizes = sizesOf(t, dir, "blocks/blocks.log", "blocks/blocks.index", "blocks/retained/blocks-1-100.log")
	want := tree(t, dir)
	maps.DeleteFunc(want, elsewhere)

	image := filepath.Join(dir, "image", "one")
	ended, end := context.WithCancel(t.Context())
	end()
	if err := backup.Image(ended, src, image, nil); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
	var percent int
	for range 2 { // it is repeatable
		if err := backup.Image(t.Context(), src, image, func(p backup.Progress) { percent = p.Percent }); err != nil || percent != 100 {
			t.Fatal(percent, err)
		}
	}
	equal(t, want, image)
	if was, is := onDisk(t, at("state/shared_memory.bin")), onDisk(t, filepath.Join(image, "state/shared_memory.bin")); is > was {
		t.Errorf("the copy takes %d bytes, the file %d", is, was)
	}

	// The node runs: a stride is closed, an old one is deleted, and the state is modified.
	appendTo(t, at("blocks/blocks.log"), noise(10, 700<<10))
	for from, to := range map[string]string{"blocks/blocks.log": "blocks/retained/blocks-101-200.log", "blocks/blocks.index": "blocks/retained/blocks-101-200.index"} {
		if err := os.Rename(at(from), at(to)); err != nil {
			t.Fatal(err)
		}
		write(t, at(from), noise(11, 1000))
	}
	overwrite(t, at("state/shared_memory.bin"), 10, []byte("later"))
	for _, p := range []string{"blocks/retained/blocks-1-100.log", "state/chain_head.dat"} {
		if err := os.Remove(at(p)); err != nil {
			t.Fatal(err)
		}
	}
	var once sync.Once
	s.Hook(func(operation, _ string) error {
		if operation == "put" { // also while the image is read
			once.Do(func() { appendTo(t, at("blocks/retained/blocks-101-200.log"), noise(12, 5<<20)) })
		}
		return nil
	})
	live := src
	src.Dir = image
	first := commitBackup(t, r, "one", src)
	got := tree(t, restored(t, r, "one"))
	for p := range src.Sizes { // their timestamps keep changing
		f, w := got[p], want[p]
		f.MTime, w.MTime = 0, 0
		got[p], want[p] = f, w
	}
	if !maps.Equal(got, want) {
		t.Errorf("%+v\nwant %+v", got, want)
	}
	if err := os.RemoveAll(filepath.Dir(image)); err != nil {
		t.Fatal(err)
	}

	live.Sizes, live.Bases = nil, []string{"one"}
	second := commitBackup(t, r, "two", live)
	if second.Stored > 7<<20 || first.Stored < 5<<20 { // what was written since, and the last segments
		t.Errorf("%+v, before %+v", second, first)
	}
	all := tree(t, dir)
	maps.DeleteFunc(all, elsewhere)
	equal(t, all, restored(t, r, "two"))
}

// TestSizes: a file that is shorter than Source.Sizes says counts as changed, whether it shrinks before or while it is
// read.
func TestSizes(t *testing.T) {
	dir := t.TempDir()
	log := filepath.Join(dir, "blocks/blocks.log")
	write(t, log, noise(1, 20<<20))
	s := &backuptest.Memory{}
	r := open(t, s, backup.Options{Create: true, PackBytes: 1 << 20})
	src := backup.Source{Dir: dir, Meta: meta("a"), Sizes: map[string]int64{"blocks/blocks.log": 20<<20 + 1}}
	if _, err := r.Backup(t.Context(), "one", src, nil); !errors.Is(err, backup.ErrChanged) {
		t.Error(err)
	}
	src.Sizes["blocks/blocks.log"] = 20<<20 - 5
	var once sync.Once
	s.Hook(func(operation, _ string) error {
		if operation == "put" {
			once.Do(func() {
				if err := os.Truncate(log, 20<<20-6); err != nil {
					t.Error(err)
				}
			})
		}
		return nil
	})
	if _, err := r.Backup(t.Context(), "one", src, nil); !errors.Is(err, backup.ErrChanged) {
		t.Error(err)
	}
	for _, size := range []int64{0, 1, 1 << 20, 5<<20 + 7, 20<<20 - 6} { // a small file is not opened in advance
		src.Sizes["blocks/blocks.log"] = size
		id := fmt.Sprint("size-", size)
		commitBackup(t, r, id, src)
		if info, err := os.Stat(filepath.Join(restored(t, r, id), "blocks/blocks.log")); err != nil || info.Size() != size {
			t.Errorf("%d bytes, not %d, %v", info.Size(), size, err)
		}
	}
}

// TestImageElsewhere: a failure to link is detected before anything is copied.
func TestImageElsewhere(t *testing.T) {
	dir := node(t, 1)
	folder, err := os.MkdirTemp("/dev/shm", "roundtable-image-")
	if err != nil {
		t.Skip("no other file system: ", err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(folder) })
	src := backup.Source{Dir: dir, Files: []string{"blocks", "state"}, Sizes: sizesOf(t, dir, "blocks/blocks.log")}
	if err := backup.Image(t.Context(), src, folder, nil); err == nil {
		t.Skip("the temporary folder is there, too")
	} else if !errors.Is(err, syscall.EXDEV) {
		t.Error(err)
	}
	for p, f := range tree(t, folder) {
		if f.Mode.IsRegular() {
			t.Errorf("%s is there", p)
		}
	}
}
