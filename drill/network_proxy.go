package drill

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"time"

	"roundtable/internal/netutil"
)

const (
	chunkSize       = 32 << 10
	maxQueuedChunks = 64 // per direction of a connection; then the sender blocks, as with a full TCP window
	retransmitDelay = 200 * time.Millisecond
)

// proxyNetwork is a network of proxies in the drill's own process, one in front of each of the members' listeners. It
// carries raft, gossip, the managers' requests to each other and the nodes' p2p, and identifies the sender by its
// socket. Each direction between two members can be cut separately: nothing arrives, connections stay open, and new
// ones hang. TCP data that was held back arrives after the link is restored; a lost chunk arrives in order, after a
// retransmission delay.
type proxyNetwork struct {
	caller func(net.Conn) *Member // the member that dialed; nil for an outside client, which sees no faults
	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup

	mu        sync.Mutex
	cuts      map[link]bool
	muted     map[*Member]time.Time     // p2p connections opened before this time deliver nothing to the member
	nodeDelay map[*Member]time.Duration // extra delay for what the member's node sends
	latency   time.Duration             // one way
	loss      float64
	changed   chan struct{} // closed when cuts next changes
}

// link is one direction between two members. If p2p is set, it covers only the nodes' connections.
type link struct {
	from, to *Member
	p2p      bool
}

func (l link) reverse() link { return link{l.to, l.from, l.p2p} }

// betweenMembers reports whether both ends are members. Only such links have faults.
func (l link) betweenMembers() bool { return l.from != nil && l.to != nil }

func newProxyNetwork(caller func(net.Conn) *Member, latency time.Duration, loss float64) *proxyNetwork {
	w := &proxyNetwork{
		caller: caller, cuts: map[link]bool{}, muted: map[*Member]time.Time{}, nodeDelay: map[*Member]time.Duration{},
		latency: latency, loss: loss, changed: make(chan struct{}),
	}
	w.ctx, w.cancel = context.WithCancel(context.Background())
	return w
}

// close stops all proxies and waits for them.
func (w *proxyNetwork) close() {
	w.cancel()
	w.wg.Wait()
}

func (w *proxyNetwork) change(f func(cuts map[link]bool)) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	f(w.cuts)
	close(w.changed)
	w.changed = make(chan struct{})
	return nil
}

func (w *proxyNetwork) setLatency(d time.Duration) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.latency = d
	return nil
}

func (w *proxyNetwork) setLoss(p float64) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.loss = p
	return nil
}

// mute drops all data for a member's node on connections opened before the given time, without closing them.
func (w *proxyNetwork) mute(m *Member, before time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.muted[m] = before
}

// delayNode delays what a member's node sends from now on.
func (w *proxyNetwork) delayNode(m *Member, delay time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.nodeDelay[m] = delay
}

// isCut reports whether a link is cut, with a channel that is closed at the next change.
func (w *proxyNetwork) isCut(l link) (bool, <-chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.cuts[link{l.from, l.to, false}] || (l.p2p && w.cuts[link{l.from, l.to, true}]), w.changed
}

// arrivalTime returns when data that is sent now arrives, and whether it is lost.
func (w *proxyNetwork) arrivalTime(l link, now time.Time) (at time.Time, lost bool) {
	if !l.betweenMembers() {
		return now, false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if l.p2p {
		now = now.Add(w.nodeDelay[l.from])
	}
	return now.Add(w.latency), w.loss > 0 && rand.Float64() < w.loss
}

// waitForArrival waits until the given time and until the link is not cut. It returns false if the network or the
// "gone" channel is closed first.
func (w *proxyNetwork) waitForArrival(l link, at time.Time, gone <-chan struct{}) bool {
	timer := time.NewTimer(time.Until(at))
	defer timer.Stop()
	due := timer.C
	for {
		cut, changed := w.isCut(l)
		if due == nil && !cut {
			return true
		}
		select {
		case <-w.ctx.Done():
			return false
		case <-gone:
			return false
		case <-due:
			due = nil
		case <-changed:
		}
	}
}

// tcp forwards connections from the address "front" to a member's listener at "back".
func (w *proxyNetwork) tcp(to *Member, p2p bool, front, back string) error {
	l, err := net.Listen("tcp", front) //nolint:noctx // at the start only
	if err != nil {
		return fmt.Errorf("drill: proxy: %w", err)
	}
	l = netutil.RetryingListener(l, nil)
	context.AfterFunc(w.ctx, func() { l.Close() })
	w.wg.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil { // the listener is closed
				return
			}
			w.wg.Go(func() { w.connect(c.(*net.TCPConn), to, p2p, back) })
		}
	})
	return nil
}

func (w *proxyNetwork) connect(client *net.TCPConn, to *Member, p2p bool, back string) {
	defer closeQuietly(client)
	forward := link{w.caller(client), to, p2p}
	up := w.flow(forward)
	defer close(up.done)
	defer context.AfterFunc(w.ctx, func() { closeQuietly(client) })()
	w.wg.Go(func() { up.read(client) })

	syn, _ := w.arrivalTime(forward, time.Now())
	if !w.waitForArrival(forward, syn, up.senderClosed) {
		return // the client gave up first, so the server never sees the connection
	}
	server, err := (&net.Dialer{}).DialContext(w.ctx, "tcp", back)
	answered, _ := w.arrivalTime(forward.reverse(), time.Now())
	if err != nil {
		if w.waitForArrival(forward.reverse(), answered, up.senderClosed) {
			_ = client.SetLinger(0) // reset, to imitate a refused connection
		}
		return
	}
	defer server.Close()
	defer context.AfterFunc(w.ctx, func() { server.Close() })()
	down := w.flow(forward.reverse())
	defer close(down.done)
	w.wg.Go(func() { down.read(server.(*net.TCPConn)) })
	up.notBefore, _ = w.arrivalTime(forward, answered)
	var both sync.WaitGroup
	both.Go(func() { up.write(server.(*net.TCPConn)) })
	both.Go(func() { down.write(client) })
	both.Wait()
}

// chunk is the result of one read. The last chunk of a flow has no data.
type chunk struct {
	data  []byte
	due   time.Time
	reset bool
}

// flow is one direction of a connection.
type flow struct {
	w            *proxyNetwork
	link         link
	chunks       chan chunk
	done         chan struct{} // closed when chunks are no longer consumed
	created      time.Time     // when the connection was made
	notBefore    time.Time     // the earliest time at which its data can arrive
	senderClosed chan struct{} // closed when the sender has closed
}

func (w *proxyNetwork) flow(l link) *flow {
	return &flow{
		w: w, link: l, created: time.Now(), chunks: make(chan chunk, maxQueuedChunks),
		done: make(chan struct{}), senderClosed: make(chan struct{}),
	}
}

func (f *flow) muted() bool {
	f.w.mu.Lock()
	defer f.w.mu.Unlock()
	return f.link.p2p && f.created.Before(f.w.muted[f.link.to])
}

func (f *flow) read(from *net.TCPConn) {
	buf := make([]byte, chunkSize)
	var last time.Time
	for {
		n, err := from.Read(buf)
		at, lost := f.w.arrivalTime(f.link, time.Now())
		if lost {
			at = at.Add(retransmitDelay)
		}
		if at.Before(last) {
			at = last
		}
		last = at
		if n > 0 && !f.muted() && !f.push(chunk{data: append([]byte(nil), buf[:n]...), due: at}) {
			return
		}
		if err != nil {
			close(f.senderClosed)
			f.push(chunk{due: at, reset: !errors.Is(err, io.EOF)})
			return
		}
	}
}

func (f *flow) push(c chunk) bool {
	select {
	case f.chunks <- c:
		return true
	case <-f.done:
		return false
	case <-f.w.ctx.Done():
		return false
	}
}

// write delivers the queued data.
func (f *flow) write(to *net.TCPConn) {
	gone := false
	for {
		var c chunk
		select {
		case c = <-f.chunks:
		case <-f.w.ctx.Done():
			return
		}
		if c.due.Before(f.notBefore) {
			c.due = f.notBefore
		}
		if !f.w.waitForArrival(f.link, c.due, nil) {
			return
		}
		switch {
		case c.data != nil && !gone:
			_, err := to.Write(c.data)
			gone = err != nil // the sender finds out through the reverse flow
		case c.reset:
			_ = to.SetLinger(0)
			_ = to.Close()
			return
		case c.data == nil:
			_ = to.CloseWrite()
			return
		}
	}
}

func closeQuietly(c io.Closer) { _ = c.Close() }
