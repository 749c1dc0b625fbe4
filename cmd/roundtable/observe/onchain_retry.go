package observe

import (
	"context"
	"errors"
	"net/http"
	"time"

	"roundtable/internal/backoff"
	"roundtable/internal/clock"
	"roundtable/internal/netfault"
	"roundtable/node/nodeapi"
)

// retryingAPI retries requests that a public API rejects temporarily, because of its rate limit or because a backend is
// down or behind. It also retries those that a proxy fails to carry.
type retryingAPI struct{ ChainAPI }

const (
	maxAttempts   = 7
	minRetryDelay = 250 * time.Millisecond
	maxRetryDelay = 4 * time.Second
)

func retry[T any](ctx context.Context, ask func(context.Context) (T, error)) (T, error) {
	for attempt := 1; ; attempt++ {
		answer, err := ask(ctx)
		if !isTransient(err) || attempt == maxAttempts ||
			clock.Sleep(ctx, backoff.Delay(minRetryDelay, maxRetryDelay, attempt-1)) != nil {
			return answer, err
		}
	}
}

func isTransient(err error) bool {
	if errors.Is(err, nodeapi.ErrUnknownBlock) {
		return true
	}
	if apiErr, ok := errors.AsType[*nodeapi.APIError](err); ok {
		rejected := apiErr.Status == http.StatusInternalServerError // how nodeos rejects a request
		return !rejected && netfault.OfStatus(apiErr.Status).Passes()
	}
	kind := netfault.Of(err)
	silent := kind == netfault.Unreachable || kind == netfault.Stalled // the user is waiting, and may have mistyped it
	return kind.Passes() && !silent
}

func (p retryingAPI) Info(ctx context.Context) (nodeapi.Info, error) {
	return retry(ctx, p.ChainAPI.Info)
}

func (p retryingAPI) Schedule(ctx context.Context) (nodeapi.Schedules, error) {
	return retry(ctx, p.ChainAPI.Schedule)
}

func (p retryingAPI) BlockInfo(ctx context.Context, num uint32) (nodeapi.BlockInfo, error) {
	return retry(ctx, func(ctx context.Context) (nodeapi.BlockInfo, error) { return p.ChainAPI.BlockInfo(ctx, num) })
}
