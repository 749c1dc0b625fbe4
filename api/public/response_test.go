package public

import (
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"
)

const getAccount, getRows = "/v1/chain/get_account", "/v1/chain/get_table_rows"

func TestResponsesOfEverySize(t *testing.T) {
	large := strings.Repeat("0123456789", maxBufferedResponse/4)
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
		"small": {send(200, 2, "{}", false), 200, "{}", false},
		"empty": {send(200, 0, "", false), 200, "", false},
		"error": {send(500, 7, "no such", false), 500, "no such", false},
		"several reads": {
			send(200, maxBufferedResponse, large[:maxBufferedResponse], false), 200, large[:maxBufferedResponse], false,
		},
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
			got := w.receive(w.dial(post(getAccount)))
			if got.status != c.status || !strings.Contains(got.body, c.part) || got.truncated != c.truncated {
				t.Errorf("%d %.200s, truncated: %v", got.status, got.body, got.truncated)
			}
			w.until("all permits are free", func() bool { return len(w.relay.permits) == 0 })
		})
	}
}

// respondEndlessly is a node's handler with a response that no socket can buffer.
func respondEndlessly(w http.ResponseWriter, _ *http.Request) {
	for chunk, err := make([]byte, 1<<20), error(nil); err == nil; {
		_, err = w.Write(chunk)
	}
}

// A request in progress is served, and a client that does not read cannot block the stop.
func TestStopWithOpenRequests(t *testing.T) {
	w := newWorld(t)
	w.sync()
	w.set(Settings{Connections: 10, Timeout: time.Minute})
	proceed := make(chan struct{})
	w.node.answers(func(rw http.ResponseWriter, r *http.Request) {
		if r.URL.Path == getRows {
			respondEndlessly(rw, r)
			return
		}
		<-proceed
		_, _ = io.WriteString(rw, "late")
	})
	waiting := w.dial(post(getAccount))
	w.dial(post(getRows))
	w.until("both requests are in progress", func() bool { return len(w.relay.permits) == 2 })
	w.beginStop()
	close(proceed)
	if got := w.receive(waiting); got.body != "late" {
		t.Errorf("the request in progress got %+v", got)
	}
	w.until("all connections are closed", func() bool { return w.Metrics().Connections == 0 })
}

func TestQueuedRequestIsDroppedWhenItsClientLeaves(t *testing.T) {
	w := newWorld(t)
	w.sync()
	for range cap(w.relay.permits) {
		w.relay.permits <- struct{}{}
	}
	w.dial(post(getAccount)).Close()
	w.until("the request is dropped", func() bool { return w.Metrics().Requests[clientGone.outcome] == 1 })
	if asked := w.node.taken(); len(asked) != 0 {
		t.Errorf("the node received %q", asked)
	}
}

func TestReadIsRepeatedIfTheNodeClosedTheConnection(t *testing.T) {
	w := newWorld(t)
	w.sync()
	for range 3 {
		w.expect(http.StatusOK, getAccount, http.MethodPost, getAccount, "{}")
		w.node.CloseClientConnections()
	}
}
