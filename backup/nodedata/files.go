package nodedata

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"roundtable/chain/nodefiles"
	"roundtable/internal/fsutil"
)

// isBelow reports whether a path is inside dir by name, and is not dir itself.
func isBelow(dir, path string) bool { return path != dir && fsutil.InsideByName(dir, path) }

// file is any directory entry other than a folder. Symlinks are not followed.
type file struct {
	path string
	rel  string      // relative to the searched folder
	info fs.FileInfo // nil if it cannot be read
}

// filesIn lists the files below a folder, and the folders that cannot be read.
func filesIn(dir string) (all []file) {
	_ = filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) || (err == nil && e.IsDir()) {
			return nil
		}
		f := file{path: path}
		f.rel, _ = filepath.Rel(dir, path)
		if err == nil {
			f.info, _ = e.Info()
		}
		all = append(all, f)
		return nil
	})
	return all
}

// SizeOf returns the disk usage of the files below a folder; unreadable ones count as 0.
func SizeOf(dir string) (bytes int64) {
	_ = filepath.WalkDir(dir, func(_ string, e fs.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() {
			if info, err := e.Info(); err == nil {
				bytes += Allocated(info)
			}
		}
		return nil
	})
	return bytes
}

// Allocated returns a file's size on disk.
func Allocated(info fs.FileInfo) int64 {
	if s, ok := info.Sys().(*syscall.Stat_t); ok {
		return s.Blocks * 512
	}
	return info.Size()
}

// Fingerprint returns a string that changes when files below the folders are added or written.
func Fingerprint(dirs ...string) string {
	var b strings.Builder
	for _, dir := range dirs {
		for _, f := range filesIn(nodefiles.Resolve(dir)) {
			b.WriteString(f.path)
			if f.info != nil {
				fmt.Fprintln(&b, f.info.Size(), Allocated(f.info), f.info.ModTime().UnixNano())
			}
		}
	}
	return b.String()
}

// Subfolders lists the subfolders of a folder. On error it lists fewer, so fewer are deleted.
func Subfolders(dir string) (list []string) {
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		if e.IsDir() {
			list = append(list, e.Name())
		}
	}
	return list
}
