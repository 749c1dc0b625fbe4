package download

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"
)

// failedDownload requests a document with two retries, and returns the pauses before them and the error.
func failedDownload(t *testing.T, cfg Config, address string) (pauses []time.Duration, err error) {
	t.Helper()
	cfg.Retries = 2
	cfg.Stall = time.Minute
	cfg.Pause = func(_ context.Context, d time.Duration) error {
		pauses = append(pauses, d)
		return nil
	}
	u, err := url.Parse(address)
	if err != nil {
		t.Fatal(err)
	}
	c := New(cfg)
	defer c.Close()
	_, err = c.Small(t.Context(), Request{URL: u})
	return pauses, err
}

func TestAProxysOutageIsRetriedAndItsRefusalIsNot(t *testing.T) {
	for _, c := range []struct {
		scheme          string
		status, retries int
	}{{"https", 502, 2}, {"https", 503, 2}, {"https", 403, 0}, {"https", 407, 0}, {"http", 407, 0}} {
		t.Run(fmt.Sprint(c.scheme, c.status), func(t *testing.T) {
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.WriteHeader(c.status)
			}))
			defer server.Close()
			proxy := &url.URL{Scheme: "http", Host: server.Listener.Addr().String(), User: url.UserPassword("me", "hunter2")}
			cfg := Config{Transport: &http.Transport{Proxy: http.ProxyURL(proxy)}}
			pauses, err := failedDownload(t, cfg, c.scheme+"://127.0.0.1:1/nodeos")
			if len(pauses) != c.retries {
				t.Errorf("got %d retries, want %d: %v", len(pauses), c.retries, err)
			}
			if !strings.Contains(Hint(err), proxy.Host) || strings.Contains(fmt.Sprint(err, Hint(err)), "hunter2") {
				t.Errorf("got %v with hint %q, want the proxy's address without its password", err, Hint(err))
			}
		})
	}
}

func TestARateLimitIsNotBlamedOnThePassword(t *testing.T) {
	for name, c := range map[string]struct {
		header http.Header
		kind   error
		pauses []time.Duration
		hint   string
	}{
		"for seconds": {
			http.Header{"Retry-After": {"20"}}, ErrConnection, []time.Duration{20 * time.Second, 20 * time.Second}, "in 20s",
		},
		"for longer than all retries": {
			http.Header{
				"X-Ratelimit-Remaining": {"0"}, "X-Ratelimit-Reset": {"1800"}, "Date": {"Thu, 01 Jan 1970 00:00:00 GMT"},
			},
			ErrConnection, nil, "in 30m",
		},
		"no limit": {nil, ErrSource, nil, "none was sent"},
	} {
		t.Run(name, func(t *testing.T) {
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				maps.Copy(w.Header(), c.header)
				w.WriteHeader(http.StatusForbidden)
			}))
			defer server.Close()
			pauses, err := failedDownload(t, Config{}, server.URL)
			if !errors.Is(err, c.kind) || !strings.Contains(Hint(err), c.hint) {
				t.Errorf("got %v with hint %q, want %q with %q", err, Hint(err), c.kind, c.hint)
			}
			if !slices.Equal(pauses, c.pauses) {
				t.Errorf("got pauses %v, want %v", pauses, c.pauses)
			}
		})
	}
}
