package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"roundtable/api/wire"
	"roundtable/fsm"
	"roundtable/internal/clock"
)

const (
	pollInterval = 150 * time.Millisecond
	// A member that lags or has just started may not know the operation or the token yet, so a 4xx response is only
	// final once it has persisted this long.
	rejectionGrace = 30 * time.Second
)

// Wait polls an operation until it finishes and returns the last state that it saw. progress, if not nil, is called
// with the result of every successful poll. If the outcome is not done, the error matches ErrOperationFailed.
//
// An operation may restart members or move the leadership, so Wait tolerates failed polls until ctx is done, or until
// the request has been rejected for 30 s. A direct client returns the first error. The operation continues in either
// case: see CancelOperation.
func (c *Client) Wait(
	ctx context.Context, id string, progress func(wire.Operation), opts ...Option,
) (wire.Operation, error) {
	var last wire.Operation
	var lastErr error
	discovered := c.Discover(ctx) == nil
	for accepted := time.Now(); ; {
		op, err := c.Operation(ctx, id, opts...)
		if ctx.Err() == nil {
			lastErr = err
		}
		if rejection, ok := errors.AsType[*Error](err); !ok || rejection.transient() {
			accepted = time.Now()
		}
		switch {
		case err == nil:
			last = op
			if progress != nil {
				progress(op)
			}
			if op.Outcome == fsm.Done {
				return op, nil
			}
			if op.Outcome != fsm.Running {
				return op, fmt.Errorf("%w: %s %s %s: %s", ErrOperationFailed, op.Kind, op.ID, op.Outcome, op.Reason)
			}
			discovered = discovered || c.Discover(ctx) == nil
		case c.cfg.Direct, time.Since(accepted) >= rejectionGrace:
			return last, err
		}
		if err := clock.Sleep(ctx, pollInterval); err != nil {
			if lastErr != nil {
				err = fmt.Errorf("%w: %w", err, lastErr)
			}
			return last, err
		}
	}
}
