package api

import (
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/api/wire"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// stablePeers returns the same map of peers until it changes, like gossip.
type stablePeers struct {
	*world
	stable map[string]health.Peer
}

func (s *stablePeers) Peers() map[string]health.Peer { return s.stable }

func TestResponseIsCachedUntilAChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		y := &stablePeers{w, w.Peers()}
		made := 0
		s := w.server(t)
		s.cfg.Cluster = y
		s.cfg.Certificate = func() (time.Time, string) { // called once per snapshot
			made++
			return time.Time{}, ""
		}
		get := func() (o wire.Overview) {
			got := httptest.NewRecorder()
			s.ServeHTTP(got, httptest.NewRequest(http.MethodGet, "http://localhost/cluster", nil))
			if err := json.Unmarshal(got.Body.Bytes(), &o); err != nil {
				t.Fatal(err)
			}
			return o
		}
		want := func(what string, n int) {
			t.Helper()
			if made != n {
				t.Fatalf("%s: made %d times, not %d", what, made, n)
			}
		}
		get()
		get()
		want("nothing happened", 1)
		time.Sleep(responseTTL - time.Nanosecond)
		get()
		want("still nothing", 1)
		time.Sleep(time.Nanosecond)
		get()
		want("it is old", 2)
		w.apply(t, fsm.RaiseAlarm{Name: "test"})
		if o := get(); o.Index != w.State.Index {
			t.Error("an entry was applied, and the answer does not show it")
		}
		want("an entry", 3)
		y.stable = maps.Clone(y.stable)
		p := y.stable["b"]
		p.Report.LIB = 4711
		y.stable["b"] = p
		if o := get(); o.Members[1].LIB != 4711 {
			t.Error("a report came in, and the answer does not show it")
		}
		want("a report", 4)
		var wg sync.WaitGroup
		time.Sleep(responseTTL)
		for range 20 {
			wg.Go(func() { get() })
		}
		wg.Wait()
		want("many at once", 5)
	})
}

func BenchmarkOverview(b *testing.B) {
	w := newWorld(b)
	s := w.server(b)
	for _, c := range []struct {
		name    string
		cluster Cluster
	}{{"made", w}, {"kept", &stablePeers{w, w.Peers()}}} {
		s.cfg.Cluster = c.cluster
		b.Run(c.name, func(b *testing.B) {
			r := httptest.NewRequest(http.MethodGet, "http://localhost/cluster", nil)
			r.RemoteAddr = "@"
			for b.Loop() {
				s.limiters.forget()
				s.ServeHTTP(httptest.NewRecorder(), r)
			}
		})
	}
}

func TestLongResponseHasAContentLength(t *testing.T) {
	srv := listen(t, newWorld(t).server(t))
	const buffer = 2048 // net/http's; a longer body would be chunked
	for _, method := range []string{http.MethodGet, http.MethodHead} {
		if resp := call(t, srv, method, "/cluster", "", nil); resp.ContentLength <= buffer || len(resp.TransferEncoding) > 0 {
			t.Errorf("%s: %d bytes %v", method, resp.ContentLength, resp.TransferEncoding)
		}
	}
}
