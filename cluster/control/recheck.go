package control

import (
	"context"
	"time"

	"roundtable/internal/clock"
)

// Members report at different moments, so after a gap in the chain a healthy node seems many slots behind until its
// next report. Recheck keeps a request from being refused because the reports briefly disagree.

const recheckPause = 100 * time.Millisecond

// Recheck repeats a check until it passes, and returns its last error once the timeout has passed or ctx is done. The check
// must reread the reports, and change nothing in the cluster.
func Recheck(ctx context.Context, timeout time.Duration, check func() error) error {
	for deadline := time.Now().Add(timeout); ; {
		err := check()
		if err == nil || !time.Now().Before(deadline) || clock.Sleep(ctx, recheckPause) != nil {
			return err
		}
	}
}
