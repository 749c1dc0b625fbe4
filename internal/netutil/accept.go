package netutil

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"time"

	"roundtable/internal/backoff"
	"roundtable/internal/clock"
	"roundtable/internal/logkey"
)

// Accepting a connection can fail for reasons that pass, such as a lack of file descriptors or memory, and net/http
// retries only some of them. So every accept loop uses RetryingListener.

const (
	firstDelay = 5 * time.Millisecond
	maxDelay   = 100 * time.Millisecond // nodeos may be waiting for a signature
)

// RetryingListener returns a listener whose Accept fails only once it or l is closed. It logs the first of consecutive
// failures, unless log is nil.
func RetryingListener(l net.Listener, log *slog.Logger) net.Listener {
	open, stop := context.WithCancel(context.Background())
	return &retryingListener{Listener: l, log: log, open: open, stop: stop}
}

type retryingListener struct {
	net.Listener
	log  *slog.Logger
	open context.Context
	stop context.CancelFunc
}

func (l *retryingListener) Accept() (net.Conn, error) {
	for failures := 0; ; failures++ {
		conn, err := l.Listener.Accept()
		if err == nil || errors.Is(err, net.ErrClosed) || l.open.Err() != nil {
			return conn, err
		}
		if failures == 0 && l.log != nil {
			l.log.Warn("accept failed", logkey.Err, err)
		}
		if clock.Sleep(l.open, backoff.Delay(firstDelay, maxDelay, failures)) != nil {
			return nil, net.ErrClosed
		}
	}
}

func (l *retryingListener) Close() error {
	l.stop()
	return l.Listener.Close()
}
