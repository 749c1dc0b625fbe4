package public

import (
	"bufio"
	"context"
	"errors"
	"io"
	"math"
	"net"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// http.Transport passes each request between three goroutines, which costs more than all the rest of an answer. Our
// requests all have one form, so each is sent and read on the caller's goroutine. net/http still parses the response.

const (
	dialTimeout       = time.Second
	nodeIdleTimeout   = 30 * time.Second
	maxResponseHeader = 64 << 10 // bytes
)

// upstreams keeps idle connections to the local node and to other members.
type upstreams struct {
	maxIdle int // for each address

	mu   sync.Mutex
	idle map[string][]*upstreamConn // by address, longest idle first
}

// upstreamConn is a connection that one request at a time uses.
type upstreamConn struct {
	net.Conn
	address   string
	limited   io.LimitedReader // of Conn; it limits the response's header
	in        *bufio.Reader
	request   []byte // a buffer
	idleSince time.Time
}

// post sends a query with further header lines, and returns the response. A read is repeated on a new connection if an
// idle one turns out to be closed.
func (u *upstreams) post(ctx context.Context, q query, address, header string) (response, error) {
	if err := q.expired(ctx); err != nil {
		return response{}, err
	}
	if c := u.take(address, q.read); c != nil {
		resp, err := u.exchange(ctx, c, q, header)
		if err == nil {
			return resp, nil
		}
		wasAnswered := c.limited.N != maxResponseHeader
		if wasAnswered || !q.retryable(ctx, err) {
			return resp, err
		}
	}
	dialer := net.Dialer{Timeout: dialTimeout, Deadline: q.deadline}
	conn, err := dialer.DialContext(ctx, "tcp", address)
	if err != nil {
		return response{}, err
	}
	c := &upstreamConn{Conn: conn, address: address, limited: io.LimitedReader{R: conn}}
	c.in = bufio.NewReader(&c.limited)
	return u.exchange(ctx, c, q, header)
}

// exchange makes one request. When the response is done with, the connection is idle again or closed.
func (u *upstreams) exchange(ctx context.Context, c *upstreamConn, q query, header string) (response, error) {
	_ = c.SetDeadline(q.deadline) // if it fails, so does the write
	keepOpen := context.AfterFunc(ctx, func() { c.Close() })
	c.limited.N = maxResponseHeader
	sendErr := c.send(q, header)              // a node may refuse a large body without reading it
	from, err := http.ReadResponse(c.in, nil) //nolint:bodyclose // Close would read the rest; we close the connection
	if err != nil {
		keepOpen()
		c.Close()
		return response{}, errors.Join(sendErr, err)
	}
	c.limited.N = math.MaxInt64
	body := &endWatcher{ReadCloser: from.Body, left: from.ContentLength}
	from.Body = body
	resp, err := newResponse(from)
	isReusable := sendErr == nil && err == nil && !from.Close
	resp.whenDone(func() {
		if keepOpen() && isReusable && body.left == 0 && c.in.Buffered() == 0 {
			u.put(c)
			return
		}
		c.Close()
	})
	return resp, err
}

// endWatcher notes whether a body has been read to its end.
type endWatcher struct {
	io.ReadCloser
	left int64 // bytes; negative if unknown
}

func (w *endWatcher) Read(p []byte) (int, error) {
	n, err := w.ReadCloser.Read(p)
	w.left -= int64(n)
	if errors.Is(err, io.EOF) {
		w.left = 0
	}
	return n, err
}

// send writes a request. Its path is from the list of allowed paths, so it needs no escaping.
func (c *upstreamConn) send(q query, header string) error {
	request := c.request[:0]
	for _, text := range [...]string{
		"POST ", q.path, " HTTP/1.1\r\nHost: ", c.address, "\r\n", header,
		"Content-Type: " + jsonType + "\r\nContent-Length: ", strconv.Itoa(len(q.body)), "\r\n\r\n",
	} {
		request = append(request, text...)
	}
	c.request = request
	parts := net.Buffers{request, q.body}
	_, err := parts.WriteTo(c.Conn)
	return err
}

// isUnused reports whether the other end has neither closed an idle connection nor sent anything.
func (c *upstreamConn) isUnused() bool {
	socket, ok := c.Conn.(syscall.Conn)
	if !ok {
		return false
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return false
	}
	var peekErr error
	err = raw.Control(func(fd uintptr) {
		_, _, peekErr = unix.Recvfrom(int(fd), make([]byte, 1), unix.MSG_PEEK|unix.MSG_DONTWAIT)
	})
	return err == nil && errors.Is(peekErr, unix.EAGAIN)
}

// take returns an idle connection, or nil. It checks the connection unless the request may be repeated.
func (u *upstreams) take(address string, mayRepeat bool) *upstreamConn {
	u.mu.Lock()
	defer u.mu.Unlock()
	for len(u.idle[address]) > 0 {
		list := u.idle[address]
		c := list[len(list)-1]
		u.idle[address] = list[:len(list)-1]
		if mayRepeat || c.isUnused() {
			return c
		}
		c.Close()
	}
	return nil
}

func (u *upstreams) put(c *upstreamConn) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if len(u.idle[c.address]) >= u.maxIdle {
		c.Close()
		return
	}
	c.idleSince = time.Now()
	u.idle[c.address] = append(u.idle[c.address], c)
}

// closeIdle closes the connections that have been idle for a time, or that the other end has closed.
func (u *upstreams) closeIdle(limit time.Duration) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for address, list := range u.idle {
		u.idle[address] = slices.DeleteFunc(list, func(c *upstreamConn) bool {
			if time.Since(c.idleSince) < limit && c.isUnused() {
				return false
			}
			c.Close()
			return true
		})
	}
}
