package runner

import (
	"os"
	"path/filepath"
	"testing"

	"roundtable/fsm"
	"roundtable/test/kit"
)

// A program that asks for its working folder gets it without links.
func TestAnItemInALinkedFolder(t *testing.T) {
	disk, dir := t.TempDir(), filepath.Join(t.TempDir(), "job")
	if err := os.Symlink(disk, dir); err != nil {
		t.Fatal(err)
	}
	item := fsm.Item{Place: kit.WriteFile(t, filepath.Join(disk, "out.bin"), "12345")}
	if err := statItemFile(dir, &item); err != nil || item.Size != 5 {
		t.Errorf("got %+v and %v, want an item of 5 bytes", item, err)
	}
}
