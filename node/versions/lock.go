package versions

import (
	"context"
	"errors"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/download"
	"roundtable/durable"
)

// lockPoll is the interval between attempts to take a lock.
const lockPoll = 50 * time.Millisecond

// lock locks the whole home while names in it change. It is a flock on the versions folder: it ends with the process
// and leaves no file.
func (h *Home) lock() (unlock func(), err error) {
	d, err := os.Open(h.versions())
	if err != nil {
		return nil, homeError(h.versions(), err)
	}
	for {
		if err = unix.Flock(int(d.Fd()), unix.LOCK_EX); !errors.Is(err, unix.EINTR) {
			break
		}
	}
	if err != nil {
		_ = d.Close()
		return nil, homeError(h.versions(), err)
	}
	return func() { _ = d.Close() }, nil
}

// lockStage locks a tag's download folder while that version is staged.
func (h *Home) lockStage(ctx context.Context, tag string) (unlock func(), err error) {
	for {
		unlock, err := h.tryStage(tag)
		if unlock != nil || err != nil {
			return unlock, err
		}
		if err := download.Pause(ctx, lockPoll); err != nil {
			return nil, err
		}
	}
}

// tryStage is lockStage without waiting: nil if another process has the lock. Unlocking removes the folder if it is
// empty.
func (h *Home) tryStage(tag string) (unlock func(), err error) {
	dir := h.downloads(tag)
	if err := durable.MkdirAll(dir); err != nil {
		return nil, homeError(dir, err)
	}
	d, err := os.Open(dir)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil // the previous holder has just removed it
	}
	if err != nil {
		return nil, homeError(dir, err)
	}
	if err := unix.Flock(int(d.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		_ = d.Close()
		if errors.Is(err, unix.EWOULDBLOCK) || errors.Is(err, unix.EINTR) {
			return nil, nil
		}
		return nil, homeError(dir, err)
	}
	locked, err := d.Stat()
	if err == nil {
		var there os.FileInfo
		if there, err = os.Stat(dir); err == nil && os.SameFile(locked, there) {
			return func() {
				_ = os.Remove(dir) // fails if a download is in it
				_ = d.Close()
			}, nil
		}
	}
	_ = d.Close() // the folder was removed before it was locked, so the lock is void
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, homeError(dir, err)
	}
	return nil, nil
}
