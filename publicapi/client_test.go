package publicapi

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// TestAnswersInOrder: a connection gets the answers in the order of its requests, however they arrive, and whoever answers them.
func TestAnswersInOrder(t *testing.T) {
	w := newWorld(t)
	w.sync()
	w.set(Settings{Origin: "*", Connections: 100, Timeout: 9 * time.Second, Cache: 1 << 20})
	w.node.answers(func(rw http.ResponseWriter, r *http.Request) {
		rw.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(rw, r.URL.Path)
	})
	request := func(path, body string) string {
		return fmt.Sprintf("POST %s HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n%s", path, len(body), body)
	}
	const block, account = "/v1/chain/get_block", "/v1/chain/get_account"
	kept, other := request(block, `{"block_num_or_id":"7"}`), request(account, "{}")
	chunked := "POST /v1/chain/get_account HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nab\r\n0\r\n\r\n"
	type step struct {
		send string
		want []string // read before the next step
	}
	one := step{kept, []string{block}}
	for name, steps := range map[string][]step{
		"one by one":  {one, one, {other, []string{account}}, one, one},
		"two at once": {one, {kept + other, []string{block, account}}, one, {other + kept, []string{account, block}}, one},
		"in pieces":   {one, {kept[:20], nil}, {kept[20:], []string{block}}, one},
		"chunked":     {one, {chunked, []string{account}}, one, {chunked + kept, []string{account, block}}},
	} {
		conn := w.dial()
		in := bufio.NewReader(conn)
		for i, s := range steps {
			if _, err := io.WriteString(conn, s.send); err != nil {
				t.Fatal(name, err)
			}
			for _, want := range s.want {
				resp, err := http.ReadResponse(in, nil)
				if err != nil {
					t.Fatalf("%s, %d: %v", name, i, err)
				}
				body, err := io.ReadAll(resp.Body)
				if err != nil || string(body) != want || resp.Header.Get("Access-Control-Allow-Origin") != "*" || resp.Header.Get("Date") == "" {
					t.Errorf("%s, %d: %q %v %v, want %q", name, i, body, resp.Header, err, want)
				}
			}
		}
	}
}

// TestAnswersUnderneath: net/http does not see a plain read, but it sees the transaction after it.
func TestAnswersUnderneath(t *testing.T) {
	w := newWorld(t)
	w.sync()
	w.set(Settings{Connections: 100, Timeout: 9 * time.Second, Cache: 1 << 20})
	w.expect(http.StatusOK, "get_block", http.MethodPost, "/v1/chain/get_block", `{"block_num_or_id":7}`)
	here, there := net.Pipe()
	defer there.Close()
	c := newClient(here, w.Server)
	c.phase = idle
	passed := make(chan string, 1)
	go func() {
		b := make([]byte, 4096)
		n, _ := c.Read(b)
		passed <- string(b[:n])
	}()
	const head, block = "POST /v1/chain/get_block HTTP/1.1\r\nHost: x\r\nContent-Length: 21\r\n\r\n", `{"block_num_or_id":%d}`
	if _, err := fmt.Fprintf(there, head+block, 7); err != nil {
		t.Fatal(err)
	}
	resp, err := http.ReadResponse(bufio.NewReader(there), nil)
	if err != nil {
		t.Fatal(err)
	}
	if text, err := io.ReadAll(resp.Body); err != nil || resp.StatusCode != http.StatusOK || !strings.Contains(string(text), "get_block") {
		t.Errorf("%s %q %v", resp.Status, text, err)
	}
	next := strings.Replace(getAccount, "get_account", "send_transaction", 1)
	if _, err := io.WriteString(there, next); err != nil {
		t.Fatal(err)
	}
	if got := <-passed; got != next || c.phase != given {
		t.Errorf("net/http got %q", got)
	}
}

const getAccount = "POST /v1/chain/get_account HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\n{}"

// dial opens a connection that lasts until the test ends.
func (w *world) dial() net.Conn {
	w.Helper()
	conn, err := net.Dial("tcp", w.addr)
	if err != nil {
		w.Fatal(err)
	}
	w.Cleanup(func() { conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(30 * time.Second))
	return conn
}

// reply is what a client gets.
type reply struct {
	Status    int
	Header    http.Header
	Body      string
	Truncated bool
}

// exchange sends a request and reads the response.
func (w *world) exchange(conn net.Conn, request string) reply {
	w.Helper()
	if _, err := io.WriteString(conn, request); err != nil {
		w.Fatal(err)
	}
	return w.receive(conn)
}

func (w *world) receive(conn net.Conn) reply {
	w.Helper()
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		w.Fatal(err)
	}
	if _, err := http.ParseTime(resp.Header.Get("Date")); err != nil {
		w.Errorf("Date: %v", err)
	}
	resp.Header.Del("Date")
	body, err := io.ReadAll(resp.Body)
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return reply{resp.StatusCode, resp.Header, "", true}
	}
	if err != nil {
		w.Fatal(err)
	}
	return reply{resp.StatusCode, resp.Header, string(body), false}
}

// TestSameAnswers: a client cannot tell whether net/http or the connection itself answered.
func TestSameAnswers(t *testing.T) {
	large := strings.Repeat("0123456789", smallAnswer/4)
	send := func(status, length int, body string, abort bool) func(*world) {
		return func(w *world) {
			w.node.answers(func(rw http.ResponseWriter, _ *http.Request) {
				rw.Header().Set("Content-Type", jsonType)
				if length >= 0 {
					rw.Header().Set("Content-Length", strconv.Itoa(length))
				}
				rw.WriteHeader(status)
				_, _ = io.WriteString(rw, body)
				if abort {
					_ = http.NewResponseController(rw).Flush()
					panic(http.ErrAbortHandler)
				}
			})
		}
	}
	for name, c := range map[string]struct {
		prepare   func(*world)
		status    int
		part      string
		truncated bool
	}{
		"small":              {send(200, 2, "{}", false), 200, "{}", false},
		"empty":              {send(200, 0, "", false), 200, "", false},
		"error":              {send(500, 7, "no such", false), 500, "no such", false},
		"several reads":      {send(200, smallAnswer, large[:smallAnswer], false), 200, large[:smallAnswer], false},
		"large":              {send(200, len(large), large, false), 200, large, false},
		"chunked":            {send(200, -1, large, false), 200, large, false},
		"small, truncated":   {send(200, 100, "half", true), 502, "did not answer", false},
		"large, truncated":   {send(200, 2*len(large), large, true), 200, "", true},
		"chunked, truncated": {send(200, -1, large, true), 200, "", true},
		"no body":            {send(204, -1, "", false), 502, "did not answer", false},
		"closed":             {func(w *world) { w.stopped.Store(true) }, 503, "no node is synced", false},
		"timeout": {func(w *world) {
			w.set(Settings{Connections: 10, Timeout: 50 * time.Millisecond})
			w.node.answers(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
		}, 504, "in time", false},
		"member": {func(w *world) {
			other := newWorld(w.TB)
			other.sync()
			send(200, len(large), large, false)(other)
			w.members.Store([]string{other.addr})
			w.stopped.Store(true)
		}, 200, large, false},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.sync()
			c.prepare(w)
			want := w.exchange(w.dial(), getAccount) // net/http answers the first request of a connection
			if want.Status != c.status || !strings.Contains(want.Body, c.part) || want.Truncated != c.truncated {
				t.Errorf("net/http: %d %.200s, truncated: %v", want.Status, want.Body, want.Truncated)
			}
			here, there := net.Pipe()
			conn := newClient(here, w.Server)
			conn.phase = idle
			passed := make(chan int)
			go func() {
				n, _ := conn.Read(make([]byte, 4096))
				here.Close()
				passed <- n
			}()
			if diff := cmp.Diff(want, w.exchange(there, getAccount)); diff != "" {
				t.Errorf("%.2000s", diff)
			}
			there.Close()
			if <-passed != 0 {
				t.Error("the request was left to net/http")
			}
			w.until("all places at the node are free", func() bool { return len(w.relay.places) == 0 })
		})
	}
}

// TestStopWithOpenRequests: a request in progress is answered, and a client that does not read cannot block the stop.
func TestStopWithOpenRequests(t *testing.T) {
	w := newWorld(t)
	w.sync()
	waiting, deaf := w.dial(), w.dial()
	w.exchange(waiting, getAccount)
	w.exchange(deaf, getAccount)

	arrived, proceed := make(chan struct{}), make(chan struct{})
	w.node.answers(func(rw http.ResponseWriter, r *http.Request) {
		arrived <- struct{}{}
		if r.URL.Path == "/v1/chain/get_account" {
			<-proceed
			_, _ = io.WriteString(rw, "late")
			return
		}
		for chunk, err := make([]byte, 1<<20), error(nil); err == nil; {
			_, err = rw.Write(chunk)
		}
	})
	for conn, request := range map[net.Conn]string{waiting: getAccount, deaf: strings.Replace(getAccount, "get_account", "get_code", 1)} {
		if _, err := io.WriteString(conn, request); err != nil {
			t.Fatal(err)
		}
		<-arrived
	}
	go w.end()
	w.until("the stop begins", func() bool { return w.Closed() != "" })
	close(proceed)
	if got := w.receive(waiting); got.Body != "late" {
		t.Errorf("the request in progress got %+v", got)
	}
	w.until("all connections are closed", func() bool { return w.Metrics().Connections == 0 })
}

// TestGoneWhileWaiting: the node never gets a read whose client left while it waited for a place.
func TestGoneWhileWaiting(t *testing.T) {
	w := newWorld(t)
	w.sync()
	w.set(Settings{Connections: 10, Timeout: time.Minute})
	conn := w.dial()
	w.exchange(conn, getAccount)
	w.node.taken()
	for !w.relay.full() {
		w.relay.places <- struct{}{}
	}
	if _, err := io.WriteString(conn, getAccount); err != nil {
		t.Fatal(err)
	}
	conn.Close()
	w.until("the request is dropped", func() bool { return w.Metrics().Requests[gone.outcome] == 1 })
	if asked := w.node.taken(); len(asked) != 0 {
		t.Errorf("the node was asked %q", asked)
	}
}

// TestNodeClosesIdleConnection: a read is repeated on a new connection, without waiting for the timeout.
func TestNodeClosesIdleConnection(t *testing.T) {
	w := newWorld(t)
	w.sync()
	conn := w.dial()
	for range 3 {
		if got := w.exchange(conn, getAccount); got.Status != http.StatusOK {
			t.Fatalf("%+v", got)
		}
		w.node.CloseClientConnections()
	}
}
