package client

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const testToken = "rt1_planted_secret"

// network is an in-memory transport, so that tests can run in virtual time. Its servers are https://a, https://b ...
type network struct {
	handlers map[string]handler

	mu       sync.Mutex
	requests []*http.Request
	notices  []string
}

type handler func(*http.Request) (*http.Response, error)

func (n *network) RoundTrip(r *http.Request) (*http.Response, error) {
	n.mu.Lock()
	n.requests = append(n.requests, r)
	n.mu.Unlock()
	return n.handlers[r.URL.Host](r)
}

// sent returns the requests for a path.
func (n *network) sent(path string) []*http.Request {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(n.requests), func(r *http.Request) bool { return r.URL.Path != path })
}

// connect returns a client of one server for each handler, unless cfg names the servers.
func connect(t *testing.T, cfg Config, handlers ...handler) (*Client, *network) {
	t.Helper()
	n := &network{handlers: map[string]handler{}}
	var all []string
	for i, h := range handlers {
		host := string(rune('a' + i))
		n.handlers[host], all = h, append(all, "https://"+host)
	}
	if cfg.Servers == nil {
		cfg.Servers = all
	}
	cfg.Transport, cfg.Token = n, testToken
	cfg.Notify = func(notice Notice) { n.notices = append(n.notices, notice.String()) }
	return newClient(t, cfg), n
}

func newClient(t *testing.T, cfg Config) *Client {
	t.Helper()
	c, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func reply(status int, body string) handler {
	return func(*http.Request) (*http.Response, error) {
		header := http.Header{"Retry-After": {"1"}}
		return &http.Response{StatusCode: status, Header: header, Body: io.NopCloser(strings.NewReader(body))}, nil
	}
}

func reject(status int, code string) handler {
	return reply(status, fmt.Sprintf(`{"error":{"code":%q,"message":"rejected","hint":"a hint"}}`, code))
}

// frozen accepts a request and never answers.
func frozen(r *http.Request) (*http.Response, error) {
	<-r.Context().Done()
	return nil, r.Context().Err()
}

// hangUp drops the connection after it has received the request.
func hangUp(*http.Request) (*http.Response, error) { return nil, io.ErrUnexpectedEOF }

// inTurn uses each handler for one request, and the last one for the rest.
func inTurn(handlers ...handler) handler {
	var mu sync.Mutex
	return func(r *http.Request) (*http.Response, error) {
		mu.Lock()
		h := handlers[0]
		if len(handlers) > 1 {
			handlers = handlers[1:]
		}
		mu.Unlock()
		return h(r)
	}
}

// member answers the member list with members, and everything else with h.
func member(members string, h handler) handler {
	return func(r *http.Request) (*http.Response, error) {
		if r.URL.Path == "/cluster/members" {
			return reply(200, members)(r)
		}
		return h(r)
	}
}

func serve(t *testing.T, h http.HandlerFunc) string {
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	return s.URL
}
