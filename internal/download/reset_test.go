package download

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"sync/atomic"
	"testing"
	"time"
)

// TestResetStream: a reset HTTP/2 stream is retried, before the response and within its body.
func TestResetStream(t *testing.T) {
	var requests atomic.Int32
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n := requests.Add(1)
		if n > 1 {
			_, _ = io.WriteString(w, r.Proto)
			_ = http.NewResponseController(w).Flush()
		}
		if n < 3 {
			panic(http.ErrAbortHandler)
		}
	}))
	server.EnableHTTP2 = true
	server.StartTLS()
	defer server.Close()
	transport, _ := server.Client().Transport.(*http.Transport)
	c := New(Config{
		Transport: transport, Retries: 2, Stall: time.Minute, Pause: func(context.Context, time.Duration) error { return nil },
	})
	defer c.Close()
	u, _ := url.Parse(server.URL)
	if text, err := c.Small(t.Context(), Request{URL: u}); err != nil || string(text) != "HTTP/2.0" {
		t.Errorf("%q, %v", text, err)
	}
}
