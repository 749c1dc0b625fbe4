package gate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"os"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/internal/logkey"
	"roundtable/internal/netutil"
)

const (
	maxSocketPath   = 107             // size limit of sun_path
	requestTimeout  = 2 * time.Second // nodeos sends a request in one piece
	responseTimeout = time.Second
	maxConnections  = 16 // nodeos uses one
)

// ErrSocketInUse is returned by Listen if a live process is listening on the socket, probably another manager.
var ErrSocketInUse = errors.New("the gate's socket is in use by a running process")

// Listen binds the socket with mode 0600, replacing a stale one left by a dead process. Serve calls it if necessary;
// call it earlier to detect problems before the node starts.
func (g *Gate) Listen() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.listener != nil {
		return nil
	}
	path := g.cfg.Socket
	switch info, err := os.Lstat(path); {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return fmt.Errorf("gate socket: %w", err)
	case info.Mode().Type() != fs.ModeSocket:
		return fmt.Errorf("gate socket: %s exists and is not a socket; move it away", path)
	default:
		c, err := net.DialTimeout("unix", path, time.Second) //nolint:noctx // bounded, at startup only
		if err == nil {
			_ = c.Close()
			return fmt.Errorf("%w: %s; is another manager running on this home?", ErrSocketInUse, path)
		}
		if !errors.Is(err, syscall.ECONNREFUSED) {
			return fmt.Errorf("gate socket: %s: cannot tell whether it is in use: %w", path, err)
		}
		if err := os.Remove(path); err != nil {
			return fmt.Errorf("gate socket: %w", err)
		}
	}
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"})
	if err != nil {
		return fmt.Errorf("gate socket: %w", err)
	}
	if err := os.Chmod(path, 0o600); err != nil { // allowedPeer rejects other users that connected before this
		_ = l.Close()
		return fmt.Errorf("gate socket: %w", err)
	}
	g.listener = l
	return nil
}

// Serve answers nodeos on the socket until ctx ends; a failed accept is retried. It then waits for requests and
// callbacks, removes the socket and returns nil. Records are kept.
func (g *Gate) Serve(ctx context.Context) error {
	if err := g.Listen(); err != nil {
		return err
	}
	g.mu.Lock()
	l := netutil.RetryingListener(g.listener, g.cfg.Log)
	g.mu.Unlock()
	var wg sync.WaitGroup
	defer wg.Wait()
	stop := context.AfterFunc(ctx, func() { _ = l.Close() })
	defer func() {
		stop()
		_ = l.Close()
		g.mu.Lock()
		g.listener = nil
		g.mu.Unlock()
	}()
	semaphore := make(chan struct{}, maxConnections)
	for {
		c, err := l.Accept()
		if err != nil {
			if ctx.Err() != nil {
				return nil
			}
			return fmt.Errorf("gate socket: %w", err)
		}
		g.mu.Lock()
		runs := g.runs
		g.mu.Unlock()
		semaphore <- struct{}{} // the wait is bounded by the connection deadlines
		wg.Go(func() {
			defer func() { <-semaphore }()
			g.serve(ctx, c.(*net.UnixConn), runs)
		})
	}
}

func (g *Gate) serve(ctx context.Context, c *net.UnixConn, runs uint64) {
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	defer func() { _ = c.Close() }()
	q := request{run: runs, hungUp: func() error { return hungUp(c) }}
	pid, err := allowedPeer(c)
	if err != nil {
		g.refuse(c, q, err)
		return
	}
	q.stdout = stdoutOf(pid)
	_ = c.SetReadDeadline(time.Now().Add(requestTimeout)) // on failure the read fails too
	if q.digest, q.key, err = readRequest(c); err != nil {
		if !errors.Is(err, io.EOF) || errors.Is(err, errRequest) {
			g.refuse(c, q, err)
		}
		return
	}
	select {
	case g.requestLock <- struct{}{}:
	case <-ctx.Done():
		return
	}
	g.await(ctx, &q)
	began := time.Now() // the latency excludes the wait for a lease extension
	signature, signed, err := g.sign(ctx, q)
	<-g.requestLock
	var refused Refusal
	if errors.As(err, &refused) {
		g.throttleFlood(ctx)
		g.answer(c, response(http.StatusInternalServerError, refused.body()))
	} else {
		g.answer(c, response(http.StatusCreated, []byte(`"`+signature+`"`)))
	}
	if signed.Slot != 0 {
		g.count.latency.Observe(time.Since(began))
		if g.cfg.OnSigned != nil {
			g.cfg.OnSigned(signed)
		}
	}
	if err != nil && g.cfg.OnRefused != nil {
		g.cfg.OnRefused(refused)
	}
}

// refuse answers a request that is not in nodeos' format.
func (g *Gate) refuse(c *net.UnixConn, q request, why error) {
	g.mu.Lock()
	r := g.refusal(ReasonBadRequest, why.Error(), q)
	g.mu.Unlock()
	g.answer(c, response(http.StatusInternalServerError, r.body()))
	if g.cfg.OnRefused != nil {
		g.cfg.OnRefused(r)
	}
}

// answer sends the response and closes the connection. If nodeos is gone, the slot still counts as signed [S4].
func (g *Gate) answer(c *net.UnixConn, b []byte) {
	_ = c.SetWriteDeadline(time.Now().Add(responseTimeout)) // on failure the write fails too
	if _, err := c.Write(b); err != nil {
		g.cfg.Log.Warn("the node did not read the gate's answer", logkey.Err, err)
	}
	_ = c.Close()
}

// allowedPeer accepts only the manager's own user and root, and returns the peer's pid.
func allowedPeer(c *net.UnixConn) (pid int, err error) {
	raw, err := c.SyscallConn()
	if err != nil {
		return 0, fmt.Errorf("peer of the gate's socket: %w", err)
	}
	var cred *unix.Ucred
	var credErr error
	if err := raw.Control(func(fd uintptr) { cred, credErr = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED) }); err != nil {
		return 0, fmt.Errorf("peer of the gate's socket: %w", err)
	}
	if credErr != nil {
		return 0, fmt.Errorf("peer of the gate's socket: %w", credErr)
	}
	if uid := cred.Uid; uid != 0 && int(uid) != os.Geteuid() {
		return 0, fmt.Errorf("peer of the gate's socket: user %d is not allowed", uid)
	}
	return int(cred.Pid), nil
}

// hungUp checks the connection without waiting: nil while nodeos waits for the response, otherwise an error.
func hungUp(c *net.UnixConn) error {
	raw, err := c.SyscallConn()
	if err != nil {
		return errHungUp
	}
	var n int
	var peekErr error
	if err := raw.Control(func(fd uintptr) {
		var b [1]byte
		for {
			n, _, peekErr = unix.Recvfrom(int(fd), b[:], unix.MSG_PEEK|unix.MSG_DONTWAIT)
			if peekErr != unix.EINTR {
				return
			}
		}
	}); err != nil {
		return errHungUp
	}
	switch {
	case peekErr == unix.EAGAIN:
		return nil
	case peekErr == nil && n > 0:
		return fmt.Errorf("%w: data after the request", errRequest)
	default:
		return errHungUp
	}
}
