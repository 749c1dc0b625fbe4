// Package pace keeps work that is done for others from delaying the rest of the process, such as signatures and raft.
//
// Go has no goroutine priorities. The runtime polls the network when it has nothing left to run, or else every 10 ms,
// and a socket that has become ready then queues behind every runnable goroutine. So work for others waits here, where
// it is not runnable, and goes on a little at a time.
//
// Short steps wait in a Queue, and a Listener puts all input of a server there. Work that may outlast a poll would pile
// up all the same, so it takes a Lane.
package pace

import (
	"context"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"
)

// batchTime is how long a queue lets steps begin before it waits for a poll again.
const batchTime = time.Millisecond

// Queue lets steps go on in the order of their arrival. A step holds no lock, so one that blocks delays no other. The
// zero value is ready for use.
type Queue struct {
	// next is held by the goroutine that is next. It is no sync.Mutex: after a long wait, that runs each waiter before
	// its predecessor has done its step, so that all would pass within one batch.
	next     *semaphore.Weighted
	makeNext sync.Once
	polledAt time.Time
}

// Yield waits until the caller may do a step of a few milliseconds at most.
func (q *Queue) Yield() {
	q.makeNext.Do(func() { q.next = semaphore.NewWeighted(1) })
	_ = q.next.Acquire(context.Background(), 1) // fails only if the context ends
	defer q.next.Release(1)
	if time.Since(q.polledAt) >= batchTime {
		awaitPoll()
		q.polledAt = time.Now()
	}
}
