// Package dirlock keeps two readers out of one folder.
package dirlock

import (
	"errors"
	"fmt"
	"io"
	"os"

	"golang.org/x/sys/unix"

	"roundtable/durable"
)

// ErrLocked means that another process has the lock.
var ErrLocked = errors.New("another reader is using it")

// Lock creates a folder if necessary, and locks it until Close or the end of the process.
func Lock(dir string) (io.Closer, error) {
	if err := durable.MkdirAll(dir); err != nil {
		return nil, err
	}
	file, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	if err := unix.Flock(int(file.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		file.Close()
		if errors.Is(err, unix.EWOULDBLOCK) {
			err = ErrLocked
		}
		return nil, fmt.Errorf("cannot lock %s: %w", dir, err)
	}
	return file, nil
}
