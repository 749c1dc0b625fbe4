package archive

import (
	"errors"
	"fmt"
	"io"

	"roundtable/internal/durable"
	"roundtable/internal/fsutil"
)

// Two readers must not use the same folder, so each locks its own.

// ErrLocked means that another process has the lock.
var ErrLocked = errors.New("another reader is using it")

// LockFolder creates a folder if necessary, and locks it until Close is called or the process exits.
func LockFolder(dir string) (io.Closer, error) {
	if err := durable.MkdirAll(dir); err != nil {
		return nil, err
	}
	file, err := fsutil.TryLockPath(dir, fsutil.Exclusive)
	if errors.Is(err, fsutil.ErrLocked) {
		err = ErrLocked
	}
	if err != nil {
		return nil, fmt.Errorf("cannot lock %s: %w", dir, err)
	}
	return file, nil
}
