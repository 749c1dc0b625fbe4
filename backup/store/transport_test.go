package store

import (
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"roundtable/test/fakes"
)

// eightTimes runs do concurrently.
func eightTimes(t *testing.T, do func() error) {
	t.Helper()
	var all sync.WaitGroup
	for range 8 {
		all.Go(func() {
			if err := do(); err != nil {
				t.Errorf("got %v, want no error", err)
			}
		})
	}
	all.Wait()
}

// TestWaitForQuotaIsNoStall sets a limit at which the last of eight transfers waits longer than the stall timeout.
func TestWaitForQuotaIsNoStall(t *testing.T) {
	body := make([]byte, 4<<10)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, _ = io.Copy(io.Discard, r.Body); r.Method == http.MethodGet {
			_, _ = w.Write(body)
		}
	}))
	defer server.Close()
	b := open(t, "gs://kept?endpoint="+server.URL,
		Options{Stall: time.Second, Patience: -1, Limits: NewLimits(16<<10, 16<<10)})
	began := time.Now()
	eightTimes(t, func() error { return b.Put(t.Context(), "a", body) })
	eightTimes(t, func() error { _, err := b.Get(t.Context(), "a"); return err })
	if got, want := time.Since(began), 3*time.Second; got < want {
		t.Errorf("the transfers took %v, want at least %v", got, want)
	}
}

// TestForgottenConnections: a firewall that silently drops all idle connections costs one timeout, not one for each.
func TestForgottenConnections(t *testing.T) {
	var requests, retries atomic.Int32
	together := make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		if requests.Add(1) == 8 {
			close(together)
		}
		<-together
	}))
	defer server.Close()
	wall := fakes.NewFirewall(t, server.Listener.Addr().String())
	b := open(t, "gs://kept?endpoint=http://"+wall.Addr,
		Options{Stall: 2 * time.Second, Retry: func(Retry) { retries.Add(1) }})
	get := func() error { _, err := b.Get(t.Context(), "a"); return err }
	eightTimes(t, get)
	wall.Forget()
	if err := get(); err != nil || retries.Load() != 1 {
		t.Errorf("got %d retries and error %v, want 1 and none", retries.Load(), err)
	}
}
