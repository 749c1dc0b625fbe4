package fsutil

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// Under returns the clean path that the kernel finds for path, starting in dir unless path is absolute. Unlike
// filepath.Join, it follows a symbolic link that ".." leads out of. Other links are kept, and nothing needs to exist.
func Under(dir, path string) string {
	if !filepath.IsAbs(path) && dir != "" {
		path = dir + "/" + path
	}
	if !strings.Contains(path, "..") {
		return filepath.Join(path) //nolint:gocritic // unlike Clean, it leaves "" empty
	}
	found := "."
	if filepath.IsAbs(path) {
		found = "/"
	}
	for name := range strings.SplitSeq(path, "/") {
		if name == ".." && IsLink(found) {
			found = Resolve(found)
		}
		found = filepath.Join(found, name)
	}
	return found
}

// InsideByName reports whether path is dir or lies below it. It compares the cleaned names and never asks the file
// system, so it knows nothing of links: see [Resolve]. An empty path names nothing. On error, as when only one of the
// two is absolute, it returns false.
func InsideByName(dir, path string) bool {
	if dir == "" || path == "" {
		return false
	}
	name, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(name)
}

// IsLink reports whether a path is known to be a symbolic link, whether or not its target exists. On error it returns
// false; whoever then uses the path gets the same error.
func IsLink(path string) bool {
	info, err := os.Lstat(path)
	return err == nil && info.Mode()&fs.ModeSymlink != 0
}

// Resolve follows the symbolic links in the existing part of a path.
func Resolve(path string) string {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		return target
	}
	path = Under("", path)
	if parent := filepath.Dir(path); parent != path {
		return filepath.Join(Resolve(parent), filepath.Base(path))
	}
	return path
}

// SamePath reports whether two paths name the same file or folder, or would once it is created. A relative path starts
// in the current folder. An empty path names nothing.
func SamePath(a, b string) bool {
	if a == "" || b == "" {
		return false
	}
	if a == b || SameFile(a, b) {
		return true
	}
	current, _ := os.Getwd() // if it is unknown, relative paths stay relative
	return Resolve(Under(current, a)) == Resolve(Under(current, b))
}
