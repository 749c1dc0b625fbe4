// Package dirlock prevents two readers from using the same folder.
package dirlock

import (
	"errors"
	"fmt"
	"io"

	"roundtable/durable"
	"roundtable/internal/lib/fsutil"
)

// ErrLocked means that another process has the lock.
var ErrLocked = errors.New("another reader is using it")

// Lock creates a folder if necessary, and locks it until Close is called or the process exits.
func Lock(dir string) (io.Closer, error) {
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
