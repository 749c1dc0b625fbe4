package public

import (
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/test/kit"
)

// expectHealth checks the health on a new connection, as a balancer does.
func (w *world) expectHealth(status int, part string) {
	w.Helper()
	if got := w.receive(w.dial(post(HealthPath))); got.status != status || !strings.Contains(got.body, part) {
		w.Errorf("health: %+v, want %d %s", got, status, part)
	}
}

func (w *world) awaitBusy(want int) {
	w.Helper()
	kit.AwaitEqual(w, 10*time.Second, "the number of busy connections", func() int {
		_, busy := w.connections.count()
		return busy
	}, want)
}

func TestClientsThatStopReadingReleaseTheNode(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for timeouts")
	}
	w := newWorld(t)
	w.set(Settings{Connections: 100, Timeout: 5 * time.Second})
	w.sync()
	w.node.answers(respondEndlessly)
	for range cap(w.relay.permits) {
		w.dial(post(getRows))
	}
	w.until("the node is congested", w.relay.congested)
	w.expectHealth(http.StatusServiceUnavailable, "requests wait")
	w.awaitBusy(0)
	w.node.answers(nil)
	w.expectHealth(http.StatusOK, "ok")
	w.expect(http.StatusOK, getRows, http.MethodGet, getRows, "")
}

// pipeListener accepts connections without buffers, which work in virtual time.
type pipeListener chan net.Conn

func (l pipeListener) Accept() (net.Conn, error) {
	if conn, ok := <-l; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (l pipeListener) Close() error { close(l); return nil }
func (pipeListener) Addr() net.Addr { return &net.TCPAddr{} }

func TestSlowClientsHoldNothingBeyondTheDeadline(t *testing.T) {
	const header = "POST " + getAccount + " HTTP/1.1\r\nHost: x\r\n"
	const unread = 10*time.Second + writeGrace
	const linger = 500 * time.Millisecond // net/http waits this long after its FIN if a body was not read to its end
	largeBody := header + "Content-Length: 99999\r\n\r\n" + strings.Repeat("x", smallBody)
	for name, c := range map[string]struct {
		text     string
		trickle  bool // the client then sends a byte every second and reads; otherwise it does neither
		deadline time.Duration
		linger   time.Duration
	}{
		"no request":          {"", false, headerTimeout, 0},
		"slow header":         {header + "X: ", true, headerTimeout, 0},
		"slow body":           {header + "Content-Length: 999\r\n\r\n", true, readTimeout, linger},
		"slow large body":     {largeBody, true, readTimeout, linger},
		"unread response":     {post(getAccount), false, unread, 0},
		"unread refusal":      {post("/v1/producer/pause"), false, unread, 0},
		"unread health check": {post(HealthPath), false, unread, 0},
		"unread syntax error": {"?\r\n\r\n", false, readTimeout + writeGrace, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w, l := &world{TB: t}, make(pipeListener)
				w.serve(l, "") // the gate stays closed, so no node is needed
				client, server := net.Pipe()
				defer client.Close()
				l <- server
				go func() {
					for _, err := io.WriteString(client, c.text); c.trickle && err == nil; _, err = client.Write([]byte("x")) {
						time.Sleep(time.Second)
					}
				}()
				if c.trickle {
					go func() { _, _ = io.Copy(io.Discard, client) }()
				}
				time.Sleep(c.deadline - time.Millisecond)
				if open, _ := w.connections.count(); open != 1 {
					t.Error("disconnected before the deadline")
				}
				time.Sleep(2 * time.Millisecond)
				if _, busy := w.connections.count(); busy+len(w.largeBodies) != 0 {
					t.Errorf("got %d busy connections and %d large bodies, want none", busy, len(w.largeBodies))
				}
				time.Sleep(c.linger)
				if open, _ := w.connections.count(); open != 0 {
					t.Errorf("got %d open connections, want none", open)
				}
				time.Sleep(time.Second) // lets the client's goroutine end
			})
		})
	}
}

func TestIdleConnectionsDoNotLockOutOthers(t *testing.T) {
	for name, open := range map[string]func(*world) net.Conn{
		"no request":    func(w *world) net.Conn { return w.dial("") },
		"half a header": func(w *world) net.Conn { return w.dial("GET / HTTP/1.1\r\n") },
		"after a request": func(w *world) net.Conn {
			conn := w.dial(post(getAccount))
			w.receive(conn)
			w.awaitBusy(1)
			return conn
		},
	} {
		t.Run(name, func(t *testing.T) {
			const limit = 3
			w := newWorld(t)
			w.sync()
			w.set(Settings{Connections: limit, Timeout: time.Minute})
			active := w.dial(strings.TrimSuffix(post(getAccount), "}"))
			w.awaitBusy(1)
			oldest := open(w)
			for range 2 * extraConnections {
				open(w)
			}
			w.expectHealth(http.StatusOK, "ok")
			if got := w.raw(post(getAccount)); got != http.StatusOK {
				t.Errorf("a new client: %d", got)
			}
			if m := w.Metrics(); m.Connections > limit+extraConnections || m.Requests[tooManyConnections.outcome] == 0 {
				t.Errorf("%d connections, outcomes %v", m.Connections, m.Requests)
			}
			if _, err := oldest.Read(make([]byte, 1)); err == nil || os.IsTimeout(err) {
				t.Errorf("the oldest connection is still open: %v", err)
			}
			_, _ = io.WriteString(active, "}")
			if got := w.receive(active); got.status != http.StatusOK {
				t.Errorf("the request in progress got %+v", got)
			}
		})
	}
}

func TestHealthFailsWhileAllConnectionsAreBusy(t *testing.T) {
	w, holder := newWorld(t), newWorld(t)
	w.sync()
	w.set(Settings{Connections: 1, Timeout: time.Minute})
	slow := w.dial(strings.TrimSuffix(post(getAccount), "}"))
	w.awaitBusy(1)
	for range 2 * extraConnections {
		w.dial("")
	}
	w.expectHealth(http.StatusServiceUnavailable, "all connections are busy")
	w.expect(http.StatusServiceUnavailable, "too many connections", http.MethodPost, getAccount, "{}")

	holder.sync()
	holder.members.Store([]string{w.addr})
	holder.producing.Store(true)
	holder.expect(http.StatusOK, holder.node.addr(), http.MethodPost, "/v1/chain/send_transaction", "{}")

	slow.Close()
	w.awaitBusy(0)
	w.expectHealth(http.StatusOK, "ok")
}

func TestHealthFailsWhileTheQueueMovesSlowly(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for the queue")
	}
	w := newWorld(t)
	w.sync()
	w.set(Settings{Connections: 100, Timeout: time.Minute})
	w.node.answers(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	first := w.dial(post(getAccount))
	w.until("the node has the first request", func() bool { return len(w.node.taken()) == 1 })
	for len(w.relay.permits) < cap(w.relay.permits) {
		w.relay.permits <- struct{}{}
	}
	w.dial(post(getAccount))
	w.awaitBusy(2)
	time.Sleep(maxQueueTime + time.Second)
	first.Close()
	w.until("the node has the second request", func() bool { return len(w.node.taken()) == 1 })
	w.expectHealth(http.StatusServiceUnavailable, "requests wait")
}

func TestClientThatLeavesDoesNotEndForwarding(t *testing.T) {
	w, standby := newWorld(t), newStandIn(t)
	w.sync()
	w.members.Store([]string{standby.addr()})
	w.producing.Store(true)
	standby.answers(func(rw http.ResponseWriter, r *http.Request) {
		if r.URL.Path == getRows {
			<-r.Context().Done()
		}
		_, _ = io.WriteString(rw, "standby")
	})
	conn := w.dial(post(getRows))
	w.until("the standby has the request", func() bool { return len(standby.taken()) == 1 })
	conn.Close()
	w.awaitBusy(0)
	w.expect(http.StatusOK, "standby", http.MethodPost, getAccount, "{}")
}

func TestAProducingNodeIsSpared(t *testing.T) {
	w, standby := newWorld(t), newWorld(t)
	w.sync()
	standby.sync()
	w.members.Store([]string{standby.addr})
	const read, write = "/v1/chain/get_abi", "/v1/chain/send_transaction"
	w.expect(http.StatusOK, w.node.addr(), http.MethodPost, read, "{}")
	w.producing.Store(true)
	w.expect(http.StatusOK, standby.node.addr(), http.MethodPost, read, "{}")
	w.expect(http.StatusOK, standby.node.addr(), http.MethodPost, write, "{}")
	standby.stopped.Store(true)
	w.expect(http.StatusOK, w.node.addr(), http.MethodPost, write, "{}")
	standby.end()
	w.expect(http.StatusOK, w.node.addr(), http.MethodPost, read, "{}")
}

func TestNoHeaderLetsAClientReachAProducingNode(t *testing.T) {
	w := newWorld(t)
	standby := newWorld(t)
	w.sync()
	standby.sync()
	w.members.Store([]string{standby.addr})
	w.producing.Store(true)
	w.expect(http.StatusOK, standby.node.addr(), http.MethodPost, getRows, "{}", forwardedHeader, "m3")
	w.expect(http.StatusServiceUnavailable, "", http.MethodPost, getRows, "{}", forwardedHeader, "m3", shedHeader, "true")
	if got := w.node.taken(); len(got) > 0 {
		t.Errorf("the producing node got %q, want no request", got)
	}
	standby.stopped.Store(true)
	w.expect(http.StatusOK, w.node.addr(), http.MethodPost, getRows, "{}", forwardedHeader, "m3")
}

// During a handoff, two members may each believe that they are producing.
func TestProducingMembersDoNotPassARequestBackAndForth(t *testing.T) {
	w := newWorld(t)
	other := newWorld(t)
	w.sync()
	other.sync()
	w.members.Store([]string{other.addr})
	other.members.Store([]string{w.addr})
	w.producing.Store(true)
	other.producing.Store(true)
	w.expect(http.StatusOK, w.node.addr(), http.MethodPost, getRows, "{}")
	w.expect(http.StatusOK, w.node.addr(), http.MethodPost, getRows, "{}", forwardedHeader, "m3")
}
