package pace

import (
	"context"
	"sync"
	"time"
)

// maxHold is how long one piece of work keeps the others waiting. It may be blocked by a disk or a client.
const maxHold = 250 * time.Millisecond

// Lane runs costly work one piece at a time, and is empty for at least half of the time. The kernel wakes a process
// at once only if it does not use up its share, which matters beside a busy nodeos.
type Lane struct {
	taken chan struct{}
	queue Queue
	owed  time.Duration // work since the last rest; whoever has the lane may use it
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
	l.queue.Yield()
	began := time.Now()
	release := time.AfterFunc(maxHold, func() { <-l.taken })
	return sync.OnceFunc(func() {
		if !release.Stop() {
			return
		}
		l.owed += time.Since(began)
		if l.owed <= batchTime {
			<-l.taken
			return
		}
		rest := l.owed
		l.owed = 0
		release.Reset(rest)
	}), nil
}
