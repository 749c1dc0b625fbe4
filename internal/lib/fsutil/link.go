package fsutil

import (
	"io/fs"
	"os"
)

// IsLink reports whether a path is known to be a symbolic link, whether or not its target exists.
func IsLink(path string) bool {
	info, err := os.Lstat(path)
	return err == nil && info.Mode().Type() == fs.ModeSymlink
}
