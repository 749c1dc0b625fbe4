package manager

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"roundtable/internal/logkey"
)

// stack closes components in the reverse order of opening. Each has a name for the log and its own timeout; one that
// fails or times out does not prevent the next from closing. Closing is idempotent.
type stack struct {
	log   *slog.Logger
	mu    sync.Mutex
	parts []part
}

type part struct {
	name    string
	timeout func() time.Duration
	close   func(context.Context) error
}

func (s *stack) push(name string, timeout time.Duration, f func(context.Context) error) {
	s.pushWithTimeoutFunc(name, func() time.Duration { return timeout }, f)
}

// pushWithTimeoutFunc is like push, but computes the timeout at close time.
func (s *stack) pushWithTimeoutFunc(name string, timeout func() time.Duration, f func(context.Context) error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.parts = append(s.parts, part{name, timeout, f})
}

// close closes all parts. Once ctx is done, each remaining part gets only a short timeout.
func (s *stack) close(ctx context.Context) error {
	var all error
	for {
		s.mu.Lock()
		if len(s.parts) == 0 {
			s.mu.Unlock()
			return all
		}
		p := s.parts[len(s.parts)-1]
		s.parts = s.parts[:len(s.parts)-1]
		s.mu.Unlock()
		bounded, cancel := context.WithTimeout(ctx, p.timeout())
		if ctx.Err() != nil {
			cancel()
			bounded, cancel = context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		}
		since := time.Now()
		err := p.close(bounded)
		cancel()
		if err != nil {
			all = errors.Join(all, fmt.Errorf("close %s: %w", p.name, err))
			s.log.Warn("closed with an error", logkey.Part, p.name, "after", time.Since(since).Round(time.Millisecond), "err", err)
			continue
		}
		s.log.Info("closed", logkey.Part, p.name, "after", time.Since(since).Round(time.Millisecond))
	}
}
