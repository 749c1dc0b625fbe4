package cluster

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"roundtable/chain"
	"roundtable/fsm"
)

// The forwarding protocol uses a stream of kind 'F' with frames: a length (4 bytes, big endian) and JSON. Requests are
// numbered and may be answered in any order. Forwarding is a single hop: a member that does not lead answers with an error
// and never forwards.
const (
	maxFrame              = 1 << 20
	maxConcurrentRequests = 64               // concurrent requests per stream
	forwardIdleTimeout    = 5 * time.Minute  // an unused stream is closed after this time
	forwardWriteTimeout   = 2 * time.Second  // for writing one frame
	maxRequestTimeout     = 30 * time.Second // cap on a request's own timeout
)

type op string

const (
	opPropose  op = "propose"  // append Entry
	opBarrier  op = "barrier"  // commit a raft barrier
	opTransfer op = "transfer" // transfer the leadership to Member; "": any ready voter
	opRemove   op = "remove"   // remove Member from the group
	opSigned   op = "signed"   // list the blocks that this member signed in Slot
	opMotion   op = "motion"   // answer a proposal to replace the leader; sent only if supported (election.go)
	opHung     op = "hung"     // return the leader's last index if its disk hangs; sent only if supported
	opPing     op = "ping"     // no operation; a member that does not lead answers with an error, as always
)

type request struct {
	Number  uint64          `json:"n"`
	Op      op              `json:"op"`
	Entry   json.RawMessage `json:"entry,omitempty"`
	Member  string          `json:"member,omitempty"`
	Actor   string          `json:"actor,omitempty"` // for opRemove; an entry carries its own actor
	Key     string          `json:"key,omitempty"`   // for opRemove, likewise
	Slot    chain.Slot      `json:"slot,omitempty"`  // for opSigned
	Motion  *motion         `json:"motion,omitempty"`
	LimitMs int64           `json:"limit_ms"` // how long the sender waits
}

type response struct {
	Number  uint64        `json:"n"`
	Index   uint64        `json:"index,omitempty"`
	Refusal *fsm.Refusal  `json:"refusal,omitempty"`
	Code    string        `json:"code,omitempty"`
	Text    string        `json:"text,omitempty"`
	Blocks  []chain.Block `json:"blocks,omitempty"`
	Stance  *motionReply  `json:"stance,omitempty"`
	Lease   *fsm.Lease    `json:"lease,omitempty"` // the holder's committed lease, in reply to an extension

	Meta json.RawMessage `json:"meta,omitempty"` // in reply to the opening of a report stream (gossip_stream_dial.go)
}

// codes lists the errors that are sent by name, so that errors.Is works on the other side.
var codes = map[string]error{
	"not_appended":   errNotAppended,
	"unknown":        ErrUnknownOutcome,
	"quorum":         ErrQuorum,
	"unknown_member": ErrUnknownMember,
	"transfer":       ErrTransfer,
}

func writeFrame(w io.Writer, v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	if len(b) > maxFrame {
		return fmt.Errorf("a frame of %d bytes exceeds the limit of %d", len(b), maxFrame)
	}
	_, err = w.Write(append(binary.BigEndian.AppendUint32(make([]byte, 0, 4+len(b)), uint32(len(b))), b...))
	return err
}

func readFrame(r io.Reader, v any) error {
	var size [4]byte
	if _, err := io.ReadFull(r, size[:]); err != nil {
		return err
	}
	n := binary.BigEndian.Uint32(size[:])
	if n == 0 || n > maxFrame {
		return fmt.Errorf("frame size %d is outside the range 1 to %d", n, maxFrame)
	}
	var body bytes.Buffer
	if _, err := io.CopyN(&body, r, int64(n)); err != nil { // the buffer grows only with received data
		return err
	}
	d := json.NewDecoder(&body)
	d.DisallowUnknownFields()
	if err := d.Decode(v); err != nil {
		return err
	}
	if body.Len() > 0 || d.More() {
		return errors.New("a frame contains more than one value")
	}
	return nil
}

// serveForward answers a stream's requests until the stream ends.
func (c *Cluster) serveForward(conn net.Conn, from string) {
	ctx, cancel := context.WithCancel(c.streams.ctx)
	defer cancel()
	var wg sync.WaitGroup
	defer wg.Wait()
	var writing sync.Mutex
	slots := make(chan struct{}, maxConcurrentRequests)
	for {
		_ = conn.SetReadDeadline(time.Now().Add(forwardIdleTimeout))
		var req request
		if err := readFrame(conn, &req); err != nil {
			return
		}
		if req.opensReportStream() {
			c.serveReportStream(conn, from, req)
			return
		}
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			resp := c.handleRequest(ctx, from, req)
			writing.Lock()
			defer writing.Unlock()
			_ = conn.SetWriteDeadline(time.Now().Add(forwardWriteTimeout))
			if writeFrame(conn, resp) != nil {
				_ = conn.Close()
			}
		})
	}
}

// handleRequest executes a request here or refuses it; it never forwards.
func (c *Cluster) handleRequest(ctx context.Context, from string, req request) response {
	limit := min(time.Duration(req.LimitMs)*time.Millisecond, maxRequestTimeout)
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if req.Op == opSigned && !c.banned(from) { // on any member, not only the leader
		return response{Number: req.Number, Blocks: c.forwarding.signed(req.Slot)}
	}
	if req.Op == opMotion && req.Motion != nil && !c.banned(from) && c.checkProposer(from, nil) == nil { // likewise
		return response{Number: req.Number, Stance: new(c.handleMotion(from, *req.Motion))}
	}
	index, err := c.serve(ctx, from, req)
	resp := response{Number: req.Number, Index: index, Lease: c.leaseToAnswer(from, req)}
	if err == nil {
		return resp
	}
	if errors.As(err, &resp.Refusal) {
		return resp
	}
	resp.Code = "failed"
	resp.Text = err.Error()
	if u, ok := errors.AsType[*outcomeError](err); ok {
		resp.Text = u.cause.Error()
	}
	for code, e := range codes {
		if errors.Is(err, e) {
			resp.Code = code
		}
	}
	return resp
}

var errNotLeading = errors.New("not the leader")

func (c *Cluster) serve(ctx context.Context, from string, req request) (uint64, error) {
	switch {
	case c.banned(from): // banned since its stream was opened
		return 0, errBanned
	case !c.IsLeader():
		return 0, notAppended(errNotLeading)
	}
	switch req.Op {
	case opPropose:
		e, err := fsm.Decode(req.Entry)
		if err != nil {
			return 0, err
		}
		if e.By != from {
			return 0, fmt.Errorf("%s forwarded an entry proposed by %q", from, e.By)
		}
		if err := c.checkProposer(from, e.Command); err != nil {
			return 0, err
		}
		c.count.forwardedIn.Add(1)
		return c.appendEntry(ctx, e)
	case opBarrier:
		err := c.barrier(ctx)
		state, _ := c.View()
		return state.Index, err
	case opTransfer:
		if err := c.checkProposer(from, nil); err != nil {
			return 0, err
		}
		return 0, c.transferHere(ctx, req.Member)
	case opHung:
		return c.hungAt(), nil
	case opPing:
		return 0, nil
	case opRemove:
		if err := c.checkProposer(from, nil); err != nil {
			return 0, err
		}
		return c.removeHere(ctx, req.Member, req.Actor, req.Key)
	}
	return 0, fmt.Errorf("unknown request %q", req.Op)
}

// checkProposer refuses changes that a member may not make. cmd is nil for requests other than commands.
func (c *Cluster) checkProposer(from string, cmd fsm.Command) error {
	return c.admissionState().MayPropose(from, cmd)
}

func (c *Cluster) ask(ctx context.Context, req request) (uint64, error) {
	s := c.leadership.now.Load()
	if s.leader == "" || s.leader == c.cfg.ID {
		return 0, &NoLeaderError{}
	}
	return c.askLeader(ctx, s, req)
}

func (c *Cluster) askLeader(ctx context.Context, s leaderState, req request) (uint64, error) {
	if c.rivals.has(s.leader) { // its log indexes do not apply to our history
		return 0, notAppended(errDifferentHistory)
	}
	c.count.forwardedOut.Add(1)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer c.leadership.watch(s, cancel)()
	return c.askMember(ctx, s.leader, s.address, req)
}

// askMember sends a request that only a leader serves. ctx must have a deadline.
func (c *Cluster) askMember(ctx context.Context, id, address string, req request) (uint64, error) {
	deadline, _ := ctx.Deadline()
	req.LimitMs = max(1, time.Until(deadline).Milliseconds())
	p, err := c.forwarding.to(ctx, id, address)
	if err != nil {
		return 0, notAppended(err)
	}
	resp, err := p.do(ctx, req)
	if err != nil {
		return 0, err
	}
	c.recordAnswer(id, resp.Lease)
	switch {
	case resp.Refusal != nil:
		return resp.Index, resp.Refusal
	case resp.Code == "":
		return resp.Index, nil
	}
	if e, ok := codes[resp.Code]; ok {
		return resp.Index, &outcomeError{e, errors.New(strings.TrimPrefix(resp.Text, e.Error()+": "))}
	}
	return resp.Index, errors.New(resp.Text)
}

// Reaches reports whether a member answers on its raft port.
func (c *Cluster) Reaches(ctx context.Context, member string) bool {
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	s, ok := c.server(member)
	return ok && c.isResponsive(ctx, s)
}

// isResponsive reports whether a member answers before ctx ends; even "not the leader" counts. If an existing stream
// breaks, it tries a new one, since the member may have restarted. On error it returns false: a member that cannot be
// reached does not count toward a majority.
func (c *Cluster) isResponsive(ctx context.Context, s raft.Server) bool {
	reused := c.streamTo(string(s.ID)) != nil
	_, err := c.call(ctx, string(s.ID), request{Op: opPing})
	if err != nil && reused && ctx.Err() == nil {
		_, err = c.call(ctx, string(s.ID), request{Op: opPing})
	}
	return err == nil
}

// call sends a request to a member, whether it leads or not. ctx must have a deadline.
func (c *Cluster) call(ctx context.Context, id string, req request) (response, error) {
	address, err := addressProvider{c}.ServerAddr(raft.ServerID(id))
	if err != nil {
		return response{}, err
	}
	p, err := c.forwarding.to(ctx, id, string(address))
	if err != nil {
		return response{}, err
	}
	deadline, _ := ctx.Deadline()
	req.LimitMs = max(1, time.Until(deadline).Milliseconds())
	return p.do(ctx, req)
}

// forwarding keeps one stream per member.
type forwarding struct {
	dial  func(ctx context.Context, addr, id string) (net.Conn, error)
	signs atomic.Pointer[func(chain.Slot) []chain.Block] // nil if Signs was not called

	mu    sync.Mutex
	peers map[string]*forwardPeer // by id@address
}

// open returns the open stream to a member, nil if there is none.
func (f *forwarding) open(id, addr string) *forwardPeer {
	f.mu.Lock()
	defer f.mu.Unlock()
	if p := f.peers[id+"@"+addr]; p != nil && p.usable() {
		return p
	}
	return nil
}

// to returns the open stream to a member, or opens one.
func (f *forwarding) to(ctx context.Context, id, addr string) (*forwardPeer, error) {
	if p := f.open(id, addr); p != nil {
		return p, nil
	}
	conn, err := f.dial(ctx, addr, id)
	if err != nil {
		return nil, err
	}
	key := id + "@" + addr
	p := &forwardPeer{conn: conn, waiting: map[uint64]chan response{}}
	f.mu.Lock()
	if other := f.peers[key]; other != nil && other.usable() {
		f.mu.Unlock()
		_ = conn.Close()
		return other, nil
	}
	f.peers[key] = p
	f.mu.Unlock()
	go func() {
		p.read()
		f.mu.Lock()
		defer f.mu.Unlock()
		if f.peers[key] == p {
			delete(f.peers, key)
		}
	}()
	return p, nil
}

// forwardPeer is a stream to one member. Its read loop notices when an idle stream closes, so requests are rarely
// written to a dead stream.
type forwardPeer struct {
	conn net.Conn

	mu         sync.Mutex
	next       uint64
	waiting    map[uint64]chan response
	dead       error
	framesRead uint64 // frames received
}

func (p *forwardPeer) usable() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.dead == nil
}

func (p *forwardPeer) read() {
	for {
		var resp response
		err := readFrame(p.conn, &resp)
		p.mu.Lock()
		if err != nil {
			p.dead = err
			for _, ch := range p.waiting {
				close(ch)
			}
			p.waiting = nil
			p.mu.Unlock()
			_ = p.conn.Close()
			return
		}
		p.framesRead++
		if ch := p.waiting[resp.Number]; ch != nil {
			delete(p.waiting, resp.Number)
			ch <- resp
		}
		p.mu.Unlock()
	}
}

func (p *forwardPeer) do(ctx context.Context, req request) (response, error) {
	answer := make(chan response, 1)
	p.mu.Lock()
	if err := p.dead; err != nil { // read under the lock: the read loop may still write p.dead
		p.mu.Unlock()
		return response{}, notAppended(err)
	}
	p.next++
	req.Number = p.next
	p.waiting[req.Number] = answer
	heard := p.framesRead
	_ = p.conn.SetWriteDeadline(time.Now().Add(forwardWriteTimeout))
	err := writeFrame(p.conn, req)
	p.mu.Unlock()
	if err != nil {
		p.end(err) // a partial frame may have been sent, so the stream is unusable
		return response{}, unknownOutcome(err)
	}
	select {
	case resp, ok := <-answer:
		if !ok {
			return response{}, unknownOutcome(io.ErrUnexpectedEOF)
		}
		return resp, nil
	case <-ctx.Done():
		p.mu.Lock()
		delete(p.waiting, req.Number)
		silent := p.framesRead == heard
		p.mu.Unlock()
		if silent && !errors.Is(context.Cause(ctx), errNoLongerNeeded) {
			p.end(errSilent) // the stream may be dead, so the next request opens a new one
		}
		return response{}, unknownOutcome(ctx.Err())
	}
}

var (
	errSilent = errors.New("the stream is silent")
	// errNoLongerNeeded cancels a request whose answer is no longer needed. It says nothing about the stream.
	errNoLongerNeeded = errors.New("the answer is no longer needed")
)

// end closes the stream, so that no further requests use it.
func (p *forwardPeer) end(err error) {
	p.mu.Lock()
	if p.dead == nil {
		p.dead = err
	}
	p.mu.Unlock()
	_ = p.conn.Close()
}

func (c *Cluster) dialForward(ctx context.Context, addr, id string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, helloTimeout)
	defer cancel()
	return c.streams.dial(ctx, kindForward, addr, id)
}
