package public

import (
	"container/list"
	"net"
	"sync"
)

// extraConnections is how many connections are allowed beyond the limit, so that health checks are accepted even when
// all other connections are busy.
const extraConnections = 64

// connections enforces the connection limit without locking out new clients. A connection is busy while its request is
// being proxied, and idle otherwise, even before its first header has fully arrived. At most limit connections are
// busy, and a new connection replaces the longest-idle one.
type connections struct {
	mu   sync.Mutex
	open map[net.Conn]*list.Element // the element in idle; nil while busy
	idle list.List                  // of net.Conn, longest idle first
}

// add registers a new connection, and returns those that the caller must close to make room for it.
func (c *connections) add(conn net.Conn, limit int) (evicted []net.Conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.open[conn] = c.idle.PushBack(conn)
	for len(c.open) > limit+extraConnections && c.idle.Len() > extraConnections {
		oldest, _ := c.idle.Remove(c.idle.Front()).(net.Conn)
		delete(c.open, oldest)
		evicted = append(evicted, oldest)
	}
	return evicted
}

func (c *connections) remove(conn net.Conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.open[conn]; e != nil {
		c.idle.Remove(e)
	}
	delete(c.open, conn)
}

// acquire marks a connection as busy until release. It fails at the limit, or if the connection was evicted.
func (c *connections) acquire(conn net.Conn, limit int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.open[conn]
	if e == nil || len(c.open)-c.idle.Len() >= limit {
		return false
	}
	c.idle.Remove(e)
	c.open[conn] = nil
	return true
}

func (c *connections) release(conn net.Conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.open[conn] = c.idle.PushBack(conn)
}

func (c *connections) count() (open, busy int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.open), len(c.open) - c.idle.Len()
}
