package public

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"roundtable/cluster/health"
)

// asRelay configures a server without a signing key.
func asRelay(c *Config) { c.Producing = nil }

func TestABusyRelayPassesTheHealthCheck(t *testing.T) {
	w := newWorld(t, asRelay)
	w.sync()
	w.set(Settings{Connections: 1, Timeout: time.Minute})
	slow := w.dial(strings.TrimSuffix(post(getAccount), "}"))
	defer slow.Close()
	w.awaitBusy(1)
	w.expectHealth(http.StatusOK, "ok")
}

func TestAClosedNodeAnswersIfNoMemberDoes(t *testing.T) {
	w, other := newWorld(t, func(c *Config) { c.Fallback = func() bool { return true } }), newWorld(t)
	w.members.Store([]string{other.addr})
	w.expect(http.StatusOK, w.node.addr(), http.MethodPost, getAccount, "{}")
	w.expectHealth(http.StatusServiceUnavailable, "the node is")
	other.sync()
	w.expect(http.StatusOK, other.node.addr(), http.MethodPost, getAccount, "{}")
	other.end()
	w.closeNode()
	w.expect(http.StatusServiceUnavailable, "no node is synced", http.MethodPost, "/v1/chain/send_transaction", "{}")
}

func TestAShorterLogMayNotDenyABlock(t *testing.T) {
	for hasAll, want := range map[bool]int{true: http.StatusBadRequest, false: http.StatusServiceUnavailable} {
		other := newStandIn(t)
		other.answers(func(rw http.ResponseWriter, _ *http.Request) { http.Error(rw, "unknown", http.StatusBadRequest) })
		w := newWorld(t, func(c *Config) {
			c.Substitutes = func(string, bool) []health.Substitute {
				return []health.Substitute{{Address: other.addr(), HasAllBlocks: hasAll}}
			}
		})
		for _, path := range readPaths {
			if strings.Contains(path, "_block") {
				w.expect(want, "", http.MethodPost, path, `{"block_num_or_id":3}`)
			}
		}
		w.expect(http.StatusBadRequest, "unknown", http.MethodPost, getAccount, "{}")
	}
}

func TestTransactionsThatWaitForFinalityHoldNobodyUp(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for the permits")
	}
	w := newWorld(t, asRelay)
	w.sync()
	w.set(Settings{Connections: 100, Timeout: 3 * permitReleaseDelay, RetryTimeout: time.Minute})
	final := make(chan struct{})
	w.node.answers(func(rw http.ResponseWriter, r *http.Request) {
		if r.URL.Path == retryPath {
			<-final
		}
		_, _ = io.WriteString(rw, "done")
	})
	const retry = "POST " + retryPath + " HTTP/1.1\r\nHost: x\r\nContent-Length: 18\r\n\r\n" + `{"retry_trx":true}`
	first := w.dial(retry)
	for range cap(w.relay.permits) - 1 {
		w.dial(retry)
	}
	w.awaitBusy(cap(w.relay.permits))
	w.expect(http.StatusOK, "done", http.MethodPost, getAccount, "{}")
	time.Sleep(3 * permitReleaseDelay)
	close(final)
	if got := w.receive(first); got.status != http.StatusOK {
		t.Errorf("got %+v after the usual timeout, want the node's answer", got)
	}
}

func TestAStopAcceptsRequestsWhileOneIsInProgress(t *testing.T) {
	w := newWorld(t, asRelay)
	w.sync()
	slow := w.dial(strings.TrimSuffix(post(getAccount), "}"))
	w.awaitBusy(1)
	w.beginStop()
	if got := w.raw(post(getAccount)); got != http.StatusOK {
		t.Errorf("got %d for a new request, want 200", got)
	}
	_, _ = io.WriteString(slow, "}")
	if got := w.receive(slow); got.status != http.StatusOK {
		t.Errorf("got %+v for the request in progress, want 200", got)
	}
}

func TestAFrozenMemberLeavesTimeForTheNext(t *testing.T) {
	frozen := newStandIn(t)
	frozen.answers(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	sound := newStandIn(t)
	large := strings.Repeat("x", 4*maxBufferedResponse) // so that it is still read after the choice
	sound.answers(func(rw http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(rw, large) })
	w := newWorld(t)
	w.set(Settings{Connections: 10, Timeout: 3 * time.Second})
	w.members.Store([]string{frozen.addr(), sound.addr()})
	for range 2 {
		status, body, _ := w.ask(http.MethodPost, getAccount, "{}")
		if status != http.StatusOK || body != large {
			t.Fatalf("got status %d and %d bytes, want 200 and %d", status, len(body), len(large))
		}
	}
	if got := len(frozen.taken()); got != 1 {
		t.Errorf("got %d requests to the frozen member, want only the first", got)
	}
}

func TestATransactionWaitsForTheMemberThatHasIt(t *testing.T) {
	frozen := newStandIn(t)
	frozen.answers(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	sound := newStandIn(t)
	w := newWorld(t)
	w.set(Settings{Connections: 10, Timeout: time.Second})
	w.members.Store([]string{frozen.addr(), sound.addr()})
	w.expect(http.StatusGatewayTimeout, "", http.MethodPost, "/v1/chain/send_transaction", "{}")
	if got := sound.taken(); len(got) > 0 {
		t.Errorf("got %q at the second member, want nothing", got)
	}
}

func TestAReadThatBreaksOffAtAMemberGoesToTheNextNode(t *testing.T) {
	holder, standby := newWorld(t), newWorld(t)
	holder.sync()
	standby.sync()
	holder.members.Store([]string{standby.addr})
	holder.producing.Store(true)
	standby.node.answers(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	holder.expect(http.StatusOK, "of "+holder.node.addr(), http.MethodPost, getAccount, "{}")
	holder.expect(http.StatusBadGateway, "may have been accepted", http.MethodPost, "/v1/chain/send_transaction", "{}")
}
