package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"roundtable/internal/netutil"
)

// Server identifies one manager's API.
type Server struct {
	URL    string // with a scheme and without a trailing slash
	Member string // the member's id; empty until it has been discovered
}

// String returns the member's id if it is known, otherwise the URL.
func (s Server) String() string { return cmp.Or(s.Member, s.URL) }

// Local reports whether s is the socket of a manager on this machine.
func (s Server) Local() bool { return strings.HasPrefix(s.URL, "unix://") }

// endpoint is a Server with its transport and credentials. It is immutable once it is in a Client's list.
type endpoint struct {
	Server
	transport http.RoundTripper
	token     string
	readOnly  bool // reached with the local member's certificate, which cannot change anything
}

// parseEndpoint parses a server's address. secure selects the scheme for an address that has none.
func parseEndpoint(address string, secure bool) (*endpoint, error) {
	full := address
	if !strings.Contains(full, "://") {
		full = "http://" + address
		if secure {
			full = "https://" + address
		}
	}
	u, err := url.Parse(full)
	switch {
	case err == nil && u.User != nil:
		return nil, ErrURLCredentials
	case strings.HasPrefix(address, "rt1_"): // a token given as the address
		return nil, fmt.Errorf("a token is %w", ErrBadURL)
	case err == nil && u.Scheme == "unix" && u.Host == "" && len(u.Path) > 1:
		return &endpoint{Server: Server{URL: "unix://" + u.Path}}, nil
	case strings.ContainsAny(address, "?#"):
		return nil, fmt.Errorf("an address with a query or fragment is %w", ErrBadURL)
	case err != nil, u.Scheme != "http" && u.Scheme != "https", u.Host == "":
		return nil, fmt.Errorf("the address is %w", ErrBadURL)
	}
	return &endpoint{Server: Server{URL: strings.TrimSuffix(u.String(), "/")}}, nil
}

func (e *endpoint) socket() string { return strings.TrimPrefix(e.URL, "unix://") }

// confidential reports whether a token sent to e is safe from eavesdroppers.
func (e *endpoint) confidential() bool {
	u, err := url.Parse(e.URL)
	return err == nil && (u.Scheme == "https" || netutil.IsLoopback(u.Hostname()))
}

// roundTrip sends one request. It follows no redirect: managers send none, and the token must not reach a server that
// was neither configured nor discovered.
func (e *endpoint) roundTrip(
	ctx context.Context, method, path string, header http.Header, body io.Reader,
) (*http.Response, error) {
	base := e.URL
	if e.Local() {
		base = "http://manager"
	}
	req, err := http.NewRequestWithContext(ctx, method, base+path, body)
	if err != nil {
		return nil, err
	}
	req.Header = header
	if e.token != "" {
		req.Header.Set("Authorization", "Bearer "+e.token)
	}
	client := http.Client{
		Transport:     e.transport,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	resp, err := client.Do(req)
	if withURL, ok := errors.AsType[*url.Error](err); ok {
		err = withURL.Err // the caller names the server
	}
	return resp, err
}

func indexOf(list []*endpoint, url string) int {
	return slices.IndexFunc(list, func(e *endpoint) bool { return e.URL == url })
}

func serversOf(list []*endpoint) []Server {
	servers := make([]Server, len(list))
	for i, e := range list {
		servers[i] = e.Server
	}
	return servers
}
