package publicapi

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"strconv"
	"sync"
	"time"
)

// direct sends requests to the node from the caller's goroutine. http.Transport has two more goroutines per connection, and waking them costs more
// CPU time than the rest of a request. It is for reads only: a request that fails on a reused connection is repeated on a new one.
type direct struct {
	addr string

	mu    sync.Mutex
	spare []*line // idle connections, the most recently used last
}

// line is a connection to the node.
type line struct {
	net.Conn
	direct *direct
	in     *bufio.Reader
	out    []byte
	since  time.Time // when it became idle
}

func (d *direct) ask(ctx context.Context, q query) (answer, error) {
	if l := d.take(); l != nil {
		if a, err := l.ask(ctx, q); err == nil || q.expired(ctx) != nil {
			return a, err
		}
	}
	conn, err := (&net.Dialer{Timeout: dialTime, Deadline: q.deadline}).DialContext(ctx, "tcp", d.addr)
	if err != nil {
		return answer{}, err
	}
	conn = newSocket(conn)
	return (&line{Conn: conn, direct: d, in: bufio.NewReader(conn)}).ask(ctx, q)
}

func (d *direct) take() *line {
	d.mu.Lock()
	defer d.mu.Unlock()
	n := len(d.spare)
	if n == 0 {
		return nil
	}
	l := d.spare[n-1]
	d.spare[n-1] = nil
	d.spare = d.spare[:n-1]
	return l
}

// put keeps a connection for the next request, and closes one that has not been needed for long.
func (d *direct) put(l *line) {
	now := time.Now()
	l.since = now
	d.mu.Lock()
	defer d.mu.Unlock()
	d.spare = append(d.spare, l)
	if old := d.spare[0]; now.Sub(old.since) > spareTime {
		d.spare = append(d.spare[:0], d.spare[1:]...)
		_ = old.Close()
	}
}

func (d *direct) close() {
	for l := d.take(); l != nil; l = d.take() {
		_ = l.Close()
	}
}

// ask sends a read. The connection is kept for the next one if the response was plain and small.
func (l *line) ask(ctx context.Context, q query) (answer, error) {
	_ = l.SetDeadline(q.deadline) // if it fails, so does Write
	stop := context.AfterFunc(ctx, func() { _ = l.Close() })
	a, reusable, err := l.exchange(q)
	if reusable && stop() {
		l.direct.put(l)
		return a, nil
	}
	a.afterward(func() {
		stop()
		_ = l.Close()
	})
	return a, err
}

func (l *line) exchange(q query) (a answer, reusable bool, err error) {
	l.out = append(append(append(l.out[:0], "POST "...), q.path...), " HTTP/1.1\r\nHost: "...)
	l.out = append(append(l.out, l.direct.addr...), "\r\nContent-Type: "+jsonType+"\r\nContent-Length: "...) // nodeos refuses any other host
	l.out = append(append(strconv.AppendInt(l.out, int64(len(q.body)), 10), "\r\n\r\n"...), q.body...)
	_, err = l.Write(l.out)
	if cap(l.out) > smallBody {
		l.out = nil
	}
	if err == nil {
		_, err = l.in.Peek(1)
	}
	if err != nil {
		return a, false, err
	}
	text, _ := l.in.Peek(l.in.Buffered()) // cannot fail
	status, h, size, plain := parseResponse(text)
	if !plain || h.length > smallAnswer {
		resp, err := http.ReadResponse(l.in, nil) //nolint:bodyclose // ask closes the connection; Body.Close would read all of it first
		if err == nil {
			a, err = answerOf(resp)
		}
		return a, false, err
	}
	a = answer{status: status, kind: string(h.kind), body: make([]byte, h.length)}
	_, _ = l.in.Discard(size) // cannot fail
	_, err = io.ReadFull(l.in, a.body)
	return a, err == nil && l.in.Buffered() == 0, err
}
