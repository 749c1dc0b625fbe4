package public

import (
	"net/http"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
)

// A pipe stands for the gate's socket. As with slow clients, no request ends before all have been admitted.
func TestOtherSocketsOvertakeRequests(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	const requests, readyAt = 1000, 100
	var admitted atomic.Int32
	start, end := make(chan struct{}), make(chan struct{})
	p, err := newPacer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		switch admitted.Add(1) {
		case readyAt:
			w.Close()
		case requests:
			close(end)
		}
		<-end
	}))
	if err != nil {
		t.Fatal(err)
	}
	defer p.close()
	var clients sync.WaitGroup
	defer clients.Wait()
	for range requests {
		clients.Go(func() {
			<-start
			p.ServeHTTP(nil, nil)
		})
	}
	close(start)
	_, _ = r.Read(make([]byte, 1))
	if got, want := admitted.Load()-readyAt, int32(4*requestsPerPoll); got > want {
		t.Errorf("%d requests went ahead of a ready socket, want at most %d", got, want)
	}
}
