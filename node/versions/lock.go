package versions

import (
	"context"
	"errors"
	"os"
	"time"

	"roundtable/internal/download"
	"roundtable/internal/durable"
	"roundtable/internal/fsutil"
)

const lockPollInterval = 50 * time.Millisecond

// lock locks the whole home while its entries change. It uses flock on the versions folder, so the lock is released
// when the process exits and leaves no file behind.
func (h *Home) lock() (unlock func(), err error) {
	d, err := fsutil.LockPath(context.Background(), h.versions(), fsutil.Exclusive)
	if err != nil {
		return nil, homeError(h.versions(), err)
	}
	return func() { _ = d.Close() }, nil
}

// lockStage locks a tag's download folder while that version is staged.
func (h *Home) lockStage(ctx context.Context, tag string) (unlock func(), err error) {
	for {
		unlock, err := h.tryLockStage(tag)
		if unlock != nil || err != nil {
			return unlock, err
		}
		if err := download.Pause(ctx, lockPollInterval); err != nil {
			return nil, err
		}
	}
}

// tryLockStage is lockStage without waiting. unlock is nil if another process has the lock. Unlocking removes the
// folder if it is empty.
func (h *Home) tryLockStage(tag string) (unlock func(), err error) {
	dir := h.downloads(tag)
	if err := durable.MkdirAll(dir); err != nil {
		return nil, homeError(dir, err)
	}
	d, err := fsutil.TryLockPath(dir, fsutil.Exclusive)
	switch {
	case errors.Is(err, fsutil.ErrLocked):
		return nil, nil
	case errors.Is(err, os.ErrNotExist):
		return nil, nil // the previous holder has just removed it
	case err != nil:
		return nil, homeError(dir, err)
	}
	locked, err := d.Stat()
	if err == nil {
		var existing os.FileInfo
		if existing, err = os.Stat(dir); err == nil && os.SameFile(locked, existing) {
			return func() {
				_ = os.Remove(dir) // fails if a download is in it
				_ = d.Close()
			}, nil
		}
	}
	_ = d.Close() // the folder was removed before it was locked, so the lock protects nothing
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, homeError(dir, err)
	}
	return nil, nil
}
