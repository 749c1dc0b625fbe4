package onchain

import (
	"context"
	"errors"
	"net/http"
	"time"

	"roundtable/clock"
	"roundtable/internal/lib/backoff"
	"roundtable/node"
)

// patientAPI retries requests that a public API rejects temporarily, because of its rate limit or because a backend is
// down or behind.
type patientAPI struct{ API }

const (
	attempts   = 7
	firstPause = 250 * time.Millisecond
	lastPause  = 4 * time.Second
)

func retry[T any](ctx context.Context, ask func(context.Context) (T, error)) (T, error) {
	for attempt := 1; ; attempt++ {
		answer, err := ask(ctx)
		if !isTransient(err) || attempt == attempts ||
			clock.Sleep(ctx, backoff.Delay(firstPause, lastPause, attempt-1)) != nil {
			return answer, err
		}
	}
}

func isTransient(err error) bool {
	refusal, ok := errors.AsType[*node.APIError](err)
	busy := ok && (refusal.Status == http.StatusTooManyRequests || refusal.Status >= http.StatusBadGateway)
	return busy || errors.Is(err, node.ErrUnknownBlock)
}

func (p patientAPI) Info(ctx context.Context) (node.Info, error) { return retry(ctx, p.API.Info) }

func (p patientAPI) Schedule(ctx context.Context) (node.Schedules, error) {
	return retry(ctx, p.API.Schedule)
}

func (p patientAPI) BlockInfo(ctx context.Context, num uint32) (node.BlockInfo, error) {
	return retry(ctx, func(ctx context.Context) (node.BlockInfo, error) { return p.API.BlockInfo(ctx, num) })
}
