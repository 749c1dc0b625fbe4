package fsutil

import (
	"errors"
	"io/fs"
	"os"
	"syscall"
)

// Exists reports whether there is anything at a path, even a link that leads nowhere. A failing disk or a closed folder
// says nothing about that, so it gives an error. Callers that cannot return one choose the answer for which they need
// evidence: [IsMissing] or [IsPresent].
func Exists(path string) (bool, error) {
	_, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return false, nil
	}
	return err == nil, err
}

// IsMissing reports whether there is known to be nothing at a path. On error it returns false, so that nothing is
// replaced or given up as lost.
func IsMissing(path string) bool {
	found, err := Exists(path)
	return err == nil && !found
}

// IsPresent reports whether there is known to be something at a path. On error it returns false, so nothing may be
// deleted or given up for that answer: use [IsMissing].
func IsPresent(path string) bool {
	found, err := Exists(path)
	return err == nil && found
}
