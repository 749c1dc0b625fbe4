package public

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// echoNode answers each request with its body.
type echoNode struct {
	*httptest.Server
	pool                  upstreams
	connections, requests atomic.Int32
	breaksOff             atomic.Bool
}

func newEchoNode(t *testing.T) *echoNode {
	t.Helper()
	n := &echoNode{pool: upstreams{maxIdle: 8, idle: map[string][]*upstreamConn{}}}
	n.Server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		n.requests.Add(1)
		if n.breaksOff.Load() {
			panic(http.ErrAbortHandler)
		}
		_, _ = w.Write(body) // a long one is chunked
	}))
	n.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			n.connections.Add(1)
		}
	}
	n.Start()
	t.Cleanup(n.Close)
	t.Cleanup(func() { n.pool.closeIdle(0) })
	return n
}

// send returns what a client would get for a transaction.
func (n *echoNode) send(t *testing.T, body []byte) ([]byte, error) {
	t.Helper()
	q := query{path: retryPath, body: body, deadline: time.Now().Add(time.Minute)}
	resp, err := n.pool.post(t.Context(), q, n.Listener.Addr().String(), "")
	if err != nil {
		return nil, err
	}
	client := httptest.NewRecorder()
	resp.write(client, q.deadline)
	return client.Body.Bytes(), nil
}

func TestClientsThatShareConnectionsAndBuffersGetTheirOwnAnswers(t *testing.T) {
	n := newEchoNode(t)
	const clients = 8
	var asking sync.WaitGroup
	for client := range clients {
		asking.Go(func() {
			for request := range 100 {
				body := bytes.Repeat(fmt.Appendf(nil, "%d-%d,", client, request), request*request%1000)
				if got, err := n.send(t, body); err != nil || !bytes.Equal(got, body) {
					t.Errorf("got %.40q, %v, want %.40q", got, err, body)
					return
				}
			}
		})
	}
	asking.Wait()
	if got := n.connections.Load(); got > clients {
		t.Errorf("got %d connections, want at most one for each of %d clients", got, clients)
	}
}

func TestATransactionAvoidsAConnectionThatTheNodeHasClosed(t *testing.T) {
	n := newEchoNode(t)
	for range 2 {
		if _, err := n.send(t, []byte("{}")); err != nil {
			t.Fatal(err)
		}
		n.CloseClientConnections()
	}
}

func TestATransactionThatBreaksOffIsNotSentAgain(t *testing.T) {
	n := newEchoNode(t)
	if _, err := n.send(t, []byte("{}")); err != nil {
		t.Fatal(err)
	}
	n.breaksOff.Store(true)
	if _, err := n.send(t, []byte("{}")); err == nil || n.requests.Load() != 2 {
		t.Errorf("got %v after %d requests, want an error after 2", err, n.requests.Load())
	}
}

func TestWhichTransactionsWaitForFinality(t *testing.T) {
	for body, want := range map[string]bool{
		`{"retry_trx":true}`:                            true,
		`{"transaction": {}, "retry_trx" : true}`:       true,
		`{"retry_trx":false}`:                           false,
		`{"transaction":{"memo":"\"retry_trx\":true"}}`: false,
	} {
		if got := (query{path: retryPath, body: []byte(body)}).waitsForFinality(); got != want {
			t.Errorf("%s: got %v, want %v", body, got, want)
		}
	}
}
