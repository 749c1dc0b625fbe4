package netutil

import (
	"context"
	"iter"
	"time"
)

// AskRace asks members in their order, but does not wait for a slow one: its request stays open while the next is
// asked.
type AskRace[M, A any] struct {
	Members []M
	// Delay is how long a member has before the next is asked too. With 0, all are asked at once.
	Delay time.Duration
	// Ask runs on a goroutine of its own for each member, and must return soon after its context ends.
	Ask func(context.Context, M) A
	// Asking, if set, runs on the caller's goroutine before each request.
	Asking func(M)
	// Enough, if set, runs on the caller's goroutine after each answer. Once it returns true, no other member is asked,
	// and only the open requests are awaited.
	Enough func() bool
}

// Answers yields the answers as they arrive, until all members have answered or ctx ends. If the loop goes on after an
// answer, the next member is asked at once. Leaving the loop cancels the open requests, and does not wait for them.
func (r AskRace[M, A]) Answers(ctx context.Context) iter.Seq[A] {
	return func(yield func(A) bool) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		answers := make(chan A, len(r.Members))
		asked := 0
		answered := 0
		wanted := len(r.Members)
		for answered < wanted && ctx.Err() == nil {
			var slow <-chan time.Time
			if asked < wanted {
				r.start(ctx, r.Members[asked], answers)
				asked++
				slow = time.After(r.Delay)
			}
			select {
			case <-ctx.Done():
			case <-slow:
			case answer := <-answers:
				answered++
				if !yield(answer) {
					return
				}
				if r.Enough != nil && r.Enough() {
					wanted = asked
				}
			}
		}
	}
}

func (r AskRace[M, A]) start(ctx context.Context, member M, answers chan<- A) {
	if r.Asking != nil {
		r.Asking(member)
	}
	go func() { answers <- r.Ask(ctx, member) }()
}
