package cluster

import (
	"context"
	"errors"
	"net"
	"sync"
	"testing"
)

// TestNothingIsWrittenIntoASilentStream: after a request without an answer, the next one certainly has no effect, even
// before the reader notices that the stream was closed.
func TestNothingIsWrittenIntoASilentStream(t *testing.T) {
	here, there := net.Pipe()
	defer there.Close()
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() {
		var req request
		done <- readFrame(there, &req)
		cancel()
	}()
	p := &forwardPeer{conn: here, waiting: map[uint64]chan response{}}
	if _, err := p.do(ctx, request{}); !errors.Is(err, ErrUnknownOutcome) {
		t.Errorf("a request without an answer: %v", err)
	}
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	if _, err := p.do(t.Context(), request{}); !errors.Is(err, errNotAppended) {
		t.Errorf("a request after it: %v", err)
	}
}

// TestADeadStreamIsProbed uses a stream while its reader finds out why it ended: with -race, this checks that the reason is
// only read under the lock.
func TestADeadStreamIsProbed(t *testing.T) {
	for range 200 {
		ours, theirs := net.Pipe()
		p := &forwardPeer{conn: ours, waiting: map[uint64]chan response{}}
		p.end(errSilent)
		var wg sync.WaitGroup
		wg.Go(p.read)
		wg.Go(func() {
			if _, err := p.do(context.Background(), request{Op: opPing}); err == nil {
				t.Error("a dead stream answers")
			}
		})
		wg.Wait()
		if err := theirs.Close(); err != nil {
			t.Fatal(err)
		}
	}
}
