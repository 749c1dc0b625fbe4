package public

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"roundtable/cluster/health"
)

// These headers prevent loops. Any client can send them, so neither may give access to a producing node.
const (
	// forwardedHeader marks a request from another member. Only a producing member forwards it again. In a response,
	// the header distinguishes a member's refusal from a nodeos error.
	forwardedHeader = "Roundtable-Forwarded"
	// shedHeader marks a request from a producing member. It is never forwarded again: a member that is producing
	// too declines it.
	shedHeader = "Roundtable-Shed"
)

const (
	avoidDuration = 10 * time.Second // after a failure, a member is tried last for this long
	maxQueueTime  = 2 * time.Second  // on a member with a signing key, a longer wait fails the health check
	// permitReleaseDelay is how long a request holds relay.permits while waiting only for its client or for finality.
	permitReleaseDelay = time.Second
)

var errClosed = errors.New("no node is ready")

// relay sends queries to the local node, or to another member if the node is not ready, fails or is producing.
type relay struct {
	server    *Server
	upstreams upstreams
	permits   chan struct{} // semaphore for requests to the local node
	queuedAt  atomic.Int64  // when the request that last got a permit joined the queue, in Unix ns
	active    atomic.Int64  // requests in progress at the node, including unread responses

	mu       sync.Mutex
	failedAt map[string]time.Time // by member address
}

func newRelay(s *Server) *relay {
	return &relay{
		server: s, failedAt: map[string]time.Time{}, permits: make(chan struct{}, s.cfg.Requests),
		upstreams: upstreams{maxIdle: s.cfg.Requests, idle: map[string][]*upstreamConn{}},
	}
}

// send returns the response of the first node that accepts the query.
func (r *relay) send(ctx context.Context, q query) (response, error) {
	s := r.server
	open := s.Closed() == ""
	switch {
	case !open && q.forwarded:
		return response{}, errClosed
	case !open:
		return r.sendWhileClosed(ctx, q)
	}
	if s.hasSigningKey() && s.cfg.Producing() { // public traffic must not cause missed blocks
		if resp, done, err := r.shed(ctx, q); done {
			return resp, err
		}
	}
	resp, failure := r.queryNode(ctx, q)
	if failure == nil || !q.retryable(ctx, failure) {
		return resp, failure
	}
	if q.forwarded {
		return response{}, errClosed // so that the sender tries another node
	}
	responsive, failed := r.splitByFailure(s.cfg.Substitutes(q.path, false))
	if resp, done, err := r.sendToMembers(ctx, q, append(responsive, failed...)); done {
		return resp, err
	}
	return response{}, failure
}

// shed keeps a query away from the producing node. done is false if that node must answer after all.
func (r *relay) shed(ctx context.Context, q query) (_ response, done bool, _ error) {
	if q.shed {
		return response{}, true, errClosed
	}
	q.shed = true
	responsive, _ := r.splitByFailure(r.server.cfg.Substitutes(q.path, true))
	return r.sendToMembers(ctx, q, responsive)
}

// sendWhileClosed handles a query while the local node is not ready. It prefers other members, but uses that node if
// Config.Fallback allows it.
func (r *relay) sendWhileClosed(ctx context.Context, q query) (response, error) {
	responsive, failed := r.splitByFailure(r.server.cfg.Substitutes(q.path, false))
	if resp, done, err := r.sendToMembers(ctx, q, responsive); done {
		return resp, err
	}
	if r.server.cfg.Fallback() {
		if resp, err := r.queryNode(ctx, q); err == nil || !q.retryable(ctx, err) {
			return resp, err
		}
	}
	if resp, done, err := r.sendToMembers(ctx, q, failed); done {
		return resp, err
	}
	return response{}, errClosed
}

// queryNode returns the local node's response, or errClosed if the node is not listening.
func (r *relay) queryNode(ctx context.Context, q query) (response, error) {
	resp, err := r.sendToNode(ctx, q)
	switch {
	case err == nil:
		r.server.outcomes.Add(outcomeNode, 1)
	case notConnected(err):
		err = errClosed
	}
	return resp, q.cause(ctx, err)
}

func notConnected(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return (ok && op.Op == "dial") || errors.Is(err, errClosed)
}

// retryable reports whether a query that failed with err may be sent to another node. On error from the query's own
// limits it returns false.
func (q query) retryable(ctx context.Context, err error) bool {
	return q.expired(ctx) == nil && (q.read || notConnected(err))
}

// congested reports whether the queue for the node is stuck, or moves too slowly.
func (r *relay) congested() bool {
	return len(r.permits) == cap(r.permits) && time.Since(time.Unix(0, r.queuedAt.Load())) > maxQueueTime
}

// awaitPermit takes one of r.permits.
func (r *relay) awaitPermit(ctx context.Context, deadline time.Time) error {
	select {
	case r.permits <- struct{}{}: // usually one is free, and that needs no timer
		return nil
	default:
	}
	select {
	case r.permits <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(time.Until(deadline)):
		return context.DeadlineExceeded
	}
}

func (r *relay) sendToNode(ctx context.Context, q query) (response, error) {
	queuedAt := time.Now()
	if err := r.awaitPermit(ctx, q.deadline); err != nil {
		return response{}, err
	}
	r.queuedAt.Store(queuedAt.UnixNano())
	r.active.Add(1)
	release := sync.OnceFunc(func() { <-r.permits })
	if !r.server.hasSigningKey() && q.waitsForFinality() {
		defer time.AfterFunc(permitReleaseDelay, release).Stop()
	}
	resp, err := r.post(ctx, q, r.server.cfg.Node)
	if resp.stream != nil && !r.server.hasSigningKey() {
		time.AfterFunc(permitReleaseDelay, release)
	}
	resp.whenDone(func() {
		release()
		r.active.Add(-1)
	})
	return resp, err
}

func (r *relay) post(ctx context.Context, q query, addr string) (response, error) {
	header := ""
	if addr != r.server.cfg.Node {
		header = forwardedHeader + ": " + r.server.cfg.Self + "\r\n"
		if q.shed {
			header += shedHeader + ": true\r\n"
		}
	}
	return r.upstreams.post(ctx, q, addr, header)
}

func (r *relay) recordFailure(addr string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.failedAt[addr] = time.Now()
}

func (r *relay) splitByFailure(members []health.Substitute) (responsive, failed []health.Substitute) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, member := range members {
		if at, ok := r.failedAt[member.Address]; ok && time.Since(at) < avoidDuration {
			failed = append(failed, member)
		} else {
			delete(r.failedAt, member.Address)
			responsive = append(responsive, member)
		}
	}
	return responsive, failed
}
