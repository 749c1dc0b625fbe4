package firehose

import (
	"context"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"connectrpc.com/connect"

	"roundtable/internal/logkey"
)

// writeChunk is how many bytes a client must read within Limits.SendTimeout.
const writeChunk = 128 << 10

// quota counts the running calls of one kind. Server.mu guards it.
type quota struct{ used, limit int }

// call is a running request and its response writer.
type call struct {
	http.ResponseWriter
	server      *Server
	route       route
	credentials Credentials
	address     string
	cancel      context.CancelCauseFunc
	stallTimer  *time.Timer // armed only during a write
	revoked     bool        // guarded by Server.reauthMu

	mu    sync.Mutex
	ended bool // the ResponseWriter must no longer be used
}

type callKey struct{}

func (s *Server) serveHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == httpHealthPath {
		healthChecker{s}.ServeHTTP(w, r)
		return
	}
	// Accept only protobuf: connect also supports JSON, but would have to decode every block for it.
	if kind := r.Header.Get("Content-Type"); r.ProtoMajor != 2 ||
		(kind != "application/grpc" && kind != "application/grpc+proto") {
		http.Error(w, "This port speaks gRPC with protobuf over HTTP/2. Try: grpcurl HOST:PORT list",
			http.StatusUnsupportedMediaType)
		return
	}
	ctx, cancel := context.WithCancelCause(r.Context())
	defer cancel(nil)
	c := &call{ResponseWriter: w, server: s, credentials: credentials(r), address: r.RemoteAddr, cancel: cancel}
	if err := s.admit(c, r.URL.Path); err != nil {
		_ = s.errorWriter.Write(w, r, err) // fails only if the client has disconnected
		return
	}
	defer s.finish(c)
	c.stallTimer = time.AfterFunc(time.Hour, c.drop)
	c.stallTimer.Stop()
	if c.route.bidirectional {
		c.control(func(rc *http.ResponseController) error { return rc.SetReadDeadline(time.Time{}) })
	}
	// Interrupt pending reads, because a handler waiting for a request ignores its context.
	defer context.AfterFunc(ctx, func() {
		c.control(func(rc *http.ResponseController) error { return rc.SetReadDeadline(time.Unix(1, 0)) })
	})()
	r = r.WithContext(context.WithValue(ctx, callKey{}, c))
	r.Body = causeReader{http.MaxBytesReader(w, r.Body, maxRequestBody), ctx}
	c.route.handler.ServeHTTP(c, r)
}

// causeReader replaces a read error with the call's cancellation cause.
type causeReader struct {
	io.ReadCloser
	ctx context.Context
}

func (r causeReader) Read(p []byte) (int, error) {
	n, err := r.ReadCloser.Read(p)
	if err != nil && r.ctx.Err() != nil {
		err = context.Cause(r.ctx)
	}
	return n, err
}

func credentials(r *http.Request) Credentials {
	c := Credentials{Token: strings.TrimSpace(r.Header.Get("X-Api-Key"))}
	if scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " "); strings.EqualFold(scheme, "bearer") {
		c.Token = strings.TrimSpace(token)
	}
	if r.TLS != nil && len(r.TLS.PeerCertificates) > 0 {
		c.Certificate = r.TLS.PeerCertificates[0]
	}
	return c
}

// admit registers a call, or returns why it is refused.
func (s *Server) admit(c *call, path string) error {
	var known bool
	c.route, known = s.routes[path]
	if !known {
		return errorf(connect.CodeUnimplemented, "no method %.100q: reflection lists the services", path)
	}
	s.reauthMu.RLock() // so that a call is either checked after a revocation or seen by Reauthorize
	defer s.reauthMu.RUnlock()
	if err := s.authorize(c); err != nil {
		s.refuse(ReasonCredentials, c.address)
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	q := c.route.quota
	switch {
	case s.closed, q == &s.streams && s.draining.Err() != nil:
		return errStopping()
	case q.used < q.limit:
		q.used++
		s.calls[c] = struct{}{}
		s.running.Add(1)
		if q == &s.streams {
			s.streaming.Add(1)
			s.opened.Add(1)
		}
		return nil
	case q == &s.streams:
		s.refuse(ReasonStreams, c.address)
		return errorf(connect.CodeResourceExhausted, "this reader is already at its limit of %d streams: "+
			"retry later, use another reader, or ask its operator to raise max_streams", q.limit)
	}
	s.refuse(ReasonCalls, c.address)
	return errorf(connect.CodeResourceExhausted,
		"this reader is already at its limit of %d calls of this kind: make fewer at a time", q.limit)
}

func (s *Server) finish(c *call) {
	c.mu.Lock()
	c.ended = true
	c.mu.Unlock()

	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.calls, c)
	c.route.quota.used--
	if c.route.quota == &s.streams {
		s.streaming.Done()
	}
	s.running.Done()
}

func (s *Server) authorize(c *call) error {
	if s.cfg.Authorize == nil || c.route.public {
		return nil
	}
	switch err := s.cfg.Authorize(c.credentials); {
	case err == nil:
		return nil
	case errors.Is(err, ErrNotReady):
		return errorf(connect.CodeUnavailable, "%w: retry, or use another reader", err)
	default:
		return errorf(connect.CodeUnauthenticated, `%w: send a cluster token as "authorization: Bearer TOKEN" `+
			`or "x-api-key: TOKEN"; an admin can create one with: roundtable token create`, err)
	}
}

func (s *Server) refuse(reason, address string) {
	s.refused.Add(reason, 1)
	s.log.Debug("refused a client", logkey.Reason, reason, "address", address)
}

// Write sends p in chunks, so that the timeout measures progress whatever the size of a block.
func (c *call) Write(p []byte) (int, error) {
	defer c.stallTimer.Stop()
	var written int
	for chunk := range slices.Chunk(p, writeChunk) {
		c.stallTimer.Reset(c.server.limits.SendTimeout)
		n, err := c.ResponseWriter.Write(chunk)
		c.server.bytes.Add(uint64(n))
		written += n
		if err != nil {
			return written, connect.NewError(connect.CodeCanceled, err)
		}
	}
	return written, nil
}

// Flush implements http.Flusher. After a failure the next Write fails too.
func (c *call) Flush() {
	defer c.stallTimer.Stop()
	c.stallTimer.Reset(c.server.limits.SendTimeout)
	_ = http.NewResponseController(c.ResponseWriter).Flush()
}

// drop resets the stream of a client that has stopped reading, since a gRPC status would not reach it.
func (c *call) drop() {
	c.control(func(rc *http.ResponseController) error {
		c.server.refused.Add(ReasonSlow, 1)
		c.server.log.Info("dropped a client that stopped reading", "address", c.address)
		return rc.SetWriteDeadline(time.Unix(1, 0))
	})
}

// control changes a deadline from any goroutine. It cannot fail, because HTTP/2 supports deadlines.
func (c *call) control(change func(*http.ResponseController) error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.ended {
		_ = change(http.NewResponseController(c.ResponseWriter))
	}
}
