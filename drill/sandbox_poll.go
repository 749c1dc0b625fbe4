package drill

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// permanentError wraps an error that makes Poll return immediately.
type permanentError struct{ error }

// Poll calls f until it returns nil or a permanent error, or ctx is done. On cancellation it prefers f's last error
// from before ctx was done, since a later one may only repeat the context's error.
func Poll(ctx context.Context, every time.Duration, f func(context.Context) error) error {
	tick := time.NewTicker(every)
	defer tick.Stop()
	var last error
	for {
		err := f(ctx)
		if err == nil {
			return nil
		}
		if ctx.Err() == nil || last == nil {
			last = err
		}
		if final, ok := errors.AsType[permanentError](err); ok {
			return final.error
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", last, ctx.Err())
		case <-tick.C:
		}
	}
}
