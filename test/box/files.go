package box

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"roundtable/drill"
	"roundtable/test/kit"
)

// FreeAddress returns a free address on 127.0.0.1 that is reserved for this process.
func FreeAddress(t *testing.T) string {
	t.Helper()
	return kit.Localhost(t)
}

// Grep finds the files below a folder that contain the text, ignoring the nodes' sparse database files. The folder may
// be a symbolic link.
func Grep(t *testing.T, dir, text string) (found []string) {
	t.Helper()
	if err := filepath.WalkDir(dir+"/", func(file string, d fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) { // deleted meanwhile
			return nil
		}
		if err != nil || !d.Type().IsRegular() || filepath.Ext(file) == ".bin" {
			return err
		}
		content, err := os.ReadFile(file)
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if bytes.Contains(content, []byte(text)) {
			found = append(found, file)
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	return found
}

// Mount mounts a small file system until the test ends, which requires root.
func Mount(t *testing.T, dir string, bytes int) {
	t.Helper()
	Must(t, os.MkdirAll(dir, 0o700))
	if err := unix.Mount("tmpfs", dir, "tmpfs", unix.MS_NOSUID|unix.MS_NODEV, fmt.Sprintf("size=%d,mode=0700", bytes)); err != nil {
		t.Fatalf("mounting a small disk: %v", err)
	}
	t.Cleanup(func() {
		if err := unix.Unmount(dir, unix.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
}

// BlockLogsAside returns the block logs that a member has set aside, on any of its disks.
func BlockLogsAside(t *testing.T, m *drill.Member) (found []string) {
	t.Helper()
	Must(t, filepath.WalkDir(m.Home+"/", func(path string, _ fs.DirEntry, _ error) error { // files come and go
		if strings.Contains(path, "aside/") && filepath.Base(path) == "blocks.log" {
			found = append(found, path)
		}
		return nil
	}))
	return found
}
