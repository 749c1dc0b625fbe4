package netutil

import (
	"errors"
	"log/slog"
	"net"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// failing is a listener that fails until a given time.
type failing struct {
	net.Listener
	err   error
	until time.Time
}

func (f failing) Accept() (net.Conn, error) {
	if time.Now().Before(f.until) {
		return nil, &net.OpError{Op: "accept", Err: f.err}
	}
	return new(net.TCPConn), nil
}

func (failing) Close() error { return nil }

func TestAcceptOutlastsFailures(t *testing.T) {
	for _, cause := range []error{syscall.EMFILE, syscall.ENOBUFS, syscall.ENOMEM, syscall.EPERM} {
		synctest.Test(t, func(t *testing.T) {
			var log strings.Builder
			end := time.Now().Add(time.Minute)
			conn, err := RetryingListener(failing{err: cause, until: end}, slog.New(slog.NewTextHandler(&log, nil))).Accept()
			if conn == nil || err != nil {
				t.Fatalf("after %v: got %v, want a connection", cause, err)
			}
			if late := time.Since(end); late > maxDelay {
				t.Errorf("got the connection %s after the failures ended, want at most %s", late, maxDelay)
			}
			if got := strings.Count(log.String(), cause.Error()); got != 1 {
				t.Errorf("got %d log lines about %v, want 1", got, cause)
			}
		})
	}
}

func TestAcceptEndsWhenClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		end := time.Now().Add(time.Hour)
		if _, err := RetryingListener(failing{err: net.ErrClosed, until: end}, nil).Accept(); !errors.Is(err, net.ErrClosed) {
			t.Errorf("with the inner listener closed: got %v, want %v", err, net.ErrClosed)
		}
		l := RetryingListener(failing{err: syscall.EMFILE, until: end}, nil)
		time.AfterFunc(time.Second, func() { _ = l.Close() })
		if _, err := l.Accept(); err == nil {
			t.Error("closed during the failures: got a connection, want an error")
		}
	})
}
