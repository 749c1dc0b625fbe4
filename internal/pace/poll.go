package pace

import (
	"os"
	"sync"
)

// pollPipe shows when the runtime has polled: only a poll wakes a goroutine that waits for the pipe.
var pollPipe struct {
	mu   sync.Mutex
	r, w *os.File
}

// awaitPoll returns when the runtime has polled the network. While the process has no descriptors left for its pipe,
// it returns at once.
func awaitPoll() {
	p := &pollPipe
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.r == nil {
		var err error
		if p.r, p.w, err = os.Pipe(); err != nil {
			return
		}
	}
	raw, err := p.r.SyscallConn()
	if err != nil {
		return
	}
	var token [1]byte
	isSent := false
	_ = raw.Read(func(uintptr) (done bool) { // returning false blocks until the poller sees the token
		if isSent {
			return true
		}
		_, err := p.w.Write(token[:])
		isSent = err == nil
		return !isSent
	})
	if isSent {
		_, _ = p.r.Read(token[:])
	}
}
