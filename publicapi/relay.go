package publicapi

import (
	"bytes"
	"context"
	"errors"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"roundtable/logkey"
)

// forwarded marks a request from another member: the local node answers it or nobody, so that no request goes in circles. In an answer it means
// that the node is closed, unlike an error of nodeos.
const forwarded = "Roundtable-Forwarded"

const (
	dialTime  = time.Second
	spareTime = 30 * time.Second // that an unused connection to a node stays open
	avoidFor  = 10 * time.Second // that a member is asked last after it did not answer

	stuckAfter = 2 * time.Second // without a free place at the node, the health check fails
)

var errClosed = errors.New("no node is ready")

// relay asks the local node, or a fit member if that is closed, fails or is producing.
type relay struct {
	server    *Server
	transport *http.Transport
	direct    direct
	places    chan struct{} // at the node
	entered   atomic.Int64  // Unix ns when a request last got one

	mu     sync.Mutex
	silent map[string]time.Time // members that did not answer, and when
}

func newRelay(s *Server) *relay {
	return &relay{
		server: s, silent: map[string]time.Time{}, direct: direct{addr: s.cfg.Node}, places: make(chan struct{}, s.cfg.Requests),
		transport: &http.Transport{ // without a proxy from the environment
			DialContext:     (&net.Dialer{Timeout: dialTime}).DialContext,
			MaxConnsPerHost: s.cfg.Requests, MaxIdleConnsPerHost: s.cfg.Requests, IdleConnTimeout: spareTime, DisableCompression: true,
		},
	}
}

func (r *relay) close() {
	r.transport.CloseIdleConnections()
	r.direct.close()
}

// ask returns the first answer.
func (r *relay) ask(ctx context.Context, q query) (answer, error) {
	s := r.server
	open := s.Closed() == ""
	if open && !q.forwarded && s.cfg.Producing() { // the public must not cost the node its blocks
		responsive, _ := r.split(s.cfg.Members())
		if a, done, err := r.askMembers(ctx, q, responsive); done {
			return a, err
		}
	}
	failed := errClosed
	if open {
		a, err := r.askNode(ctx, q)
		if err == nil {
			s.outcomes.Add(byNode, 1)
			return a, nil
		}
		if failed = err; !q.repeatable(ctx, err) {
			return answer{}, q.cause(ctx, err)
		}
	}
	if q.forwarded {
		return answer{}, errClosed
	}
	responsive, silent := r.split(s.cfg.Members())
	if a, done, err := r.askMembers(ctx, q, append(responsive, silent...)); done {
		return a, err
	}
	return answer{}, failed
}

// repeatable reports whether a query that failed with err may be sent to another node.
func (q query) repeatable(ctx context.Context, err error) bool {
	var op *net.OpError
	return q.expired(ctx) == nil && (q.read || errors.As(err, &op) && op.Op == "dial")
}

// askMembers asks other members in turn. done is false if none answered and the query may be sent elsewhere.
func (r *relay) askMembers(ctx context.Context, q query, members []string) (_ answer, done bool, _ error) {
	for _, addr := range members {
		a, err := r.post(ctx, q, addr)
		switch {
		case err == nil && !a.closed:
			r.server.outcomes.Add(byMember, 1)
			return a, true, nil
		case err == nil:
			a.close()
			continue
		}
		r.server.cfg.Log.Debug("the public API of a member does not answer", logkey.Peer, addr, logkey.Err, err)
		if r.avoid(addr); !q.repeatable(ctx, err) {
			return answer{}, true, q.cause(ctx, err)
		}
	}
	return answer{}, false, nil
}

// overload returns a message if all places at the node have been taken for a while; otherwise "".
func (r *relay) overload() string {
	if r.full() && time.Since(time.Unix(0, r.entered.Load())) > stuckAfter {
		return "overloaded: no request has reached the node for " + stuckAfter.String()
	}
	return ""
}

// full reports whether a request to the node would have to wait.
func (r *relay) full() bool { return len(r.places) == cap(r.places) }

// enter waits for a place at the node.
func (r *relay) enter(ctx context.Context, deadline time.Time) error {
	select {
	case r.places <- struct{}{}:
		return nil
	default: // start a timer only when needed
	}
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	select {
	case r.places <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// askNode asks the local node.
func (r *relay) askNode(ctx context.Context, q query) (a answer, err error) {
	if err := r.enter(ctx, q.deadline); err != nil {
		return a, err
	}
	r.entered.Store(time.Now().UnixNano())
	if q.read {
		a, err = r.direct.ask(ctx, q)
	} else {
		a, err = r.post(ctx, q, r.server.cfg.Node)
	}
	a.afterward(func() { <-r.places })
	return a, err
}

// post sends a query to the node or a member through net/http.
func (r *relay) post(ctx context.Context, q query, addr string) (a answer, err error) {
	ctx, cancel := context.WithDeadline(ctx, q.deadline)
	defer a.afterward(cancel)
	if q.read { // its body may be in the client's read buffer, and the transport can still be sending it after an early response
		q.body = bytes.Clone(q.body)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+addr+q.path, bytes.NewReader(q.body))
	if err != nil {
		return a, err
	}
	req.Header.Set("Content-Type", jsonType)
	if q.read {
		req.Header["Idempotency-Key"] = nil // not sent; it lets the transport repeat the request on a broken connection
	}
	if addr != r.server.cfg.Node {
		req.Header.Set(forwarded, r.server.cfg.Self)
	}
	resp, err := r.transport.RoundTrip(req)
	if err != nil {
		return a, err
	}
	a, err = answerOf(resp)
	a.afterward(func() { _ = resp.Body.Close() })
	return a, err
}

// avoid remembers that a member did not answer.
func (r *relay) avoid(addr string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.silent[addr] = time.Now()
}

// split separates the members that recently failed to answer from the others.
func (r *relay) split(members []string) (responsive, silent []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, addr := range members {
		if at, ok := r.silent[addr]; ok && time.Since(at) < avoidFor {
			silent = append(silent, addr)
		} else {
			delete(r.silent, addr)
			responsive = append(responsive, addr)
		}
	}
	return responsive, silent
}
