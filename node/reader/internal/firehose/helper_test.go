package firehose

import (
	"bytes"
	"context"
	"fmt"
	"iter"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"connectrpc.com/connect"
	"go.uber.org/goleak"

	"roundtable/node/reader/internal/block"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// reader is a running server with a client.
type reader struct {
	*Server
	*Client
	dial ClientConfig
}

// serve starts a server on loopback until the test ends.
func serve(t testing.TB, cfg Config) reader {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return serveOn(t, cfg, l, ClientConfig{Address: l.Addr().String()})
}

// serveInBubble starts a server on pipes, for testing/synctest.
func serveInBubble(t testing.TB, cfg Config) reader {
	l := &pipeListener{conns: make(chan net.Conn), closed: make(chan struct{})}
	return serveOn(t, cfg, l, ClientConfig{Address: "reader:1", Dial: l.dial})
}

func serveOn(t testing.TB, cfg Config, l net.Listener, dial ClientConfig) reader {
	r := reader{Server: NewServer(cfg), dial: dial}
	r.Client = r.client(t, func(*ClientConfig) {})
	served := make(chan error, 1)
	go func() { served <- r.Serve(l) }()
	t.Cleanup(func() {
		r.Server.Close()
		if err := <-served; err != nil {
			t.Errorf("Serve: %v", err)
		}
	})
	return r
}

// client returns a client with its own connection.
func (r reader) client(t testing.TB, change func(*ClientConfig)) *Client {
	change(&r.dial)
	c := NewClient(r.dial)
	t.Cleanup(c.Close)
	return c
}

type pipeListener struct {
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func (l *pipeListener) dial(context.Context, string, string) (net.Conn, error) {
	ours, theirs := net.Pipe()
	select {
	case l.conns <- theirs:
		return ours, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

func (l *pipeListener) Addr() net.Addr { return &net.UnixAddr{Name: "pipe"} }

// unary makes a unary call of any method.
func unary[Res, Req any](
	ctx context.Context, c *Client, path string, req *Req, o ...connect.ClientOption,
) (*Res, error) {
	res, err := connect.NewClient[Req, Res](authClient{c}, c.url+path, append(o, connect.WithGRPC())...).
		CallUnary(ctx, connect.NewRequest(req))
	if err != nil {
		return nil, err
	}
	return res.Msg, nil
}

// pull opens a stream that the test reads one event at a time. The request is sent by the first call of next.
func pull(t testing.TB, c *Client, req Request) (next func() Event) {
	pulled, stop := iter.Pull2(c.Stream(t.Context(), req))
	t.Cleanup(stop)
	return func() Event {
		t.Helper()
		e, err, ok := pulled()
		if err != nil || !ok {
			t.Fatalf("the stream ended: %v", err)
		}
		return e
	}
}

// collect reads a stream to its end.
func collect(ctx context.Context, c *Client, req Request) (events []Event, err error) {
	for e, err := range c.Stream(ctx, req) {
		if err != nil {
			return events, err
		}
		events = append(events, e)
	}
	return events, nil
}

// cursorAt returns the cursor of a block in a stream from the first one.
func cursorAt(t testing.TB, c *Client, number uint64) string {
	t.Helper()
	events, err := collect(t.Context(), c, Request{Stop: number})
	if err != nil {
		t.Fatal(err)
	}
	return events[len(events)-1].Cursor
}

// watcher reads a stream in the background, inside a bubble.
type watcher struct {
	t      *testing.T
	mu     sync.Mutex
	events []Event
	seen   int
	ended  bool
	err    error
}

func watch(t *testing.T, c *Client, req Request) *watcher {
	w := &watcher{t: t}
	go func() {
		for e, err := range c.Stream(t.Context(), req) {
			w.mu.Lock()
			if w.err = err; err == nil {
				w.events = append(w.events, e)
			}
			w.mu.Unlock()
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		w.ended = true
	}()
	synctest.Wait()
	return w
}

// expect checks what has happened since the last call: events as in describe, then "end" or an error's code.
func (w *watcher) expect(want string) {
	w.t.Helper()
	synctest.Wait()
	w.mu.Lock()
	defer w.mu.Unlock()
	got := describe(w.events[w.seen:])
	w.seen = len(w.events)
	switch {
	case w.err != nil:
		got += " " + connect.CodeOf(w.err).String()
	case w.ended:
		got += " end"
	}
	if got = strings.TrimSpace(got); got != want {
		w.t.Fatalf("got %q, want %q (error: %v)", got, want, w.err)
	}
}

func (w *watcher) cursor() string { return w.events[w.seen-1].Cursor }

// describe writes NEW as +5, UNDO as -5 and FINAL as =5, and a run of more than three as +5..9.
func describe(events []Event) string {
	var words []string
	for len(events) > 0 {
		first, run := events[0], 1
		for run < len(events) && events[run].Step == first.Step && events[run].Number() == first.Number()+uint32(run) {
			run++
		}
		word := fmt.Sprintf("%c%d", "?+-="[first.Step], first.Number())
		if run > 3 {
			word += fmt.Sprintf("..%d", events[run-1].Number())
		} else {
			run = 1
		}
		words, events = append(words, word), events[run:]
	}
	return strings.Join(words, " ")
}

func wantError(t testing.TB, err error, code connect.Code, text string) {
	t.Helper()
	if err == nil || connect.CodeOf(err) != code || !strings.Contains(err.Error(), text) {
		t.Errorf("got error %v, want %v with %q", err, code, text)
	}
}

// failer is what testing.T and rapid.T have in common.
type failer interface {
	Helper()
	Fatalf(format string, args ...any)
}

// held is the chain of a client that obeys its stream.
type held []*block.Block

func (h *held) apply(t failer, e Event) {
	t.Helper()
	if e.Step == Undo {
		if e.ID != h.tip() {
			t.Fatalf("UNDO of %s, but the tip is %s", e.ID, h.tip())
		}
		*h = (*h)[:len(*h)-1]
		return
	}
	if len(*h) > 0 && e.Parent != h.tip() {
		t.Fatalf("block %s does not follow the tip %s", e.ID, h.tip())
	}
	*h = append(*h, e.Block)
}

func (h held) tip() block.ID {
	if len(h) == 0 {
		return block.ID{}
	}
	return h[len(h)-1].ID
}

func (h held) mustEqual(t failer, want []*block.Block) {
	t.Helper()
	if len(h) != len(want) {
		t.Fatalf("the client has %d blocks, want %d", len(h), len(want))
	}
	for i, b := range h {
		w := want[i]
		if b.ID != w.ID || b.Parent != w.Parent || b.LIB != w.LIB || !b.Time.Equal(w.Time) ||
			!bytes.Equal(b.Payload, w.Payload) {
			t.Fatalf("the client has %+v, want %+v, with the same payload", b.Header, w.Header)
		}
	}
}
