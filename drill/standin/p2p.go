package standin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"roundtable/internal/netutil"
)

// network is the p2p layer: it listens, dials and tracks connections. Like nodeos' net threads, its goroutines add
// blocks to the fork database themselves and then notify the main thread. Safe for concurrent use.
type network struct {
	clock          clock
	log            *logger
	chain          *controller
	agent          string
	address        string // p2p_address in our handshakes, without the node id
	nodeID         Hash
	maxNodes       int // per host; 0 means no limit
	clients        int // max-clients
	latency        time.Duration
	loss           float64
	ignoreBlocks   bool // neither accept nor request blocks
	redialInterval time.Duration
	cuts           *cuts
	relayed        func(*peer, signedTransaction)
	mute           atomic.Bool // mute all peers (see Node.mute)
	incoming       func()      // tells the main thread that blocks have arrived
	listeners      []net.Listener
	ctx            context.Context // done when the network closes
	cancel         context.CancelFunc
	wg             sync.WaitGroup
	closeOnce      sync.Once

	mu     sync.Mutex
	next   int                    // last connection id assigned
	conns  map[int]*peer          // open connections
	wanted map[string]*wantedPeer // peers we connect to, by address
	order  []string
}

// wantedPeer is a peer that we should be connected to.
type wantedPeer struct {
	address string
	id      int // id of the connection object, which survives reconnects
	conn    *peer
	node    Hash // its node id, once known
	dialing bool

	ip, port string // of its last connection, even if that is closed
	rejected bool   // it is this node or on another chain, so the monitor drops it (fact 84)
}

func netSite(line int, fn string) site { return site{"net_plugin.cpp", line, fn} }

func (n *network) info(line int, fn, format string, args ...any) {
	n.log.logFrom(fmt.Sprintf("net-%d", rand.IntN(4)), logNet, levelInfo, netSite(line, fn), format, args...)
}

func (n *network) warn(line int, fn, format string, args ...any) {
	n.log.logFrom(fmt.Sprintf("net-%d", rand.IntN(4)), logNet, levelWarn, netSite(line, fn), format, args...)
}

// listen opens the p2p port; it fails as nodeos does when the port is taken.
func (n *network) listen(endpoint string) error {
	l, err := (&net.ListenConfig{}).Listen(n.ctx, "tcp", endpoint)
	if err != nil {
		return err
	}
	n.listeners = append(n.listeners, l)
	n.wg.Add(1)
	go func() {
		defer n.wg.Done()
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			n.accept(c)
		}
	}()
	return nil
}

// accept accepts a connection unless there are too many, in total or from that host.
func (n *network) accept(c net.Conn) {
	host, _, _ := net.SplitHostPort(c.RemoteAddr().String())
	n.mu.Lock()
	fromHost := 0
	all := 0
	for _, p := range n.conns {
		if p.outgoing == nil {
			all++
			if p.host == host {
				fromHost++
			}
		}
	}
	n.mu.Unlock()
	if (n.maxNodes > 0 && fromHost >= n.maxNodes) || (n.clients > 0 && all >= n.clients) {
		_ = c.Close()
		return
	}
	n.info(2806, "create_session", "Accepted new connection: %s", host)
	n.start(c, nil)
}

// connect adds a peer and dials it immediately. It returns false if the peer is already known.
func (n *network) connect(address string) bool {
	n.mu.Lock()
	if _, ok := n.wanted[address]; ok {
		n.mu.Unlock()
		return false
	}
	n.next++
	w := &wantedPeer{address: address, id: n.next}
	n.wanted[address] = w
	n.order = append(n.order, address)
	n.mu.Unlock()
	n.info(1219, "connection", "created connection - %d to %s", w.id, address)
	n.dial(w)
	return true
}

// dial makes one connection attempt in the background.
func (n *network) dial(w *wantedPeer) {
	n.mu.Lock()
	if w.conn != nil || w.dialing || n.isClosed() || n.connectedLocked(w.node) {
		n.mu.Unlock()
		return
	}
	w.dialing = true
	n.wg.Add(1)
	n.mu.Unlock()
	go func() {
		defer n.wg.Done()
		c, err := (&net.Dialer{Timeout: 5 * time.Second}).DialContext(n.ctx, "tcp", netutil.HostPort(w.address))
		n.mu.Lock()
		w.dialing = false
		n.mu.Unlock()
		if err != nil {
			n.info(2765, "operator()", "connection failed to %s, %s", w.address, asioError(err))
			return
		}
		n.start(c, w)
	}()
}

func (n *network) connectedLocked(node Hash) bool {
	for _, p := range n.conns {
		if node != (Hash{}) && p.lastHandshake().NodeID == node {
			return true
		}
	}
	return false
}

func (n *network) isClosed() bool {
	return n.ctx.Err() != nil
}

// run starts the connection monitor, which redials lost peers every cycle until the network is closed.
func (n *network) run() {
	n.wg.Add(1) // the caller is the main thread, which also calls close
	go func() {
		defer n.wg.Done()
		cycle := time.NewTicker(n.redialInterval)
		defer cycle.Stop()
		beat := time.NewTicker(10 * time.Second)
		defer beat.Stop()
		for {
			select {
			case <-n.ctx.Done():
				return
			case <-beat.C:
				for _, p := range n.peers() {
					p.send(msgTime, struct{}{})
				}
			case <-cycle.C:
				n.monitor()
			}
		}
	}()
}

func (n *network) monitor() {
	n.mu.Lock()
	in := 0
	out := 0
	for _, p := range n.conns {
		if p.outgoing == nil {
			in++
		} else {
			out++
		}
	}
	maps.DeleteFunc(n.wanted, func(_ string, w *wantedPeer) bool { return w.rejected })
	n.order = slices.DeleteFunc(n.order, func(address string) bool { return n.wanted[address] == nil })
	var wanted []*wantedPeer
	for _, a := range n.order {
		wanted = append(wanted, n.wanted[a])
	}
	n.mu.Unlock()
	n.info(5008, "connection_monitor", "p2p client connections: %d/%d, peer connections: %d/%d, block producer peers: 0", in, n.clients, out, len(wanted))
	for _, w := range wanted {
		n.dial(w)
	}
}

func (n *network) peers() []*peer {
	n.mu.Lock()
	defer n.mu.Unlock()
	out := make([]*peer, 0, len(n.conns))
	for _, p := range n.conns {
		out = append(out, p)
	}
	return out
}

// disconnect drops a peer and forgets its address. It returns false if the address is not in n.wanted.
func (n *network) disconnect(address string) bool {
	n.mu.Lock()
	w, ok := n.wanted[address]
	var open *peer
	if ok {
		delete(n.wanted, address)
		for i, a := range n.order {
			if a == address {
				n.order = append(n.order[:i:i], n.order[i+1:]...)
				break
			}
		}
		open = w.conn
	}
	n.mu.Unlock()
	if !ok {
		return false
	}
	n.log.logFrom("http-1", logNet, levelInfo, netSite(4863, "disconnect"), "disconnecting: %d", w.id)
	if open != nil {
		open.close()
	}
	return true
}

func (n *network) broadcast(nd *node, from *peer) {
	frame, err := encodeMessage(msgBlock, nd.block)
	if err != nil {
		return
	}
	for _, p := range n.peers() {
		if p == from || !p.ready() || !p.markKnown(nd.id) {
			continue
		}
		if n.loss > 0 && rand.Float64() < n.loss {
			continue
		}
		p.enqueue(frame)
	}
}

func (n *network) vote(from *peer, votes ...vote) {
	for _, v := range votes {
		for _, p := range n.peers() {
			if p != from && p.ready() {
				p.send(msgVote, v)
			}
		}
	}
}

func (n *network) close() {
	n.closeOnce.Do(func() {
		n.mu.Lock()
		n.cancel()
		n.mu.Unlock()
		for _, l := range n.listeners {
			_ = l.Close()
		}
		for _, p := range n.peers() {
			p.close()
		}
		n.wg.Wait()
	})
}

// Reasons for sending a peer a go-away message.
var (
	errForked        = errors.New("chain is forked")
	errDuplicatePeer = errors.New("duplicate")
	errSelf          = errors.New("self connect")
	errWrongChain    = errors.New("wrong chain")
)
