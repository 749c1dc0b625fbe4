package api

import (
	"cmp"
	"context"
	"net/http"

	"roundtable/api/wire"
)

// A read can take a tenth of a second on the processor that signs, so reads run one at a time. Changes are cheap and
// rate-limited.

// respond calls the route's handler, in a lane if it is a read.
func (rt Route) respond(r *Request) (Response, error) {
	if rt.Method != http.MethodGet {
		return rt.Handle(r)
	}
	if err := r.awaitTurn(); err != nil {
		return Response{}, err
	}
	defer r.leaveLane()
	resp, err := rt.Handle(r)
	if err != nil {
		return resp, err
	}
	r.returnToLane()
	if err := r.recheckAfterWaiting(); err != nil {
		return Response{}, err
	}
	resp.Body = encode(resp.Body)
	return resp, nil
}

// awaitTurn enters the lane, if the client is still allowed to by then.
func (r *Request) awaitTurn() error {
	err := r.enterLane()
	if err == nil {
		err = r.recheckAfterWaiting()
	}
	if err != nil {
		r.leaveLane()
	}
	return err
}

// recheckAfterWaiting checks the client's credentials again, since a wait for the lane may take long.
func (r *Request) recheckAfterWaiting() error {
	if r.client.Role == wire.None {
		return nil
	}
	return r.Recheck()
}

type inLaneKey struct{}

// withinLane marks the context of a request that is part of another, and so takes no turn of its own.
func withinLane(ctx context.Context) context.Context {
	return context.WithValue(ctx, inLaneKey{}, true)
}

// enterLane waits for the request's turn. Only one request of each client waits for the lane, so clients take turns. A
// load balancer's health checks need no token, and never wait for reads that do.
func (r *Request) enterLane() error {
	ctx := r.Context()
	if ctx.Value(inLaneKey{}) != nil {
		return nil
	}
	s := r.server
	lane := s.tokenLane
	if r.client.Role == wire.None {
		lane = s.anonymousLane
	}
	client := s.limiters.of(cmp.Or(r.client.Actor, clientAddress(r.RemoteAddr)))
	leave, err := lane.Enter(ctx, client.place)
	if err != nil {
		return unavailable(wire.CodeClosing, "this manager is stopping", "try another member") // or the client is gone
	}
	r.leave = leave
	return nil
}

// leaveLane lets the next read begin. It may be called again, and concurrently.
func (r *Request) leaveLane() {
	if r.leave != nil {
		r.hasLeft.Store(true)
		r.leave()
	}
}

// returnToLane takes another turn if the request has left its lane.
func (r *Request) returnToLane() {
	if r.hasLeft.Swap(false) {
		_ = r.enterLane() // a request that has ended may still finish its answer
	}
}

// Await calls a function that waits for something, and lets other reads run meanwhile.
func (r *Request) Await(wait func()) {
	r.leaveLane()
	wait()
	r.returnToLane()
}
