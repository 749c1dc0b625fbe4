package netutil

import (
	"context"
	"fmt"
	"iter"
	"net/http/httptrace"
	"time"
)

// When a request is put to a list of members or servers, a silent one must not use up the others' time.
//
// AskInTurn has one request under way at a time. An AskRace overlaps them, and is only for requests that are safe to
// repeat. Neither judges an answer: the caller leaves the loop when it has one that will do.

// AskLimits is the time that each member gets.
type AskLimits struct {
	// Each limits a member's turn. If the context has a deadline, a turn also lasts at most an equal share of the time
	// that is left.
	Each time.Duration
	// Connected, if set, replaces that limit once an HTTP request has its connection. Set it for a request that takes
	// effect only once: a member that has the request may be carrying it out, and no other could give its answer.
	Connected time.Duration
}

// AskInTurn yields each member with a context for its request. That context ends with the member's time or with the
// iteration, so read the whole answer within the loop.
func AskInTurn[M any](ctx context.Context, members []M, limits AskLimits) iter.Seq2[context.Context, M] {
	return func(yield func(context.Context, M) bool) {
		for i, member := range members {
			turn, end := limits.begin(ctx, len(members)-i)
			more := yield(turn, member)
			end()
			if !more {
				return
			}
		}
	}
}

// begin starts a turn. left is the number of members that have not had theirs, including this one.
func (l AskLimits) begin(ctx context.Context, left int) (turn context.Context, end func()) {
	limit := l.Each
	if deadline, ok := ctx.Deadline(); ok {
		limit = min(limit, time.Until(deadline)/time.Duration(left))
	}
	turn, cancel := context.WithCancelCause(ctx)
	began := time.Now()
	timer := time.AfterFunc(limit, func() {
		cancel(fmt.Errorf("no answer in %s", time.Since(began).Round(100*time.Millisecond)))
	})
	if l.Connected > 0 {
		turn = httptrace.WithClientTrace(turn, &httptrace.ClientTrace{
			GotConn: func(httptrace.GotConnInfo) { timer.Reset(l.Connected) },
		})
	}
	return turn, func() {
		timer.Stop()
		cancel(nil)
	}
}
