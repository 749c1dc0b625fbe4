package publicapi

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"strconv"
	"sync"
	"time"
)

// limited closes connections beyond the limit.
type limited struct {
	net.Listener
	server *Server
}

// Accept returns the next connection that has a place.
func (l *limited) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if l.server.connections.Add(1) <= int64(l.server.rules.Load().Connections) {
			return newClient(newSocket(conn), l.server), nil
		}
		l.server.connections.Add(-1)
		l.server.outcomes.Add(tooMany, 1)
		conn.Close()
	}
}

// client is a connection under net/http. While net/http waits for the next request, Read answers plain reads itself, at half the CPU time. It
// never decides where a request ends: it only handles text that is exactly one plain request, and after anything else it leaves the connection to
// net/http for good.
type client struct {
	net.Conn
	server *Server
	once   sync.Once
	busy   chan struct{} // full while Read answers a request; net/http sees the connection as idle then

	// Used by net/http's goroutines for this connection, of which one at a time reads.
	phase   phase
	renewed time.Time // when Read last set the deadline; zero if net/http did
	out     []byte
}

func newClient(conn net.Conn, s *Server) *client {
	return &client{Conn: conn, server: s, busy: make(chan struct{}, 1)}
}

type phase uint8

const (
	first phase = iota // no request yet
	given              // net/http has one whole request and no more
	idle               // it waits for the next one and has nothing of it
	other              // the connection is net/http's
)

const renewEvery = 10 * time.Second

// Read returns what net/http is to answer.
func (c *client) Read(b []byte) (int, error) {
	for {
		n, err := c.Conn.Read(b)
		if n == 0 || c.phase == other {
			return n, err
		}
		q, plain := parseRequest(b[:n])
		if c.phase == given || !plain { // a part of a request, or another one before the answer
			c.phase = other
			return n, err
		}
		if c.phase != idle || err != nil || !c.answer(q) {
			c.phase = given
			return n, err
		}
	}
}

// rest is called when net/http begins to wait for a request.
func (c *client) rest() {
	if c.phase == given {
		c.phase, c.renewed = idle, time.Time{}
	}
}

// answer answers a read, or returns false to leave the request to net/http. That includes reads that must wait for the node, because only net/http
// notices that their client has gone.
func (c *client) answer(q query) bool {
	s, began := c.server, time.Now()
	set := s.rules.Load()
	if q.read = set.paths[q.path]; !q.read || int64(len(q.body)) > set.MaxBody || s.relay.full() {
		return false
	}
	c.busy <- struct{}{}
	defer func() { <-c.busy }()
	q.deadline = began.Add(set.Timeout)
	a := s.answer(context.Background(), q, set)
	defer a.close()
	now := time.Now()
	if now.Sub(c.renewed) > renewEvery {
		c.renewed = now
		_ = c.SetReadDeadline(now.Add(idleTime)) // if it fails, so does Read
	}
	_ = c.SetWriteDeadline(q.writeDeadline())
	if err := c.send(&a, set.fields, now); err != nil {
		c.phase = other
		_ = c.Conn.Close() // the client must not mistake a part for the whole
	}
	s.seconds.Observe(time.Since(began))
	return true
}

// send writes a response, a small one with a single system call.
func (c *client) send(a *answer, fields []field, now time.Time) error {
	out := strconv.AppendInt(append(c.out[:0], "HTTP/1.1 "...), int64(a.status), 10)
	out = append(append(append(out, ' '), http.StatusText(a.status)...), "\r\nDate: "...)
	out = append(now.UTC().AppendFormat(out, http.TimeFormat), crlf...)
	add := func(name, value string) {
		out = append(append(append(append(out, name...), ": "...), value...), crlf...)
	}
	for _, f := range fields {
		add(f.name, f.value)
	}
	a.headers(add)
	if a.length < 0 {
		add("Transfer-Encoding", "chunked")
	}
	out = append(append(out, crlf...), a.body...)
	if cap(out) <= smallBody {
		c.out = out
	}
	if _, err := c.Write(out); err != nil || a.stream == nil {
		return err
	}
	if a.length >= 0 {
		_, err := io.Copy(c.Conn, a.stream)
		return err
	}
	if _, err := io.Copy(httputil.NewChunkedWriter(c.Conn), a.stream); err != nil {
		return err
	}
	_, err := io.WriteString(c.Conn, "0\r\n\r\n")
	return err
}

// Close closes the connection and frees its place. It waits for a request in progress, but not beyond the server's shutdown period.
func (c *client) Close() error {
	select {
	case c.busy <- struct{}{}:
		defer func() { <-c.busy }()
	case <-c.server.overdue:
	}
	c.once.Do(func() { c.server.connections.Add(-1) })
	return c.Conn.Close()
}

// watchState tells the connections what net/http does with them.
func watchState(conn net.Conn, state http.ConnState) {
	if c, ok := conn.(*client); ok && state == http.StateIdle {
		c.rest()
	}
}
