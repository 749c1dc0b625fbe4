package standin

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

const (
	syncSpan       = 1000             // blocks per request (sync-fetch-span)
	heartbeat      = 30 * time.Second // nodeos checks every 10 s whether a peer has been silent for 20 s
	maxKnownBlocks = 4096
)

// peer is one connection. One goroutine reads and another writes; both end when it is closed.
type peer struct {
	net      *network
	id       int
	conn     net.Conn
	outgoing *wantedPeer // nil: the other side connected
	host     string
	port     string

	mu            sync.Mutex
	hello         Handshake // the peer's last handshake; zero before the first
	sent          int       // handshakes sent
	known         map[Hash]bool
	asked         bool // requested blocks are still outstanding
	requestedFrom uint32
	sentHead      Hash // the head in our last handshake
	queue         []delivery
	wake          chan struct{}
	done          chan struct{}
	once          sync.Once
	opened        time.Time
	mute          atomic.Bool // ignore this peer's messages (see Node.mute)
}

type delivery struct {
	due   time.Time
	frame []byte
}

func (n *network) start(c net.Conn, w *wantedPeer) {
	host, port, _ := net.SplitHostPort(c.RemoteAddr().String())
	p := &peer{net: n, conn: c, outgoing: w, host: host, port: port, known: map[Hash]bool{}, wake: make(chan struct{}, 1),
		done: make(chan struct{}), opened: time.Now()}
	n.mu.Lock()
	if n.isClosed() || (w != nil && n.wanted[w.address] != w) {
		n.mu.Unlock()
		_ = c.Close()
		return
	}
	if w != nil {
		p.id, w.conn = w.id, p
		w.ip, w.port = host, port
	} else {
		n.next++
		p.id = n.next
	}
	n.conns[p.id] = p
	n.wg.Add(2)
	n.mu.Unlock()
	go p.sender()
	go p.reader()
	p.sendHandshake()
}

// String returns nodeos' log prefix for a peer. Text supplied by the peer is not escaped.
func (p *peer) String() string {
	name := p.lastHandshake().P2PAddress
	if p.outgoing != nil {
		name = p.outgoing.address
	} else if name == "" {
		name = "<unknown>"
	}
	return fmt.Sprintf(`["%s" - %d %s:%s]`, name, p.id, p.host, p.port)
}

// lastHandshake returns the zero value until a handshake arrives.
func (p *peer) lastHandshake() Handshake {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.hello
}

func (p *peer) ready() bool { return p.lastHandshake().NodeID != Hash{} }

// markKnown records that the peer has (or is being sent) a block. It returns false if the block was already marked.
func (p *peer) markKnown(id Hash) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.known[id] {
		return false
	}
	if len(p.known) >= maxKnownBlocks {
		clear(p.known)
	}
	p.known[id] = true
	return true
}

func (p *peer) send(kind byte, v any) {
	if frame, err := encodeMessage(kind, v); err == nil {
		p.enqueue(frame)
	}
}

func (p *peer) enqueue(frame []byte) {
	p.mu.Lock()
	p.queue = append(p.queue, delivery{time.Now().Add(p.net.latency), frame})
	p.mu.Unlock()
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

// sender writes queued messages in order, as they become due. A cut link holds everything back until it heals, as TCP
// would.
func (p *peer) sender() {
	defer p.net.wg.Done()
	for {
		p.mu.Lock()
		var next delivery
		if len(p.queue) > 0 {
			next = p.queue[0]
		}
		p.mu.Unlock()
		if next.frame == nil {
			select {
			case <-p.wake:
				continue
			case <-p.done:
				return
			}
		}
		if !p.sleep(time.Until(next.due)) || !p.waitLink("out") {
			return
		}
		p.mu.Lock()
		p.queue = p.queue[1:]
		p.mu.Unlock()
		if _, err := p.conn.Write(next.frame); err != nil {
			p.close()
			return
		}
	}
}

func (p *peer) sleep(d time.Duration) bool {
	if d <= 0 {
		return true
	}
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-p.done:
		return false
	}
}

// waitLink blocks while the link is cut in that direction. It returns false if the connection ends.
func (p *peer) waitLink(direction string) bool {
	for {
		changed := p.net.cuts.wait(p.lastHandshake().Agent, direction)
		if changed == nil {
			return true
		}
		select {
		case <-changed:
		case <-p.done:
			return false
		}
	}
}

func (p *peer) reader() {
	defer p.net.wg.Done()
	defer p.close()
	for {
		if err := p.conn.SetReadDeadline(time.Now().Add(heartbeat)); err != nil {
			return
		}
		kind, data, err := readMessage(p.conn)
		if err != nil {
			p.readFailed(err)
			return
		}
		if !p.waitLink("in") {
			return
		}
		if p.isMuted(kind) {
			continue
		}
		if err := p.handle(kind, data); err != nil {
			return
		}
	}
}

func (p *peer) readFailed(err error) {
	select {
	case <-p.done:
		return // closed by us
	default:
	}
	switch {
	case errors.Is(err, io.EOF):
		p.net.info(2941, "operator()", "%s Peer closed connection", p)
	case errors.Is(err, unix.ECONNRESET):
		p.net.log.logFrom("net-1", logNet, levelError, netSite(2939, "operator()"), "%s Error reading message: Connection reset by peer", p)
	default:
		if timeout, ok := errors.AsType[net.Error](err); ok && timeout.Timeout() {
			p.net.warn(1580, "check_heartbeat", "%s heartbeat timed out", p)
		}
	}
}

func (p *peer) handle(kind byte, data []byte) error {
	switch kind {
	case msgHandshake:
		var h Handshake
		if err := json.Unmarshal(data, &h); err != nil {
			return err
		}
		return p.handleHandshake(h)
	case msgGoAway:
		var g goAway
		if err := json.Unmarshal(data, &g); err != nil {
			return err
		}
		p.net.warn(3439, "handle_message", "%s received go_away_message, reason = %s", p, g.Reason)
		p.noteGoAway(g.Reason)
		return errors.New(g.Reason)
	case msgRequest:
		var r request
		if err := json.Unmarshal(data, &r); err != nil {
			return err
		}
		p.serve(r)
	case msgBlock:
		b, err := decodeBlock(data)
		if err != nil {
			return err
		}
		return p.handleBlock(b)
	case msgVote:
		var v vote
		if err := json.Unmarshal(data, &v); err != nil {
			return err
		}
		if p.net.chain.finalizers.recordVote(v) {
			p.net.vote(p, v)
		}
	case msgTransaction:
		var s signedTransaction
		if err := json.Unmarshal(data, &s); err != nil {
			return err
		}
		p.net.relayed(p, s)
	case msgEnd:
		var e endOfBlocks
		if err := json.Unmarshal(data, &e); err != nil {
			return err
		}
		p.handleEndOfBlocks(e)
	}
	return nil
}

func (p *peer) sendHandshake() {
	n := p.net
	best, root := n.chain.forks.heads()
	p.mu.Lock()
	p.sent++
	generation := p.sent
	p.sentHead = best.id
	p.mu.Unlock()
	p.send(msgHandshake, Handshake{
		NetworkVersion: 1216, ChainID: n.chain.chainID, NodeID: n.nodeID, Time: n.clock.now().UnixNano(),
		P2PAddress: n.address + " - " + n.nodeID.String()[:7], RootNum: root.num, RootID: root.id, HeadNum: best.num, HeadID: best.id,
		OS: "linux", Agent: n.agent, Generation: generation,
	})
}

// noteGoAway ends the attempts to dial a peer if the reason is final, whichever side has given it.
func (p *peer) noteGoAway(reason string) {
	if p.outgoing != nil && (reason == errSelf.Error() || reason == errWrongChain.Error()) {
		p.net.mu.Lock()
		defer p.net.mu.Unlock()
		p.outgoing.rejected = true
	}
}

func (p *peer) sendGoAway(reason error) error {
	p.noteGoAway(reason.Error())
	p.net.info(1829, "operator()", "sent a go away message: %s, closing connection %d", reason, p.id)
	if frame, err := encodeMessage(msgGoAway, goAway{reason.Error()}); err == nil {
		_ = p.conn.SetWriteDeadline(time.Now().Add(time.Second))
		_, _ = p.conn.Write(frame)
	}
	p.close()
	return reason
}

// duplicateToClose finds a second connection to the same node and returns the one to close: the one opened by the node
// with the greater id or, if one node opened both, the newer one. Both sides make the same choice.
func (n *network) duplicateToClose(p *peer) *peer {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, q := range n.conns {
		if q == p || q.lastHandshake().NodeID != p.lastHandshake().NodeID {
			continue
		}
		if (q.outgoing == nil) == (p.outgoing == nil) {
			return p
		}
		weOpenedP := p.outgoing != nil
		if weOpenedP == n.nodeID.less(p.lastHandshake().NodeID) {
			return q
		}
		return p
	}
	return nil
}

// close ends the connection; safe to call more than once and from anywhere.
func (p *peer) close() {
	p.once.Do(func() {
		close(p.done)
		_ = p.conn.Close()
		n := p.net
		n.mu.Lock()
		if n.conns[p.id] == p {
			delete(n.conns, p.id)
		}
		if p.outgoing != nil && p.outgoing.conn == p {
			p.outgoing.conn = nil
		}
		n.mu.Unlock()
		n.info(1419, "_close", "%s closing", p)
	})
}
