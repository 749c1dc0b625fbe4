package nodeapi

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// maxResponseSize limits the size of a response. get_block of a full block takes a few MB, other calls a few KB.
const maxResponseSize = 16 << 20

// Config configures a Client.
type Config struct {
	Addr    string        // "127.0.0.1:8888", exactly as in http-server-address, or "unix:///path/of.sock"
	Host    string        // Host header; "" = Addr, or "localhost" on a unix socket. nodeos requires an exact match (fact 27)
	Timeout time.Duration // per request, except CreateSnapshot; 0 = 3 s
}

// Client calls the local nodeos over HTTP and keeps connections alive. It is safe for concurrent use.
//
// A response to get_info does not prove that the node is healthy, because HTTP threads serve it from a cache even if
// the main thread hangs (facts 12, 28). Paused, Schedule and similar calls need the main thread, and time out if it
// hangs.
type Client struct {
	base    string
	host    string
	timeout time.Duration
	http    *http.Client
	limit   int // maximum response size in bytes; 0 = maxResponseSize
}

// Errors that an *APIError may match with errors.Is.
var (
	ErrUnknownBlock    = errors.New("unknown block")
	ErrUnknownEndpoint = errors.New("unknown endpoint") // the plugin is not loaded
	ErrPastBlock       = errors.New("that block has already passed")
	ErrNoTable         = errors.New("no such account or table")
	// ErrSnapshotExists means that the snapshots folder already has a finished snapshot of that block (per nodeos'
	// source; not seen in a recorded run).
	ErrSnapshotExists = errors.New("a chain snapshot of that block already exists")
	ErrSnapshotTwice  = errors.New("that chain snapshot is already scheduled")

	ErrDuplicateTransaction = errors.New("the node already has that transaction")
	ErrExpiredTransaction   = errors.New("the transaction has expired")
)

// APIError is an error response from nodeos (fact 27).
type APIError struct {
	Path    string
	Status  int    // HTTP status
	Code    int    // nodeos' error code, such as 3100002
	Name    string // such as unknown_block_exception
	What    string // such as Unknown block
	Message string // the first detail, such as Could not find block: 99999999
}

// Error returns the path, the status and the most specific error details.
func (e *APIError) Error() string {
	return fmt.Sprintf("nodeos: %s: %d %s: %s", e.Path, e.Status, e.Name, e.Message)
}

// Is matches the errors above.
func (e *APIError) Is(target error) bool {
	switch target {
	case ErrUnknownBlock:
		return e.Name == "unknown_block_exception"
	case ErrUnknownEndpoint:
		return e.Status == http.StatusNotFound
	case ErrPastBlock:
		return e.Name == "invalid_pause_at_block_request"
	case ErrSnapshotExists:
		return e.Name == "snapshot_exists_exception"
	case ErrSnapshotTwice:
		return e.Name == "duplicate_snapshot_request"
	case ErrDuplicateTransaction:
		return e.Name == "tx_duplicate"
	case ErrExpiredTransaction:
		return e.Name == "expired_tx_exception"
	case ErrNoTable:
		return e.Name == "account_query_exception" || e.Name == "contract_table_query_exception"
	}
	return false
}

// New creates a client without connecting. Close closes idle connections.
func New(cfg Config) (*Client, error) {
	network := "tcp"
	addr := cfg.Addr
	if path, ok := strings.CutPrefix(cfg.Addr, "unix://"); ok {
		network = "unix"
		addr = path
		if cfg.Host == "" {
			cfg.Host = "localhost"
		}
	} else if _, _, err := net.SplitHostPort(addr); err != nil {
		return nil, fmt.Errorf("node: client address: %w", err)
	}
	if cfg.Host == "" {
		cfg.Host = addr
	}
	cfg.Timeout = cmp.Or(cfg.Timeout, 3*time.Second)
	dialer := net.Dialer{Timeout: cfg.Timeout}
	return &Client{
		base: "http://" + cfg.Host, host: cfg.Host, timeout: cfg.Timeout,
		http: &http.Client{
			Transport: &http.Transport{
				DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
					return dialer.DialContext(ctx, network, addr)
				},
				DisableCompression: true, MaxIdleConnsPerHost: 4, IdleConnTimeout: time.Minute,
			},
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		},
	}, nil
}

// Close closes idle connections.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// read sends an idempotent request, which may be retried on a broken connection, and decodes the response into out.
func (c *Client) read(ctx context.Context, path string, in, out any) error {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	return c.do(ctx, path, in, out, true)
}

// do sends one POST request. If in is nil, it sends no body at all, because the pause and resume endpoints reject a
// JSON body with 400 (fact 23). out may be nil, a *[]byte for the raw body, or a value for the JSON response.
func (c *Client) do(ctx context.Context, path string, in, out any, idempotent bool) error {
	var body io.Reader
	if in != nil {
		b, err := json.Marshal(in)
		if err != nil {
			return fmt.Errorf("node: %s: %w", path, err)
		}
		body = bytes.NewReader(b)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, c.base+path, body)
	if err != nil {
		return fmt.Errorf("node: %s: %w", path, err)
	}
	req.Host = c.host
	req.Header.Set("User-Agent", "roundtable") // firewalls in front of public APIs refuse requests without one
	if in != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	if idempotent {
		req.Header["Idempotency-Key"] = nil // tells net/http that the request may be repeated on a closed connection; the header is not sent
	}
	resp, err := c.http.Do(req)
	if request, ok := errors.AsType[*url.Error](err); ok {
		request.URL = c.redactURL(request.URL)
	}
	if err != nil {
		return fmt.Errorf("node: %s: %w", path, err)
	}
	defer func() { _ = resp.Body.Close() }()
	limit := cmp.Or(c.limit, maxResponseSize)
	b, err := io.ReadAll(io.LimitReader(resp.Body, int64(limit)+1))
	if err != nil {
		return fmt.Errorf("node: %s: %w", path, err)
	}
	if len(b) > limit {
		return fmt.Errorf("node: %s: response is longer than %d bytes", path, limit)
	}
	if resp.StatusCode/100 != 2 { // producer and net endpoints return 201
		return apiError(path, resp.StatusCode, []byte(c.redactURL(string(b))))
	}
	if raw, ok := out.(*[]byte); ok {
		*raw = b
		return nil
	}
	if out == nil {
		return nil
	}
	if err := json.Unmarshal(b, out); err != nil {
		return fmt.Errorf("node: %s: response: %w", path, err)
	}
	return nil
}

func apiError(path string, status int, body []byte) error {
	var answer struct {
		Message string `json:"message"`
		Error   struct {
			Code    int    `json:"code"`
			Name    string `json:"name"`
			What    string `json:"what"`
			Details []struct {
				Message string `json:"message"`
			} `json:"details"`
		} `json:"error"`
	}
	e := &APIError{Path: path, Status: status}
	if json.Unmarshal(body, &answer) != nil {
		e.Message = string(body[:min(len(body), 200)])
		return e
	}
	e.Code = answer.Error.Code
	e.Name = answer.Error.Name
	e.What = answer.Error.What
	e.Message = answer.Message
	for _, d := range answer.Error.Details {
		if d.Message != "" {
			e.Message = d.Message
			break
		}
	}
	return e
}
