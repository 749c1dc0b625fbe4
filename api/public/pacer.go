package public

import (
	"net/http"
	"os"
	"sync"
)

// requestsPerPoll is about how many public requests can be queued ahead of a signing request.
const requestsPerPoll = 16

// pacer keeps public requests from delaying the rest of the process, such as signatures and raft.
//
// Go has no goroutine priorities. The runtime polls the network when it has nothing left to run, or else every 10 ms,
// and a socket that has become ready then queues behind all busy connections. So the pacer admits a few requests, and
// parks the others until the runtime has polled again. An admitted request holds no lock, so a slow client or node does
// not delay other requests.
type pacer struct {
	next http.Handler
	r, w *os.File // a pipe, used to detect a poll

	mu       sync.Mutex
	admitted uint
}

func newPacer(next http.Handler) (*pacer, error) {
	r, w, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	return &pacer{next: next, r: r, w: w}, nil
}

// ServeHTTP waits for the request's turn, then serves it.
func (p *pacer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	p.admitted++
	if p.admitted%requestsPerPoll == 0 {
		p.awaitPoll()
	}
	p.mu.Unlock()
	p.next.ServeHTTP(w, r)
}

// awaitPoll returns when the runtime has polled the network, or immediately after close.
func (p *pacer) awaitPoll() {
	raw, err := p.r.SyscallConn()
	if err != nil {
		return
	}
	var token [1]byte
	sent := false
	_ = raw.Read(func(uintptr) (done bool) { // returning false blocks until the poller sees the token
		if sent {
			return true
		}
		_, err := p.w.Write(token[:])
		sent = err == nil
		return !sent
	})
	if sent {
		_, _ = p.r.Read(token[:])
	}
}

func (p *pacer) close() {
	p.r.Close()
	p.w.Close()
}
