package drill

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// stop is an error that ends a poll at once.
type stop struct{ error }

// Poll calls f until it gives no error or a stop, or ctx ends; then it returns f's last error, or the one before it where
// the last is only about ctx's end.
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
		if final, ok := errors.AsType[stop](err); ok {
			return final.error
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", last, ctx.Err())
		case <-tick.C:
		}
	}
}
