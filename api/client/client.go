package client

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"roundtable/internal/netfault"
)

// Config describes how to reach a cluster. Only Servers is required.
type Config struct {
	// Servers are API addresses in order of preference: https://HOST:PORT, http://HOST:PORT or unix:///PATH.
	// An address without a scheme is https if TLS has RootCAs, otherwise http.
	Servers []string
	// Token is sent over https and to loopback addresses. A socket needs no token. If a token is set and a server has
	// any other kind of address, New returns ErrCleartext.
	Token string
	// TLS is used for https; put the cluster's CA in RootCAs. nil means TLS 1.3 with the system's roots.
	TLS *tls.Config
	// Transport, if set, carries the requests to http and https servers. TLS and KeepAlive do not apply to it.
	Transport http.RoundTripper
	// KeepAlive reuses connections, which is useful for frequent polling. Call Close to release them.
	KeepAlive bool
	// Timeout limits one attempt at one server. The default is 4 s for a read and 15 s for a change.
	Timeout time.Duration
	// Direct sends each request once, to the only server, and returns the result as is: no retry, no discovery, and no
	// idempotency key unless the call has one. Use it to observe one member.
	Direct bool
	// Home, if set, lets a client that uses the local socket read from the other members when the local manager is
	// down. dir is the socket's directory.
	Home func(dir string) (Home, error)
	// Notify, if set, receives a Notice when the client changes servers. It runs on the goroutine that made the call.
	Notify func(Notice)
	// BeforeChange, if set, runs before each call that may change the cluster, on the goroutine that made the call.
	BeforeChange func(context.Context)
}

// Client sends requests to one cluster. It is safe for concurrent use.
type Client struct {
	cfg        Config
	first      *endpoint // the first configured server, for routes that are about one member
	transports []*http.Transport

	mu              sync.Mutex
	endpoints       []*endpoint // in order of preference; the slice is replaced, never modified
	lastAnsweredURL string
}

// New validates cfg and returns a client. It does not connect.
func New(cfg Config) (*Client, error) {
	if strings.ContainsFunc(cfg.Token, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return nil, ErrBadToken
	}
	c := &Client{cfg: cfg}
	remote := cfg.Transport
	if remote == nil {
		config := cfg.TLS.Clone()
		if config == nil {
			config = &tls.Config{MinVersion: tls.VersionTLS13}
		}
		remote = c.configureTransport(netfault.UseProxy(&http.Transport{TLSClientConfig: config}))
	}
	for _, address := range cfg.Servers {
		e, err := parseEndpoint(address, cfg.TLS != nil && cfg.TLS.RootCAs != nil)
		switch {
		case err != nil:
			return nil, err
		case indexOf(c.endpoints, e.URL) >= 0:
			continue
		case e.Local():
			e.transport = c.configureTransport(&http.Transport{
				DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
					return (&net.Dialer{}).DialContext(ctx, "unix", e.socket())
				},
			})
		case cfg.Token != "" && !e.confidential():
			return nil, fmt.Errorf("%w to %s", ErrCleartext, e.URL)
		default:
			e.transport = remote
			e.token = cfg.Token
		}
		c.endpoints = append(c.endpoints, e)
	}
	switch {
	case len(c.endpoints) == 0:
		return nil, errors.New("client: Config.Servers is empty")
	case cfg.Direct && len(c.endpoints) > 1:
		return nil, fmt.Errorf("client: Config.Direct takes one server, not %d", len(c.endpoints))
	case cfg.Timeout < 0:
		return nil, errors.New("client: Config.Timeout is negative")
	}
	c.first = c.endpoints[0]
	return c, nil
}

func (c *Client) configureTransport(t *http.Transport) *http.Transport {
	t.DisableKeepAlives = !c.cfg.KeepAlive
	t.IdleConnTimeout = time.Minute
	c.transports = append(c.transports, t)
	return t
}

// Close closes idle connections, except those of a transport that the caller supplied. The client remains usable.
func (c *Client) Close() {
	for _, t := range c.transports {
		t.CloseIdleConnections()
	}
}

// Servers returns the configured and discovered servers, in the order in which the next request tries them.
func (c *Client) Servers() []Server { return serversOf(c.snapshot()) }

// Prefer moves s to the front of Servers. It ignores an unknown server.
func (c *Client) Prefer(s Server) { c.move(s.URL, true) }

// Split returns a direct client (see Config.Direct) for each of Servers. They share c's connections.
func (c *Client) Split() []*Client {
	var clients []*Client
	for _, e := range c.snapshot() {
		clients = append(clients, c.direct(e))
	}
	return clients
}

func (c *Client) direct(e *endpoint) *Client {
	cfg := Config{Direct: true, Timeout: c.cfg.Timeout, BeforeChange: c.cfg.BeforeChange}
	return &Client{cfg: cfg, first: e, endpoints: []*endpoint{e}}
}

func (c *Client) snapshot() []*endpoint {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.endpoints
}

func (c *Client) move(url string, front bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	i := indexOf(c.endpoints, url)
	if i < 0 {
		return
	}
	before := c.endpoints[:i]
	moved := c.endpoints[i : i+1]
	after := c.endpoints[i+1:]
	if front {
		c.endpoints = slices.Concat(moved, before, after)
	} else {
		c.endpoints = slices.Concat(before, after, moved)
	}
}

// recordAnswer prefers e from now on. It returns the server that answered previously, if that was a different one.
func (c *Client) recordAnswer(e *endpoint) (previous *endpoint) {
	c.Prefer(e.Server)
	c.mu.Lock()
	defer c.mu.Unlock()
	if i := indexOf(c.endpoints, c.lastAnsweredURL); i >= 0 && c.lastAnsweredURL != e.URL {
		previous = c.endpoints[i]
	}
	c.lastAnsweredURL = e.URL
	return previous
}
