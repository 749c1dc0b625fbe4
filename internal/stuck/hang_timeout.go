package stuck

import (
	"context"
	"time"

	"roundtable/internal/clock"
)

// WithHangTimeout is like context.WithTimeoutCause, but the timer restarts whenever there is progress. idle returns the
// time since the last progress.
func WithHangTimeout(
	parent context.Context, limit time.Duration, cause error, idle func() time.Duration,
) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(parent)
	go func() {
		for left := limit; left > 0; left = limit - min(idle(), limit) {
			if clock.Sleep(ctx, left) != nil {
				return
			}
		}
		cancel(cause)
	}()
	return ctx, func() { cancel(nil) }
}
