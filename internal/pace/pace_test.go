package pace

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"runtime"
	"runtime/metrics"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func useOneProcessor(t *testing.T) {
	t.Helper()
	before := runtime.GOMAXPROCS(1)
	t.Cleanup(func() { runtime.GOMAXPROCS(before) })
}

func keepBusy(d time.Duration) {
	for began := time.Now(); time.Since(began) < d; {
	}
}

// A pipe stands for the gate's socket.
func TestOtherSocketsOvertakeTheQueue(t *testing.T) {
	useOneProcessor(t)
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	const requests, readyAt, cost = 1000, 100, batchTime / 10
	var q Queue
	var begun atomic.Int32
	var clients sync.WaitGroup
	defer clients.Wait()
	for range requests {
		clients.Go(func() {
			q.Yield()
			if begun.Add(1) == readyAt {
				w.Close()
			}
			keepBusy(cost)
		})
	}
	_, _ = r.Read(make([]byte, 1))
	if got, want := begun.Load()-readyAt, int32(4*batchTime/cost); got > want {
		t.Errorf("%d requests went ahead of a ready socket, want at most %d", got, want)
	}
}

// Clients that have waited long and come back, as in a crowd of TLS handshakes, must not be let go all at once.
func TestFewStepsAreRunnableAtATime(t *testing.T) {
	useOneProcessor(t)
	const clientCount, steps, cost = 100, 5, batchTime / 2
	var q Queue
	var clients sync.WaitGroup
	var most atomic.Uint64
	var begun atomic.Int32
	for range clientCount {
		clients.Go(func() {
			begun.Add(1)
			runnable := []metrics.Sample{{Name: "/sched/goroutines/runnable:goroutines"}}
			for range steps {
				q.Yield()
				metrics.Read(runnable)
				if begun.Load() == clientCount { // a client that has not begun is runnable too
					most.Store(max(most.Load(), runnable[0].Value.Uint64()))
				}
				keepBusy(cost)
			}
		})
	}
	clients.Wait()
	if got := most.Load(); got > clientCount/3 {
		t.Errorf("%d goroutines were runnable at once, of %d clients", got, clientCount)
	}
}

// serve returns the URL of a paced server.
func serve(t *testing.T, handle http.HandlerFunc) string {
	t.Helper()
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: handle, ReadHeaderTimeout: time.Minute}
	go func() { _ = server.Serve(Listener(l)) }()
	t.Cleanup(func() { _ = server.Close() })
	return "http://" + l.Addr().String()
}

// askAtOnce sends each request on a connection of its own, and waits for the answers.
func askAtOnce(t *testing.T, url string, requests int) {
	t.Helper()
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: time.Minute}
	var clients sync.WaitGroup
	for range requests {
		clients.Go(func() {
			request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
			response, err := client.Do(request)
			if err != nil {
				t.Error(err)
				return
			}
			defer response.Body.Close()
			_, _ = io.Copy(io.Discard, response.Body)
		})
	}
	clients.Wait()
}

// No request is answered before all have arrived.
func TestAWaitingRequestDelaysNoOther(t *testing.T) {
	useOneProcessor(t)
	const requests = 200
	var arrived sync.WaitGroup
	arrived.Add(requests)
	url := serve(t, func(http.ResponseWriter, *http.Request) {
		arrived.Done()
		arrived.Wait()
	})
	askAtOnce(t, url, requests)
}

func TestWhenTheNextMayEnterALane(t *testing.T) {
	for name, c := range map[string]struct{ work, want time.Duration }{
		"after cheap work":  {batchTime, batchTime},
		"after costly work": {40 * time.Millisecond, 80 * time.Millisecond},
		"beside stuck work": {time.Hour, maxHold},
	} {
		synctest.Test(t, func(t *testing.T) {
			lane := NewLane()
			began := time.Now()
			leave, _ := lane.Enter(t.Context(), NewPlace())
			var first sync.WaitGroup
			first.Go(func() {
				time.Sleep(c.work)
				leave()
				leave()
			})
			_, err := lane.Enter(t.Context(), NewPlace())
			if got := time.Since(began); err != nil || got != c.want {
				t.Errorf("%s: got %v, %v, want %v", name, got, err, c.want)
			}
			first.Wait()
		})
	}
}

func TestAllWorkEarnsARest(t *testing.T) {
	for _, cost := range []time.Duration{batchTime / 10, 40 * time.Millisecond, maxHold + time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			const pieces = 1000
			lane, began := NewLane(), time.Now()
			hungUp, hangUp := context.WithCancel(t.Context())
			hangUp()
			for range pieces {
				leave, _ := lane.Enter(hungUp, NewPlace())
				time.Sleep(cost)
				leave()
			}
			if share := float64(pieces*cost) / float64(time.Since(began)); share < 0.49 || share > 0.51 {
				t.Errorf("pieces of %v took %.2f of the time, want half", cost, share)
			}
		})
	}
}

func TestAClientThatLeavesGivesUpItsPlace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lane := NewLane()
		leave, _ := lane.Enter(t.Context(), NewPlace())
		defer leave()
		ctx, cancel := context.WithTimeout(t.Context(), maxHold/2)
		defer cancel()
		if _, err := lane.Enter(ctx, NewPlace()); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v, want the context's error", err)
		}
	})
}

func TestClientsTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const cost = 10 * time.Millisecond
		lane, busy := NewLane(), NewPlace()
		var requests sync.WaitGroup
		defer requests.Wait()
		for range 100 {
			requests.Go(func() {
				leave, _ := lane.Enter(t.Context(), busy)
				time.Sleep(cost)
				leave()
			})
		}
		synctest.Wait()
		began := time.Now()
		leave, _ := lane.Enter(t.Context(), NewPlace())
		leave()
		if got, want := time.Since(began), 4*cost; got > want {
			t.Errorf("the second client waited %v, want at most %v: two pieces with their rests", got, want)
		}
	})
}
