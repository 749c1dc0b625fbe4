package fsutil

import (
	"io/fs"
	"os"
	"path/filepath"
)

// Glob lists the paths below a folder that match a pattern. The folder's own path is not part of the pattern.
func Glob(dir, pattern string) (paths []string) {
	names, _ := fs.Glob(os.DirFS(dir), pattern) // it fails only for a malformed pattern
	for _, name := range names {
		paths = append(paths, filepath.Join(dir, name))
	}
	return paths
}
