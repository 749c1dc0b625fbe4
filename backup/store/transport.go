package store

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"roundtable/internal/netfault"
	"roundtable/internal/textfile"
)

// errStalled aborts a transfer that makes no progress.
var errStalled = errors.New("no data transferred for too long")

// transport sends all requests. It applies the bandwidth limits and aborts a request if no data moves, including while
// waiting for the response.
type transport struct {
	base *http.Transport
	// uploads holds the connections for large bodies. TCP re-enters slow start in a direction that was idle, so a
	// connection should not alternate between uploads and downloads.
	uploads  *http.Transport
	up, down floor

	limits *Limits
	stall  time.Duration
	skew   atomic.Int64 // ns by which the local clock was ahead of the server's at the last response
}

// idleConnections is the number of connections kept for reuse, enough for the highest backup.parallel.
const idleConnections = 64

func newTransport(o Options, caFile string) (*transport, error) {
	t := &transport{limits: o.Limits, stall: o.Stall}
	t.down.overriddenBy = &t.up
	base := &http.Transport{
		DialContext:           t.dial,
		TLSHandshakeTimeout:   o.Stall,
		ExpectContinueTimeout: time.Second,
		IdleConnTimeout:       90 * time.Second,
		MaxIdleConnsPerHost:   idleConnections,
		DisableCompression:    true, // objects must arrive exactly as stored
		Protocols:             new(http.Protocols),
	}
	netfault.UseProxy(base)
	base.Protocols.SetHTTP1(true) // with HTTP/2, all transfers would share one connection and its TCP window
	if caFile != "" {
		pem, err := textfile.ReadTidy(caFile)
		if err != nil {
			return nil, err
		}
		pool, err := x509.SystemCertPool()
		if err != nil {
			pool = x509.NewCertPool()
		}
		if !pool.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("no certificate found in %s", caFile)
		}
		base.TLSClientConfig = &tls.Config{RootCAs: pool, MinVersion: tls.VersionTLS12}
	}
	t.base, t.uploads = base, base.Clone()
	return t, nil
}

func (t *transport) closeIdle() {
	t.base.CloseIdleConnections()
	t.uploads.CloseIdleConnections()
}

// share gives a library's own transport the proxy and the trusted CAs of t.
func (t *transport) share(with *http.Transport) {
	with.Proxy = t.base.Proxy
	netfault.UseProxy(with)
	if config := t.base.TLSClientConfig; config != nil && config.RootCAs != nil {
		with.TLSClientConfig = &tls.Config{RootCAs: config.RootCAs.Clone(), MinVersion: tls.VersionTLS12}
	}
}

// client returns a client that follows no redirects, since each request is signed for one host.
func (t *transport) client() *http.Client {
	return &http.Client{Transport: t, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}

// RoundTrip implements http.RoundTripper.
func (t *transport) RoundTrip(req *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancelCause(req.Context())
	watchdog := time.AfterFunc(t.stall, func() {
		t.closeIdle() // a firewall that dropped this connection has probably dropped the idle ones too
		cancel(errStalled)
	})
	pauseWatchdog := func() { watchdog.Stop() }
	onProgress := func() { watchdog.Reset(t.stall) }
	end := func() { watchdog.Stop(); cancel(nil) }

	req = req.WithContext(ctx)
	if req.Body != nil && req.Body != http.NoBody {
		req.Body = &pacedReader{
			ctx: ctx, r: req.Body, limiter: t.limits.upload(), pauseWatchdog: pauseWatchdog, onProgress: onProgress,
		}
		req.GetBody = nil // the Bucket retries
	}
	pool := t.base
	if req.ContentLength > maxChunk {
		pool = t.uploads
	}
	resp, err := pool.RoundTrip(req)
	if err != nil {
		if context.Cause(ctx) == errStalled { //nolint:errorlint // the cause is ours as it is
			err = fmt.Errorf("%w (%s): %w", errStalled, t.stall, err)
		}
		end()
		return nil, err
	}
	if err := netfault.CheckLogin(pool, resp); err != nil {
		_ = resp.Body.Close()
		end()
		return nil, err
	}
	if at, err := http.ParseTime(resp.Header.Get("Date")); err == nil {
		t.skew.Store(int64(time.Since(at)))
	}
	resp.Body = &pacedReader{ctx: ctx, r: stallReader{resp.Body, ctx}, limiter: t.limits.download(),
		pauseWatchdog: pauseWatchdog, onProgress: onProgress, onClose: end}
	return resp, nil
}

// stallReader wraps a response body, and returns errStalled if the transfer was aborted as stalled.
type stallReader struct {
	body interface {
		Read([]byte) (int, error)
		Close() error
	}
	ctx context.Context
}

func (s stallReader) Read(b []byte) (int, error) {
	n, err := s.body.Read(b)
	if err != nil && context.Cause(s.ctx) == errStalled { //nolint:errorlint // the cause is ours as it is
		err = errStalled
	}
	return n, err
}

func (s stallReader) Close() error { return s.body.Close() }
