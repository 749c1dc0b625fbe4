package client

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"roundtable/api/wire"
	"roundtable/internal/clock"
	"roundtable/internal/netutil"
	"roundtable/internal/textutil"
)

const (
	readTimeout   = 4 * time.Second  // a server answers a read from memory
	changeTimeout = 15 * time.Second // a server allows 10 s for the commit

	// If there is no response within this delay, the request is also sent to the next server. A second request that
	// stays unanswered makes the outcome of a refused change unknown. So every change gets longer than the 1.2 s for
	// which a server may wait for new reports before it refuses.
	readHedgeDelay   = 300 * time.Millisecond
	changeHedgeDelay = 2 * time.Second
	yieldHedgeDelay  = 10 * time.Second // the server waits for the end of the production window

	yieldPath   = "/cluster/yield"
	handoffPath = "/cluster/handoff"

	unavailableGrace = 500 * time.Millisecond // how long to wait for a better response after a 503
	refusalGrace     = changeHedgeDelay       // how long the other servers may take to refuse a change too
	maxRateLimitWait = time.Minute            // total per call
	maxResponse      = 16 << 20               // bytes
)

// Option adjusts one call.
type Option func(*request)

// IdempotencyKey sets the key of a change, instead of a random one. The cluster applies calls with the same key, caller
// and content only once, so a program can repeat a call after ErrUnknownOutcome or after its own restart.
func IdempotencyKey(key string) Option { return func(r *request) { r.key = key } }

// RawBody stores the undecoded body of a successful response in *body, including any fields from a newer server that
// the typed result lacks.
func RawBody(body *[]byte) Option { return func(r *request) { r.rawBody = body } }

// Omitted stores in *o what the list in a successful response leaves out.
func Omitted(o *wire.Omitted) Option { return func(r *request) { r.omitted = o } }

// request is the state of one call, across all its attempts.
type request struct {
	method, path string
	body         []byte
	key          string
	rawBody      *[]byte
	omitted      *wire.Omitted
	timeout      time.Duration
	hedge        time.Duration
	uncertain    bool // a failed or abandoned attempt may have applied the change
}

func (r *request) isChange() bool {
	return r.method != http.MethodGet && r.method != http.MethodHead && r.method != http.MethodOptions
}

// isNodeCommand reports whether r changes the member that receives it, so that no other member may get it.
func (r *request) isNodeCommand() bool {
	return r.isChange() && strings.HasPrefix(r.path, "/v1/")
}

func (c *Client) newRequest(method, path string, body any, opts []Option) (*request, error) {
	u, err := url.ParseRequestURI(path)
	if err != nil || !strings.HasPrefix(path, "/") { // anything else could change the host
		return nil, errors.New("client: the path must start with a slash and be percent-encoded")
	}
	r := &request{method: method, path: path, timeout: readTimeout, hedge: readHedgeDelay}
	for _, opt := range opts {
		opt(r)
	}
	if raw, ok := body.([]byte); ok {
		r.body = raw
	} else if body != nil {
		if r.body, err = json.Marshal(body); err != nil {
			return nil, fmt.Errorf("client: encode the request: %w", err)
		}
	}
	if r.isChange() {
		r.timeout = changeTimeout
		r.hedge = changeHedgeDelay
		// A direct request gets no key because net/http silently resends a request that has one.
		if r.key == "" && !c.cfg.Direct {
			r.key = rand.Text()
		}
	}
	if u.Path == yieldPath {
		r.hedge = yieldHedgeDelay
	}
	r.timeout = cmp.Or(c.cfg.Timeout, r.timeout)
	r.allow(u.Query().Get("wait"))
	var handoff wire.HandoffRequest
	if u.Path == handoffPath && json.Unmarshal(r.body, &handoff) == nil {
		r.allow(handoff.Queue) // other operations wait in the cluster, but a handoff waits in its request
	}
	return r, nil
}

// allow adds a duration for which the server may hold the request on purpose. The server rejects an invalid one.
func (r *request) allow(text string) {
	if d, err := textutil.ParseDuration(text); err == nil && d > 0 {
		r.timeout += d
		r.hedge += d
	}
}

// Do sends a request to any route, including routes without a Client method. path may have a query. body is nil, a
// []byte to send unchanged, or a value to encode as JSON. A change below /v1/ acts on the member that receives it, so
// it goes only to the first configured server.
//
// Like http.Client.Do, it returns a response of any status without an error: use Response.Err or Response.Decode.
func (c *Client) Do(ctx context.Context, method, path string, body any, opts ...Option) (*Response, error) {
	r, err := c.newRequest(method, path, body, opts)
	if err != nil {
		return nil, err
	}
	if r.isChange() && c.cfg.BeforeChange != nil {
		c.cfg.BeforeChange(ctx)
	}
	resp, err := c.send(ctx, r)
	for waited := time.Duration(0); err == nil && resp.Status == http.StatusTooManyRequests && !c.cfg.Direct; {
		waited += resp.retryAfter
		if resp.retryAfter == 0 || waited > maxRateLimitWait || clock.Sleep(ctx, resp.retryAfter) != nil {
			break
		}
		resp, err = c.send(ctx, r)
	}
	if err != nil {
		return nil, withOutcome(err, r.uncertain)
	}
	if resp.apiError() == nil {
		r.uncertain = r.isChange() // only matters if the body cannot be decoded
		if r.rawBody != nil {
			*r.rawBody = resp.Body
		}
		if r.omitted != nil {
			*r.omitted = resp.Omitted
		}
	}
	resp.uncertain = r.uncertain
	return resp, nil
}

// send tries the known servers. If the local manager is down, a read then goes to the other members.
func (c *Client) send(ctx context.Context, r *request) (*Response, error) {
	resp, err := c.hedge(ctx, r)
	unreachable, ok := errors.AsType[*UnreachableError](err)
	if !ok {
		return resp, err
	}
	local, peers := c.savedPeers()
	switch {
	case len(peers) == 0, r.isNodeCommand():
		return nil, err
	case r.isChange():
		unreachable.Member, unreachable.Alternatives = local.Member, serversOf(peers)
		return nil, err
	}
	c.merge(peers)
	if resp, err = c.hedge(ctx, r); err == nil && !resp.Server.Local() {
		c.notify(Notice{Kind: NoticeLocalDown, Server: resp.Server, Others: []Server{local}})
	}
	return resp, err
}

// attempt is the result of sending a request to one server.
type attempt struct {
	endpoint *endpoint
	resp     *Response
	err      error
	unsent   bool // there was no connection, so the server cannot have the request
}

// hedge sends r to one server after another, starting the next when one fails or is slow, and returns the first final
// response. A 503 is not final, because that member may be cut off from a working majority. A refused change has
// a known outcome only once the other servers that have it have answered, so they get a moment for that.
func (c *Client) hedge(ctx context.Context, r *request) (*Response, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	racing, giveUp := context.WithCancel(ctx)
	defer giveUp()
	queue := slices.Clone(c.snapshot())
	if r.isChange() && !c.cfg.Direct {
		queue = slices.DeleteFunc(queue, func(e *endpoint) bool { return e.readOnly })
	}
	if r.isNodeCommand() {
		queue = []*endpoint{c.first}
	}
	var pending []*endpoint
	var refusal *Response
	defer func() { r.uncertain = r.isChange() && (r.uncertain || len(pending) > 0) }()
	race := netutil.AskRace[*endpoint, attempt]{
		Members: queue, Delay: r.hedge,
		Ask: func(ctx context.Context, e *endpoint) attempt { return e.try(ctx, r) },
		Asking: func(e *endpoint) {
			if r.isChange() && len(pending) > 0 {
				c.notify(Notice{Kind: NoticeHedged, Server: e.Server, Others: serversOf(pending)})
			}
			pending = append(pending, e)
		},
		Enough: func() bool { return refusal != nil },
	}

	var fallback *Response // returned if no final response arrives
	var errs []error
	for a := range race.Answers(racing) {
		if a.err != nil && racing.Err() != nil {
			break // it was abandoned, and is still pending
		}
		pending = slices.DeleteFunc(pending, func(e *endpoint) bool { return e == a.endpoint })
		if a.err != nil {
			r.uncertain = r.uncertain || !a.unsent
			errs = append(errs, fmt.Errorf("%s: %w", a.endpoint.URL, a.err))
			continue
		}
		rejection := a.resp.apiError()
		r.uncertain = r.uncertain || (rejection != nil && rejection.mayHaveApplied())
		switch {
		case rejection != nil && rejection.Code == wire.CodeShownBefore:
			fallback = a.resp // another attempt created the secret, and only its response contains it
		case refusal != nil && rejection != nil:
		case r.isChange() && rejection != nil && !rejection.transient() && len(pending) > 0:
			refusal = a.resp
			time.AfterFunc(refusalGrace, giveUp)
		case a.resp.Status != http.StatusServiceUnavailable:
			if previous := c.recordAnswer(a.endpoint); previous != nil && fallback == nil {
				c.notify(Notice{Kind: NoticeSwitched, Server: a.endpoint.Server, Others: []Server{previous.Server}})
			}
			return a.resp, nil
		case fallback == nil:
			fallback = a.resp
			time.AfterFunc(max(unavailableGrace, r.hedge), giveUp) // another server may hold the request on purpose
		}
	}
	switch {
	case refusal != nil:
		return refusal, nil
	case fallback != nil:
		abandoned := len(pending) > 0 && ctx.Err() == nil
		if abandoned && r.isChange() { // a frozen manager handles its queued requests when it resumes
			c.notify(Notice{Kind: NoticeAbandoned, Server: fallback.Server, Others: serversOf(pending)})
		}
		return fallback, nil
	case ctx.Err() != nil:
		return nil, ctx.Err()
	}
	return nil, &UnreachableError{Errs: errs}
}

func (e *endpoint) try(ctx context.Context, r *request) attempt {
	ctx, cancel := context.WithTimeout(ctx, r.timeout)
	defer cancel()
	// A custom transport may call neither hook, and then the request counts as sent.
	var connecting, connected atomic.Bool
	resp, err := e.fetch(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn: func(string) { connecting.Store(true) },
		GotConn: func(httptrace.GotConnInfo) { connected.Store(true) },
	}), r)
	if err != nil && ctx.Err() != nil {
		err = fmt.Errorf("no answer in %s", r.timeout) // not DeadlineExceeded, which means the caller timed out
	}
	return attempt{endpoint: e, resp: resp, err: err, unsent: connecting.Load() && !connected.Load()}
}

func (e *endpoint) fetch(ctx context.Context, r *request) (*Response, error) {
	header := http.Header{}
	if r.body != nil {
		header.Set("Content-Type", "application/json")
	}
	if r.key != "" && r.isChange() {
		header.Set("Idempotency-Key", r.key)
	}
	resp, err := e.roundTrip(ctx, r.method, r.path, header, bytes.NewReader(r.body))
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	return e.readResponse(resp)
}

func (e *endpoint) readResponse(resp *http.Response) (*Response, error) {
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxResponse+1))
	if err != nil {
		return nil, fmt.Errorf("incomplete response: %w", err)
	}
	if len(body) > maxResponse {
		return nil, fmt.Errorf("the response exceeds %d MiB", maxResponse>>20)
	}
	seconds, _ := strconv.ParseUint(resp.Header.Get("Retry-After"), 10, 16) // no retry if absent or a date
	return &Response{
		Status: resp.StatusCode, Body: body, Server: e.Server, retryAfter: time.Duration(seconds) * time.Second,
		Omitted: wire.ReadOmitted(resp.Header),
	}, nil
}
