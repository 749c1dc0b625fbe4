package api

import (
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/api/wire"
)

// serverWith returns a server that has one more route.
func serverWith(t *testing.T, rt Route) *Server {
	t.Helper()
	return newWorld(t).server(t, func(c *Config) {
		c.Extensions = append(c.Extensions, Extension{Name: "test", Routes: []Route{rt}})
	})
}

func getText(s *Server, path, token string) string {
	r := httptest.NewRequest(http.MethodGet, "http://localhost"+path, nil)
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	got := httptest.NewRecorder()
	s.ServeHTTP(got, r)
	return got.Body.String()
}

func TestWhatAReadDelays(t *testing.T) {
	const cost, reads = 100 * time.Millisecond, 5
	work := func() { time.Sleep(cost) }
	for name, c := range map[string]struct {
		handle func(*Request)
		want   time.Duration
	}{
		"reads take turns, with rests":  {func(*Request) { work() }, (2*reads - 1) * cost},
		"one that waits lets others go": {func(r *Request) { r.Await(work) }, cost},
		"a part of one needs no turn":   {func(r *Request) { _, _ = r.GetLocal("/cluster") }, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := serverWith(t, get("/costly", wire.Read, func(r *Request) (Response, error) {
				c.handle(r)
				return Response{Body: "done"}, nil
			}))
			began := time.Now()
			var clients sync.WaitGroup
			for range reads {
				clients.Go(func() { getText(s, "/costly", "") })
			}
			synctest.Wait()
			if got := getText(s, "/health/live", ""); got != "ok\n" || time.Since(began) > 0 {
				t.Errorf("%s: the health check gave %q after %v, want ok at once", name, got, time.Since(began))
			}
			clients.Wait()
			if got := time.Since(began); got != c.want {
				t.Errorf("%s: took %v, want %v", name, got, c.want)
			}
		})
	}
}

func TestACachedResponseIsOnlyForItsRoleAndParameters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		reader, admin := w.token(t, "reader", "read", 0), w.token(t, "boss", "admin", 0)
		built := 0
		rt := getCached("/shared", wire.Read, func(r *Request) (Response, error) {
			built++
			return Response{Body: string(r.client.Role) + r.URL.Query().Get("n")}, nil
		}, "n")
		s := w.server(t, func(c *Config) {
			c.Sandbox = false
			c.Cluster = &stablePeers{w, w.Peers()}
			c.Extensions = append(c.Extensions, Extension{Name: "test", Routes: []Route{rt}})
		})
		for range 10 {
			got := getText(s, "/shared", admin) + getText(s, "/shared", reader) + getText(s, "/shared?n=1", reader)
			if want := "admin\nread\nread1\n"; got != want {
				t.Fatalf("got %q, want %q", got, want)
			}
		}
		if built != 3 {
			t.Errorf("got %d responses built, want 3", built)
		}
	})
}

func TestATokenThatExpiresInTheLineGetsNoAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		token := w.token(t, "reader", "read", time.Now().Add(time.Second).UnixMilli())
		var answered atomic.Int32
		rt := get("/costly", wire.Read, func(*Request) (Response, error) {
			answered.Add(1)
			time.Sleep(200 * time.Millisecond)
			return Response{Body: "done"}, nil
		})
		s := w.server(t, func(c *Config) {
			c.Sandbox = false
			c.Now = time.Now
			c.Extensions = append(c.Extensions, Extension{Name: "test", Routes: []Route{rt}})
		})
		var clients sync.WaitGroup
		for range 10 {
			clients.Go(func() { getText(s, "/costly", token) })
		}
		clients.Wait()
		if got := answered.Load(); got != 3 {
			t.Errorf("got %d answers, want the 3 that began within the second", got)
		}
	})
}

func TestATokenThatExpiresWhileItsReadWaitsGetsNoAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		token := w.token(t, "reader", "read", time.Now().Add(time.Second).UnixMilli())
		rt := get("/slow", wire.Read, func(r *Request) (Response, error) {
			r.Await(func() { time.Sleep(600 * time.Millisecond) })
			return Response{Body: "done"}, nil
		})
		s := w.server(t, func(c *Config) {
			c.Sandbox = false
			c.Now = time.Now
			c.Extensions = append(c.Extensions, Extension{Name: "test", Routes: []Route{rt}})
		})
		for _, want := range []bool{true, false} {
			if got := getText(s, "/slow", token); (got == "done\n") != want {
				t.Errorf("got %q, want the answer: %v", got, want)
			}
		}
	})
}
