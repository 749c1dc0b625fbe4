package public

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"roundtable/internal/notify"
	"roundtable/test/kit"
)

// standIn answers like nodeos and remembers what it was asked.
type standIn struct {
	*httptest.Server
	mu     sync.Mutex
	asked  []string
	answer http.HandlerFunc // nil: the path
}

func newStandIn(t testing.TB) *standIn {
	t.Helper()
	n := &standIn{}
	n.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		n.mu.Lock()
		n.asked = append(n.asked, r.Method+" "+r.RequestURI+" "+string(body))
		answer := n.answer
		n.mu.Unlock()
		if r.Host != n.addr() {
			http.Error(w, "Disallowed HTTP HOST header in the request", http.StatusBadRequest)
			return
		}
		if answer != nil {
			answer(w, r)
			return
		}
		fmt.Fprintf(w, "%s of %s", r.URL.Path, n.addr())
	}))
	t.Cleanup(n.Close)
	return n
}

func (n *standIn) addr() string { return n.Listener.Addr().String() }

func (n *standIn) answers(f http.HandlerFunc) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.answer = f
}

// taken returns what it was asked since the last call.
func (n *standIn) taken() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	defer func() { n.asked = nil }()
	return n.asked
}

// world is a server with its node and members.
type world struct {
	*Server
	testing.TB
	node      *standIn
	addr      string
	condition notify.Value[Condition]
	stopped   atomic.Bool
	producing atomic.Bool
	members   notify.Value[[]string]
	settings  notify.Value[Settings]
	end       func()
}

func newWorld(t testing.TB, changes ...func(*Config)) *world {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	w := &world{TB: t, node: newStandIn(t), addr: l.Addr().String()}
	w.serve(l, w.node.addr(), changes...)
	return w
}

// serve runs the server until the test ends.
func (w *world) serve(l net.Listener, node string, changes ...func(*Config)) {
	w.settings.Store(Settings{Origin: "*", Headers: "Content-Type", Connections: 100, Timeout: 10 * time.Second})
	w.condition.Store(Condition{Down: "the node is starting"})
	conf := Config{
		Self: "m1", Node: node, Requests: 8, Running: func() bool { return !w.stopped.Load() }, Watch: w.condition.Watch,
		Members: w.members.Load, Settings: w.settings.Load, Log: slog.New(slog.DiscardHandler),
		Producing: w.producing.Load, Fallback: func() bool { return false },
	}
	for _, change := range changes {
		change(&conf)
	}
	w.Server = New(conf)
	ctx, cancel := context.WithCancel(w.Context())
	served := make(chan error, 1)
	go func() { served <- w.Serve(ctx, l) }()
	w.end = sync.OnceFunc(func() {
		cancel()
		if err := <-served; err != nil {
			w.Error(err)
		}
	})
	w.Cleanup(w.end)
}

// sync opens the gate. Block 103 is the last irreversible one.
func (w *world) sync() {
	w.Helper()
	w.condition.Store(Condition{Final: 103})
	w.until("the gate opens", func() bool { return w.Closed() == "" })
}

// closeNode makes the node refuse connections, and empties the server's pool. The pool notices a closed connection only
// a moment later, and a transaction that is written to one rightly counts as possibly accepted.
func (w *world) closeNode() {
	w.node.Close()
	w.relay.upstreams.closeIdle(0)
}

// beginStop returns when the server has begun to stop, which it shows by closing idle connections.
func (w *world) beginStop() {
	w.Helper()
	idle := w.dial(post(HealthPath))
	w.receive(idle)
	go w.end()
	_, _ = idle.Read(make([]byte, 1))
}

// set changes the settings and waits until they apply.
func (w *world) set(s Settings) {
	w.Helper()
	w.settings.Store(s)
	w.until("the settings apply", func() bool { return w.rules.Load().Timeout == s.Timeout })
}

func (w *world) until(what string, is func() bool) {
	w.Helper()
	kit.AwaitTrue(w, 10*time.Second, what, is)
}

// ask sends a request and returns status and body.
func (w *world) ask(method, path, body string, header ...string) (int, string, http.Header) {
	w.Helper()
	req, err := http.NewRequestWithContext(w.Context(), method, "http://"+w.addr+path, strings.NewReader(body))
	if err != nil {
		w.Fatal(err)
	}
	for i := 0; i < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		w.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		w.Fatal(err)
	}
	return resp.StatusCode, string(text), resp.Header
}

// expect asks and compares.
func (w *world) expect(status int, part, method, path, body string, header ...string) {
	w.Helper()
	if code, text, _ := w.ask(method, path, body, header...); code != status || !strings.Contains(text, part) {
		w.Errorf("%s %s: %d %.200s, want %d %s", method, path, code, text, status, part)
	}
}

// dial opens a connection that lasts until the test ends, and sends text on it.
func (w *world) dial(text string) net.Conn {
	w.Helper()
	conn, err := net.Dial("tcp", w.addr)
	if err != nil {
		w.Fatal(err)
	}
	w.Cleanup(func() { conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(30 * time.Second))
	if _, err := io.WriteString(conn, text); err != nil {
		w.Fatal(err)
	}
	return conn
}

// reply is what a client receives.
type reply struct {
	status    int
	body      string
	truncated bool
}

func (w *world) receive(conn net.Conn) reply {
	w.Helper()
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		w.Fatal(err)
	}
	body, err := io.ReadAll(resp.Body)
	if err != nil && !errors.Is(err, io.ErrUnexpectedEOF) {
		w.Fatal(err)
	}
	return reply{resp.StatusCode, string(body), err != nil}
}

// raw sends text on a new connection and returns the status.
func (w *world) raw(text string) int {
	w.Helper()
	return w.receive(w.dial(text)).status
}

// post returns the text of a request.
func post(path string) string {
	return "POST " + path + " HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\n{}"
}

// TestSpellings sends request lines as they are: the node sees a path of the list as the list has it, or nothing.
func TestSpellings(t *testing.T) {
	w := newWorld(t)
	w.sync()
	const info = "POST /v1/chain/get_info "
	for line, want := range map[string]string{
		"GET /v1/chain/get_info HTTP/1.1":                             info,
		"GET /v1/chain/get_info HTTP/1.0":                             info,
		"GET http://other/v1/chain/get_info HTTP/1.1":                 info,
		"GET /v1/chain/get_info?/v1/producer/pause HTTP/1.1":          info,
		"GET /V1/chain/get_info HTTP/1.1":                             "",
		"GET /v1//chain/get_info HTTP/1.1":                            "",
		"GET //v1/chain/get_info HTTP/1.1":                            "",
		"GET /v1/chain%2fget_info HTTP/1.1":                           "",
		"GET /v1/chain/get%5finfo HTTP/1.1":                           "",
		"GET /v1/chain/get_info/ HTTP/1.1":                            "",
		"GET /v1/chain/get_info. HTTP/1.1":                            "",
		"GET /v1/chain/push_block HTTP/1.1":                           "",
		"GET /v1/producer/pause HTTP/1.1":                             "",
		"GET /v1/producer/pause HTTP/1.0":                             "",
		"DELETE /v1/producer/pause HTTP/1.1":                          "",
		"GET /v1/Producer/pause HTTP/1.1":                             "",
		"GET /v1/producer//pause HTTP/1.1":                            "",
		"GET //v1/producer/pause HTTP/1.1":                            "",
		"GET /v1%2fproducer%2fpause HTTP/1.1":                         "",
		"GET /v1/%70roducer/pause HTTP/1.1":                           "",
		"GET /v1/chain/../producer/pause HTTP/1.1":                    "",
		"GET /v1/chain/get_info/../../producer/pause HTTP/1.1":        "",
		"GET /v1/chain/%2e%2e/producer/pause HTTP/1.1":                "",
		"GET /v1/chain/..%2fproducer/pause HTTP/1.1":                  "",
		"GET http://" + w.node.addr() + "/v1/producer/pause HTTP/1.1": "",
		"GET /v1/producer/pause. HTTP/1.1":                            "",
		"GET /v1/producer/pause%00 HTTP/1.1":                          "",
		"GET /v1/net/connections HTTP/1.1":                            "",
		"GET /v1/db_size/get HTTP/1.1":                                "",
		"GET /v1/test_control/kill_node_on_producer HTTP/1.1":         "",
		"GET /v1/prometheus/metrics HTTP/1.1":                         "",
		"CONNECT " + w.node.addr() + " HTTP/1.1":                      "",
		"OPTIONS * HTTP/1.1":                                          "",
		"PUT /v1/chain/get_info HTTP/1.1":                             "",
	} {
		status := w.raw(line + "\r\nHost: other\r\nConnection: close\r\n\r\n")
		if got := strings.Join(w.node.taken(), "; "); got != want || (status == http.StatusOK) != (want != "" || strings.HasPrefix(line, "OPTIONS *")) {
			t.Errorf("%s: %d, and the node was asked %q, want %q", line, status, got, want)
		}
	}
}

// TestAnswers: nodeos' answers and errors pass as they are, and nothing of the client but the body gets to it.
func TestAnswers(t *testing.T) {
	w := newWorld(t)
	w.sync()
	w.expect(http.StatusOK, "/v1/chain/get_block of "+w.node.addr(), http.MethodPost, "/v1/chain/get_block", `{"block_num_or_id":1}`)
	if got := w.node.taken(); !slices.Equal(got, []string{`POST /v1/chain/get_block {"block_num_or_id":1}`}) {
		t.Errorf("the node was asked %q", got)
	}
	const failure = `{"code":500,"message":"Internal Service Error","error":{"code":3040005,"name":"expired_tx_exception"}}`
	w.node.answers(func(rw http.ResponseWriter, r *http.Request) {
		for _, name := range []string{"Cookie", "Upgrade", "X-Forwarded-For", "Authorization"} {
			if r.Header.Get(name) != "" {
				t.Errorf("the node got %s", name)
			}
		}
		rw.Header().Set("Access-Control-Allow-Origin", "https://other")
		rw.WriteHeader(http.StatusInternalServerError)
		_, _ = io.WriteString(rw, failure)
	})
	code, text, header := w.ask(http.MethodPost, "/v1/chain/send_transaction", "{}",
		"Cookie", "a=b", "Connection", "Upgrade", "Upgrade", "websocket", "Authorization", "x")
	if code != http.StatusInternalServerError || text != failure {
		t.Errorf("%d %s", code, text)
	}
	if got := header.Values("Access-Control-Allow-Origin"); !slices.Equal(got, []string{"*"}) {
		t.Errorf("allowed origins: %q", got)
	}
	if got := w.Metrics().Requests; got[outcomeNode] != 2 || got[outcomeMember] != 0 {
		t.Errorf("counted: %v", got)
	}
	large := strings.Repeat("x", 3*maxBufferedResponse)
	w.node.answers(func(rw http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(rw, large) })
	if _, text, _ := w.ask(http.MethodGet, "/v1/chain/get_block", ""); text != large {
		t.Errorf("%d bytes of %d arrived", len(text), len(large))
	}
	if code, text, header := w.ask(http.MethodHead, "/v1/chain/get_info", ""); code != http.StatusOK || text != "" || header.Get("Content-Length") == "0" {
		t.Errorf("HEAD: %d %q %v", code, text, header)
	}
}

func TestWebPages(t *testing.T) {
	w := newWorld(t)
	w.sync()
	code, text, header := w.ask(http.MethodOptions, "/v1/chain/send_transaction", "")
	if code != http.StatusOK || text != "{}" || header.Get("Access-Control-Allow-Origin") != "*" ||
		header.Get("Access-Control-Allow-Headers") != "Content-Type" {
		t.Errorf("a preflight: %d %s %v", code, text, header)
	}
	if _, _, header := w.ask(http.MethodGet, "/v1/producer/pause", ""); header.Get("Access-Control-Allow-Origin") != "*" {
		t.Error("a page cannot read why it was refused")
	}
	w.set(Settings{Connections: 100, Timeout: time.Second, Paths: []string{"/v1/trace_api/get_block", "/v1/producer/pause"}})
	_, _, header = w.ask(http.MethodOptions, "/v1/chain/get_info", "")
	if header.Get("Access-Control-Allow-Origin")+header.Get("Access-Control-Allow-Headers") != "" {
		t.Errorf("without an origin: %v", header)
	}
	w.expect(http.StatusOK, "trace_api", http.MethodPost, "/v1/trace_api/get_block", "{}")
	w.expect(http.StatusNotFound, "Unknown Endpoint", http.MethodPost, "/v1/producer/pause", "")
	if asked := w.node.taken(); len(asked) != 1 {
		t.Errorf("the node was asked %q", asked)
	}
}

func TestLimits(t *testing.T) {
	w := newWorld(t)
	w.sync()
	w.expect(http.StatusOK, "", http.MethodPost, "/v1/chain/send_transaction", strings.Repeat("x", defaultMaxBody))
	if got := w.node.taken(); len(got) != 1 || !strings.HasSuffix(got[0], " "+strings.Repeat("x", defaultMaxBody)) {
		t.Error("the largest request did not arrive as it was")
	}
	w.expect(http.StatusRequestEntityTooLarge, "max_body, which is 2097152 bytes: it has 2097153",
		http.MethodPost, "/v1/chain/send_transaction", strings.Repeat("x", defaultMaxBody+1))
	code := w.raw("GET /v1/chain/get_info HTTP/1.1\r\nHost: x\r\nX: " + strings.Repeat("x", 2*maxHeader) + "\r\n\r\n")
	if code != http.StatusRequestHeaderFieldsTooLarge {
		t.Errorf("a large header: %d", code)
	}
	for range maxLargeBodies {
		w.largeBodies <- struct{}{}
	}
	w.expect(http.StatusServiceUnavailable, "the limit is 32 bodies of 64 KiB", http.MethodPost, "/v1/chain/send_transaction", strings.Repeat("x", smallBody))
	w.expect(http.StatusOK, "", http.MethodPost, "/v1/chain/send_transaction", strings.Repeat("x", smallBody-1))
	if got := w.node.taken(); len(got) != 1 {
		t.Errorf("the node was asked %d times", len(got))
	}
}

// TestMembers: a closed node's requests go to members that are open, once, and never in circles.
func TestMembers(t *testing.T) {
	w, other := newWorld(t), newWorld(t)
	w.expect(http.StatusServiceUnavailable, "no node is synced", http.MethodGet, "/v1/chain/get_info", "")
	gone := newStandIn(t)
	gone.Close()
	w.members.Store([]string{gone.addr(), other.addr})
	other.members.Store([]string{w.addr})
	w.expect(http.StatusServiceUnavailable, "no node is synced", http.MethodGet, "/v1/chain/get_info", "")
	if got := w.Metrics().Requests[closed.outcome] + other.Metrics().Requests[closed.outcome]; got != 3 {
		t.Errorf("%d requests were refused, want two of a client and one of the member", got)
	}
	other.sync()
	w.expect(http.StatusOK, "of "+other.node.addr(), http.MethodGet, "/v1/chain/get_info", "")
	w.expect(http.StatusOK, "of "+other.node.addr(), http.MethodPost, "/v1/chain/send_transaction", "{}")
	if got, _ := w.relay.splitByFailure(w.cfg.Substitutes("", false)); got[0].Address != other.addr {
		t.Error("the silent member is asked first again")
	}
	w.sync()
	w.expect(http.StatusOK, "of "+w.node.addr(), http.MethodGet, "/v1/chain/get_info", "")
	w.stopped.Store(true) // the order to stop the node counts at once
	w.expect(http.StatusOK, "of "+other.node.addr(), http.MethodGet, "/v1/chain/get_info", "")
	if asked := w.node.taken(); len(asked) != 1 {
		t.Errorf("the stopped node was asked: %q", asked)
	}
}

// TestANodeThatBreaksOff: a read is repeated on a member, a transaction only if the node cannot have it.
func TestANodeThatBreaksOff(t *testing.T) {
	w, other := newWorld(t), newWorld(t)
	w.sync()
	other.sync()
	w.members.Store([]string{other.addr})
	w.node.answers(func(rw http.ResponseWriter, _ *http.Request) {
		rw.Header().Set("Content-Length", "100")
		_, _ = io.WriteString(rw, "half")
		_ = http.NewResponseController(rw).Flush()
		panic(http.ErrAbortHandler)
	})
	w.expect(http.StatusOK, "of "+other.node.addr(), http.MethodGet, "/v1/chain/get_info", "")
	w.expect(http.StatusBadGateway, "may have been accepted", http.MethodPost, "/v1/chain/send_transaction", "{}")
	if asked := other.node.taken(); len(asked) != 1 {
		t.Errorf("the member's node was asked %q", asked)
	}
	w.closeNode()
	w.expect(http.StatusOK, "of "+other.node.addr(), http.MethodPost, "/v1/chain/send_transaction", "{}")
}

func TestTimeout(t *testing.T) {
	w := newWorld(t)
	w.sync()
	w.set(Settings{Connections: 10, Timeout: 50 * time.Millisecond})
	leave := make(chan struct{})
	defer close(leave)
	w.node.answers(func(http.ResponseWriter, *http.Request) { <-leave })
	w.expect(http.StatusGatewayTimeout, "in time", http.MethodGet, "/v1/chain/get_info", "")
}

// TestOpens follows the gate from the start to the end of a manager.
func TestOpens(t *testing.T) {
	w := newWorld(t)
	w.expect(http.StatusServiceUnavailable, "the node is", http.MethodGet, HealthPath, "")
	w.sync()
	w.expect(http.StatusOK, "ok", http.MethodGet, HealthPath, "")
	w.condition.Store(Condition{Down: "the main thread does not answer"})
	w.until("the gate closes", func() bool { return w.Closed() != "" })
	w.expect(http.StatusServiceUnavailable, "main thread", http.MethodGet, HealthPath, "")
	w.sync()
	w.end()
	if w.Closed() == "" {
		t.Error("still open after the end")
	}
}
