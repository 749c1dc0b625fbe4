package clustertest

import (
	"io"
	"net"
	"os"
	"sync"
	"time"
)

// conn is one end of a stream.
type conn struct {
	in, out       *halfPipe
	local, remote address
}

func pipe(h *Hub, a, b string, addrA, addrB address) (net.Conn, net.Conn) {
	ab := newHalfPipe(h, a, b)
	ba := newHalfPipe(h, b, a)
	return &conn{in: ba, out: ab, local: addrA, remote: addrB}, &conn{in: ab, out: ba, local: addrB, remote: addrA}
}

// Read implements net.Conn.
func (c *conn) Read(b []byte) (int, error) { return c.in.read(b) }

// Write implements net.Conn. It never blocks, since callers may hold locks: the network has unlimited buffers, and a
// frozen process's writes are sent when it thaws.
func (c *conn) Write(b []byte) (int, error) { return c.out.write(b) }

// Close implements net.Conn: written data still arrives, incoming data is discarded.
func (c *conn) Close() error {
	c.out.finish()
	c.in.abandon()
	return nil
}

// LocalAddr implements net.Conn.
func (c *conn) LocalAddr() net.Addr { return c.local }

// RemoteAddr implements net.Conn.
func (c *conn) RemoteAddr() net.Addr { return c.remote }

// SetDeadline implements net.Conn.
func (c *conn) SetDeadline(t time.Time) error { return c.SetReadDeadline(t) }

// SetReadDeadline implements net.Conn.
func (c *conn) SetReadDeadline(t time.Time) error { c.in.setDeadline(t); return nil }

// SetWriteDeadline implements net.Conn; writes never block.
func (c *conn) SetWriteDeadline(time.Time) error { return nil }

// halfPipe is one direction of a stream: a queue of segments with their arrival times. Its single reader is woken once
// for each segment, on arrival.
type halfPipe struct {
	hub      *Hub
	from, to string

	mu        sync.Mutex
	queue     []segment
	finished  bool // the writer closed
	abandoned bool // the reader closed
	deadline  time.Time
	waiting   bool          // the reader is waiting
	next      time.Time     // when the reader wakes; if zero, at the next change
	timer     *time.Timer   // for the reader's waits
	wake      chan struct{} // capacity 1
}

type segment struct {
	at   time.Time
	data []byte // nil: end of stream
	held bool   // written by a frozen process: sent when it thaws
}

func newHalfPipe(h *Hub, from, to string) *halfPipe {
	w := &halfPipe{hub: h, from: from, to: to, timer: time.NewTimer(0), wake: make(chan struct{}, 1)}
	w.timer.Stop()
	return w
}

// changed wakes a waiting reader. w.mu is held.
func (w *halfPipe) changed() {
	if !w.waiting {
		return
	}
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

// push queues a segment. w.mu is held.
func (w *halfPipe) push(p segment) {
	w.queue = append(w.queue, p)
	if w.waiting && len(w.queue) == 1 && (w.next.IsZero() || p.at.Before(w.next)) {
		w.next = p.at
		w.timer.Reset(time.Until(p.at))
	}
}

func (w *halfPipe) write(b []byte) (int, error) {
	latency := w.hub.latencyOf(w.from, w.to)
	held := w.hub.isFrozen(w.from)
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case w.finished:
		return 0, net.ErrClosed
	case w.abandoned:
		return 0, io.ErrClosedPipe
	}
	if len(b) > 0 {
		w.push(segment{w.arrival(latency), append([]byte(nil), b...), held})
	}
	return len(b), nil
}

// flushHeld sends what a process wrote while it was frozen. w.mu is held.
func (w *halfPipe) flushHeld(now time.Time) {
	at := now.Add(w.hub.latencyOf(w.from, w.to))
	for i := range w.queue {
		p := &w.queue[i]
		if p.held || p.at.Before(at) {
			p.at = at
			p.held = false
		}
	}
}

// arrival returns when a segment sent now arrives; it cannot overtake earlier ones. w.mu is held.
func (w *halfPipe) arrival(latency time.Duration) time.Time {
	at := time.Now().Add(latency)
	if n := len(w.queue); n > 0 && w.queue[n-1].at.After(at) {
		return w.queue[n-1].at
	}
	return at
}

func (w *halfPipe) finish() {
	latency := w.hub.latencyOf(w.from, w.to)
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.finished {
		w.finished = true
		w.push(segment{w.arrival(latency), nil, false})
	}
}

func (w *halfPipe) abandon() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.abandoned = true
	w.changed()
}

func (w *halfPipe) setDeadline(t time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.deadline = t
	w.changed()
}

func (w *halfPipe) read(b []byte) (int, error) {
	if len(b) == 0 {
		return 0, nil
	}
	for {
		w.hub.waitUntilThawed(w.to)
		cut, healed := w.hub.path(w.from, w.to)
		w.mu.Lock()
		now := time.Now()
		if w.abandoned {
			w.mu.Unlock()
			return 0, net.ErrClosed
		}
		if !w.deadline.IsZero() && !now.Before(w.deadline) {
			w.mu.Unlock()
			return 0, os.ErrDeadlineExceeded
		}
		var next time.Time
		if len(w.queue) > 0 && w.queue[0].held {
			if w.hub.isFrozen(w.from) {
				cut = true
			} else {
				w.flushHeld(now)
			}
		}
		if !cut && len(w.queue) > 0 {
			p := &w.queue[0]
			if !now.Before(p.at) {
				if p.data == nil {
					w.mu.Unlock()
					return 0, io.EOF
				}
				n := copy(b, p.data)
				p.data = p.data[n:]
				if len(p.data) == 0 {
					w.queue = w.queue[1:]
				}
				w.mu.Unlock()
				return n, nil
			}
			next = p.at
		}
		if !w.deadline.IsZero() && (next.IsZero() || w.deadline.Before(next)) {
			next = w.deadline
		}
		w.await(next, now, healed)
	}
}

// await waits for a change, for the network to heal, or until next (unless zero). It releases w.mu, which must be held.
func (w *halfPipe) await(next, now time.Time, healed <-chan struct{}) {
	w.waiting = true
	w.next = next
	if next.IsZero() {
		w.timer.Stop()
	} else {
		w.timer.Reset(next.Sub(now))
	}
	w.mu.Unlock()
	select {
	case <-w.wake:
	case <-healed:
	case <-w.timer.C:
	}
	w.mu.Lock()
	w.waiting = false
	w.mu.Unlock()
}
