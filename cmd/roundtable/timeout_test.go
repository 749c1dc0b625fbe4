package main

import (
	"context"
	"net/http/httptrace"
	"sync/atomic"
	"testing"
	"time"
)

// timeOutByRequests makes a --timeout below a second expire after a fixed number of requests. So the command has seen
// some answers by then, however busy the machine is.
func timeOutByRequests(t *testing.T) {
	const maxRequests = 8
	t.Cleanup(func() { withWaitTimeout = context.WithTimeout })
	withWaitTimeout = func(parent context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
		if timeout >= time.Second {
			return context.WithTimeout(parent, timeout)
		}
		ctx, cancel := context.WithCancelCause(parent)
		var requests atomic.Int32
		trace := &httptrace.ClientTrace{GetConn: func(string) {
			if requests.Add(1) > maxRequests {
				cancel(context.DeadlineExceeded)
			}
		}}
		return httptrace.WithClientTrace(ctx, trace), func() { cancel(nil) }
	}
}
