package pace

import (
	"errors"
	"net"
	"sync/atomic"
)

// bytesPerStep is how much a connection writes before it queues again.
const bytesPerStep = 256 << 10

// Listener returns a listener whose connections share a Queue. Whatever a connection reads waits there. Put it below
// TLS, so that handshakes wait too.
func Listener(l net.Listener) net.Listener { return &listener{Listener: l} }

type listener struct {
	net.Listener
	queue Queue
}

func (l *listener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &Conn{Conn: c, queue: &l.queue}, nil
}

// Conn is a connection of a Listener.
type Conn struct {
	net.Conn
	queue   *Queue
	written atomic.Int64 // since it last queued
}

func (c *Conn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 {
		c.yield()
	}
	return n, err
}

func (c *Conn) Write(p []byte) (int, error) {
	if c.written.Load() >= bytesPerStep {
		c.yield()
	}
	c.written.Add(int64(len(p)))
	return c.Conn.Write(p)
}

func (c *Conn) yield() {
	c.queue.Yield()
	c.written.Store(0)
}

// CloseWrite lets a server end its answer while the client is still sending. Close would reset the connection.
func (c *Conn) CloseWrite() error {
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return errors.ErrUnsupported
}
