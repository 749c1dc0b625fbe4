package store

import (
	"context"
	"io"

	"golang.org/x/time/rate"
)

// Limits are bandwidth limits, in bytes per second, shared by all transfers that use them. nil means no limit.
type Limits struct {
	up, down *rate.Limiter
}

// maxChunk is the maximum number of bytes moved at a time, between checks of the limit.
const maxChunk = 256 << 10

// NewLimits returns the given limits, in bytes per second; 0 means no limit.
func NewLimits(up, down int64) *Limits {
	limiter := func(bytes int64) *rate.Limiter {
		if bytes <= 0 {
			return nil
		}
		return rate.NewLimiter(rate.Limit(bytes), int(min(max(bytes/8, 4<<10), maxChunk)))
	}
	return &Limits{up: limiter(up), down: limiter(down)}
}

func (l *Limits) upload() *rate.Limiter {
	if l == nil {
		return nil
	}
	return l.up
}

func (l *Limits) download() *rate.Limiter {
	if l == nil {
		return nil
	}
	return l.down
}

func chunkSize(l *rate.Limiter, left int) int {
	if l == nil {
		return min(left, maxChunk)
	}
	return min(left, l.Burst())
}

// waitForQuota waits until n more bytes, at most one chunk, may be transferred.
func waitForQuota(ctx context.Context, l *rate.Limiter, n int) error {
	if l == nil {
		return ctx.Err()
	}
	if err := l.WaitN(ctx, n); err != nil {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		return context.DeadlineExceeded // the deadline would pass first
	}
	return nil
}

// pacedReader is a rate-limited reader that reports activity.
type pacedReader struct {
	ctx           context.Context
	r             io.ReadCloser
	limiter       *rate.Limiter
	pauseWatchdog func() // called before waiting for quota, which is not a stall
	onProgress    func()
	onClose       func() // called by Close; may be nil
}

func (p *pacedReader) Read(b []byte) (int, error) {
	n, err := p.r.Read(b[:chunkSize(p.limiter, len(b))])
	if n > 0 {
		p.pauseWatchdog()
		if e := waitForQuota(p.ctx, p.limiter, n); e != nil {
			return n, e
		}
		p.onProgress()
	}
	return n, err
}

func (p *pacedReader) Close() error {
	if p.onClose != nil {
		defer p.onClose()
	}
	return p.r.Close()
}
