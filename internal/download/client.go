package download

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"roundtable/internal/backoff"
	"roundtable/internal/netfault"
	"roundtable/internal/redact"
)

// maxDocumentSize limits documents that are read into memory, in bytes.
const maxDocumentSize = 8 << 20

const (
	maxBackoff    = 30 * time.Second
	maxRetryAfter = time.Minute // caps the delay that a server can request
)

// Config configures a Client.
type Config struct {
	Transport *http.Transport                                  // cloned before use; nil means http.DefaultTransport
	Token     string                                           // bearer token, sent to Origin only
	Origin    string                                           // in the Origin function's format
	Retries   int                                              // retries after a lost connection; progress resets the count
	Stall     time.Duration                                    // a connection that is silent this long counts as lost
	Pause     func(ctx context.Context, d time.Duration) error // waits between two attempts; defaults to Pause

	// AllowsRedirect, if set, reports whether a redirect may lead to a URL.
	AllowsRedirect func(*url.URL) bool
}

// Client performs the downloads for one task.
type Client struct {
	Config
	http      *http.Client
	transport *http.Transport
}

// Request identifies a document or file on a server.
type Request struct {
	URL    *url.URL
	Accept string // empty accepts anything
}

// Reasons not to follow a redirect.
var (
	errDowngrade        = errors.New("it redirects from https to http")
	errUnsafeRedirect   = errors.New("it redirects to a URL that is not safe to use")
	errTooManyRedirects = errors.New("there are too many redirects")
)

// New creates a client. Call Close to release its connections.
func New(cfg Config) *Client {
	c := &Client{Config: cfg}
	if c.Pause == nil {
		c.Pause = Pause
	}
	c.transport = Pinged(cfg.Transport, cfg.Stall)
	if c.transport.Proxy != nil {
		netfault.UseProxy(c.transport)
	}
	c.http = &http.Client{Transport: c.transport, CheckRedirect: func(req *http.Request, via []*http.Request) error {
		last := via[len(via)-1].URL
		if len(via) > 10 {
			return errTooManyRedirects
		}
		if last.Scheme == "https" && req.URL.Scheme != "https" {
			return errDowngrade
		}
		if c.AllowsRedirect != nil && !c.AllowsRedirect(req.URL) {
			return errUnsafeRedirect
		}
		// net/http would send the token to a subdomain or another port, but not to another spelling of the host.
		req.Header.Del("Authorization")
		isElsewhere := func(earlier *http.Request) bool { return Origin(earlier.URL) != c.Origin }
		if !slices.ContainsFunc(via, isElsewhere) { // another server must not choose what the token is used for
			c.authorize(req)
		}
		if first := via[0].URL; req.URL.User == nil && Origin(req.URL) == Origin(first) {
			req.URL.User = first.User // net/http keeps it only if the redirect is relative
		}
		if Origin(req.URL) != Origin(last) {
			req.Header.Del("Referer") // it includes the query, which may hold a signature
		}
		return nil
	}}
	return c
}

// authorize adds the token to a request for the server that it belongs to.
func (c *Client) authorize(req *http.Request) {
	if c.Token != "" && Origin(req.URL) == c.Origin {
		req.Header.Set("Authorization", "Bearer "+c.Token)
	}
}

// Close closes the connections.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// Origin is the scheme, host and port of a URL. One server has several spellings, so the host is in lower case, and
// the scheme's default port is omitted.
func Origin(u *url.URL) string {
	defaultPort := map[string]string{"http": ":80", "https": ":443"}[u.Scheme]
	return u.Scheme + "://" + strings.TrimSuffix(strings.ToLower(u.Host), defaultPort)
}

// Shown returns a URL for display, without user, password, query and fragment, which may be secret.
func Shown(s string) string { return redact.URLLabel(s) }

// get sends one request. Any status other than 200, 206 or 416 is an error. Errors from reading the body are also
// Problems.
func (c *Client) get(ctx context.Context, r Request, header http.Header) (*http.Response, error) {
	name := redact.URL(r.URL.String())
	ctx, cancel := context.WithCancelCause(ctx)
	timer := time.AfterFunc(c.Stall, func() { cancel(ErrStalled) })
	end := func() { timer.Stop(); cancel(nil) }
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, r.URL.String(), nil)
	if err != nil {
		end()
		return nil, NewProblem(ErrSource, "check the URL", "%s is not a URL", name)
	}
	for k, v := range header {
		req.Header[k] = v
	}
	req.Header.Set("User-Agent", "roundtable")
	req.Header.Set("Accept-Encoding", "identity") // otherwise net/http decompresses the body, which invalidates checksums and ranges
	if r.Accept != "" {
		req.Header.Set("Accept", r.Accept)
	}
	c.authorize(req)
	resp, err := c.http.Do(req)
	timer.Stop()
	if err != nil {
		defer end()
		return nil, c.connectionProblem(ctx, name, err)
	}
	resp.Body = &body{resp.Body, c, ctx, name, timer, end}
	switch resp.StatusCode {
	case http.StatusOK, http.StatusPartialContent, http.StatusRequestedRangeNotSatisfiable:
		return resp, nil
	}
	defer resp.Body.Close()
	if err := netfault.CheckLogin(c.transport, resp); err != nil {
		return nil, c.connectionProblem(ctx, name, err)
	}
	hasLogin := req.Header.Get("Authorization") != "" || r.URL.User != nil || r.URL.RawQuery != ""
	return nil, statusProblem(name, netfault.OfResponse(resp), hasLogin)
}

// statusProblem returns the Problem for an error response. hasLogin says whether the request had any credentials.
func statusProblem(name string, answer *netfault.Answer, hasLogin bool) error {
	if answer.Status == http.StatusNotFound || answer.Status == http.StatusGone {
		return NewProblem(ErrMissing, "check the URL, and that the server has the file",
			"%s returned %d: file not found", name, answer.Status)
	}
	kind := ErrSource
	if answer.Kind.Passes() {
		kind = ErrConnection
	}
	return NewProblem(kind, statusHint(answer, hasLogin), "%s returned %d", name, answer.Status).Because(answer)
}

func statusHint(answer *netfault.Answer, hasLogin bool) string {
	later := "try again later"
	if answer.After >= time.Second {
		later = "try again in " + answer.After.Round(time.Second).String()
	}
	denied := answer.Status == http.StatusUnauthorized || answer.Status == http.StatusForbidden
	switch {
	case answer.RateLimited && !hasLogin:
		return later + "; the server may allow more requests with a token"
	case answer.Kind.Passes():
		return later + ": the download will resume"
	case denied && hasLogin:
		return "check the password or token, and the URL: some servers answer so for a missing file"
	case denied:
		return "check the URL, and whether the server needs a password or token: none was sent"
	}
	return "open the URL in a browser to see why"
}

// body is a response's body. Its stall timer runs only during a Read, so a slow disk does not count as a stall.
type body struct {
	io.ReadCloser
	c       *Client
	ctx     context.Context
	name    string
	timer   *time.Timer
	release func()
}

// Read implements io.Reader.
func (b *body) Read(p []byte) (int, error) {
	b.timer.Reset(b.c.Stall)
	n, err := b.ReadCloser.Read(p)
	b.timer.Stop()
	if err != nil && !errors.Is(err, io.EOF) {
		err = b.c.connectionProblem(b.ctx, b.name, err)
	}
	return n, err
}

// Close implements io.Closer.
func (b *body) Close() error {
	defer b.release()
	return b.ReadCloser.Close()
}

// There checks that a file exists on the server by requesting its first byte.
func (c *Client) There(ctx context.Context, r Request) error {
	return c.retry(ctx, func() (int64, error) {
		resp, err := c.get(ctx, r, http.Header{"Range": {"bytes=0-0"}})
		if err != nil {
			return 0, err
		}
		return 0, resp.Body.Close()
	})
}

// connectionProblem returns the Problem for an unanswered request or a truncated body.
func (c *Client) connectionProblem(ctx context.Context, name string, err error) error {
	if cause := context.Cause(ctx); errors.Is(cause, ErrStalled) {
		return NewProblem(ErrStalled, "check the network and the server, then try again: the download will resume", "%s: no data for %s", name, c.Stall)
	} else if cause != nil {
		return cause
	}
	if u, ok := errors.AsType[*url.Error](err); ok {
		err = u.Err // the outer error contains the full URL with its secrets
	}
	var untrusted *tls.CertificateVerificationError
	var proxy *netfault.ProxyError
	switch kind := netfault.Of(err); {
	case errors.As(err, &proxy) && kind.Passes():
		return NewProblem(ErrConnection, proxy.Hint, "%s", name).Because(err)
	case errors.As(err, &proxy):
		return NewProblem(ErrSource, proxy.Hint, "%s", name).Because(err)
	case errors.As(err, &untrusted):
		return NewProblem(ErrSource, "install the certificate of its CA on this machine, and check the clock", "the certificate of %s is not trusted", name).Because(err)
	case netfault.RefusesTLS(err):
		return NewProblem(ErrSource, "check the host's name, the server's TLS versions, and whether it needs a client certificate",
			"%s refuses the TLS connection", name).Because(err)
	case kind == netfault.Untrusted:
		return NewProblem(ErrSource, "check whether the server and the proxy need http:// or https://",
			"%s does not answer with TLS", name).Because(err)
	case errors.Is(err, errDowngrade), errors.Is(err, errUnsafeRedirect), errors.Is(err, errTooManyRedirects):
		return NewProblem(ErrSource, "the connection may have been intercepted: use the final https URL", "%s is refused", name).Because(err)
	case strings.HasPrefix(err.Error(), "failed to parse Location header"): // it quotes the target with its secrets
		return NewProblem(ErrSource, "use the final URL", "%s redirects to a malformed URL", name)
	case name == redact.HiddenURL: // what was parsed as the host and port may be part of a credential
		return NewProblem(ErrConnection,
			"check the network, the host's name and the proxy, and percent-encode / ? and # in credentials",
			"the download failed: %s", withoutAddresses(err))
	}
	return NewProblem(ErrConnection, "check the network, the host's name and the proxy, then try again: the download will resume", "%s", name).Because(err)
}

// withoutAddresses describes a network error without its hosts and ports.
func withoutAddresses(err error) string {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Op + ": " + withoutAddresses(op.Err)
	}
	if lookup, ok := errors.AsType[*net.DNSError](err); ok {
		return lookup.Err
	}
	if address, ok := errors.AsType[*net.AddrError](err); ok {
		return address.Err
	}
	return err.Error()
}

// retry calls try again after a lost connection, with backoff. try returns its progress, in any unit; getting further
// than any earlier attempt resets the failure count.
func (c *Client) retry(ctx context.Context, try func() (reached int64, err error)) error {
	var best int64
	for failed := 0; ; {
		reached, err := try()
		if err == nil || ctx.Err() != nil || !retryable(err) {
			return err
		}
		if reached > best {
			best = reached
			failed = 0
		}
		failed++
		if failed > c.Retries {
			return err
		}
		pause := backoff.Delay(time.Second, maxBackoff, failed-1)
		if answer, ok := errors.AsType[*netfault.Answer](err); ok {
			retriesLeft := c.Retries - failed + 1
			if answer.RateLimited && answer.After > time.Duration(retriesLeft)*maxRetryAfter {
				return err // the limit would outlast all retries
			}
			pause = max(pause, min(answer.After, maxRetryAfter))
		}
		if err := c.Pause(ctx, pause); err != nil {
			return err
		}
	}
}

// retryable reports whether only the connection failed, so that another attempt may succeed.
func retryable(err error) bool { return errors.Is(err, ErrConnection) || errors.Is(err, ErrStalled) }

// Pause sleeps for d, or returns ctx's error if it is done first.
func Pause(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Small downloads a small document into memory.
func (c *Client) Small(ctx context.Context, r Request) (text []byte, err error) {
	err = c.retry(ctx, func() (int64, error) {
		resp, err := c.get(ctx, r, nil)
		if err != nil {
			return 0, err
		}
		defer resp.Body.Close()
		text, err = io.ReadAll(io.LimitReader(resp.Body, maxDocumentSize+1))
		if err == nil && len(text) > maxDocumentSize {
			err = NewProblem(ErrSource, "check the URL", "%s is larger than %d bytes",
				Shown(r.URL.String()), maxDocumentSize)
		}
		return int64(len(text)), err
	})
	return text, err
}

// parseContentRange parses a Content-Range: "bytes 5-9/10" gives 5 and 10. total is -1 if unknown.
func parseContentRange(s string) (from, total int64, ok bool) {
	var to int64
	if n, err := fmt.Sscanf(s, "bytes %d-%d/%d", &from, &to, &total); err == nil && n == 3 {
		return from, total, from >= 0 && to >= from && total > to
	}
	if n, err := fmt.Sscanf(s, "bytes %d-%d/*", &from, &to); err == nil && n == 2 {
		return from, -1, from >= 0 && to >= from
	}
	return 0, 0, false
}
