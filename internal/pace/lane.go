package pace

import (
	"context"
	"sync"
	"time"

	"roundtable/internal/clock"
)

// maxHold is how long one piece of work keeps the others waiting. It may be blocked by a disk or a client.
const maxHold = 250 * time.Millisecond

// Lane runs costly work one piece at a time, and is empty for at least half of the time. The kernel wakes a process
// at once only if it does not use up its share, which matters beside a busy nodeos.
type Lane struct {
	taken chan struct{}
	queue Queue

	mu        sync.Mutex
	restUntil time.Time
}

// NewLane returns an empty Lane.
func NewLane() *Lane { return &Lane{taken: make(chan struct{}, 1)} }

// Place is one client's place in the line for a Lane. Its further work waits behind that place, so a client with much
// work delays another by only one piece.
type Place chan struct{}

// NewPlace returns a free Place.
func NewPlace() Place { return make(Place, 1) }

// take fills a channel that has room for one element, unless ctx ends while it is full.
func take(ctx context.Context, room chan<- struct{}) error {
	select {
	case room <- struct{}{}: // a server that stops still answers its last requests
		return nil
	default:
	}
	select {
	case room <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Enter waits for the lane, or until ctx is done. Call leave when the work is done or is about to wait for something.
// Further calls of leave do nothing.
func (l *Lane) Enter(ctx context.Context, place Place) (leave func(), err error) {
	if err := take(ctx, place); err != nil {
		return nil, err
	}
	err = take(ctx, l.taken)
	<-place
	if err != nil {
		return nil, err
	}
	if rest := l.rest(); rest > batchTime {
		_ = clock.Sleep(context.WithoutCancel(ctx), rest) // a client that hangs up must not skip it
	}
	l.queue.Yield()
	began := time.Now()
	release := time.AfterFunc(maxHold, func() { <-l.taken })
	return sync.OnceFunc(func() {
		l.addWork(min(time.Since(began), maxHold))
		if release.Stop() {
			<-l.taken
		}
	}), nil
}

// rest returns how long the lane must still stay empty.
func (l *Lane) rest() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.Until(l.restUntil)
}

// addWork adds a rest as long as work that has just ended. The time of that work did not count as rest.
func (l *Lane) addWork(took time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	owedBefore := max(l.restUntil.Sub(now.Add(-took)), 0)
	l.restUntil = now.Add(min(owedBefore+took, maxHold))
}
