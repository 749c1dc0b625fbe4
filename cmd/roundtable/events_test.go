package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"syscall"
	"testing"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/view"
)

func TestEvents(t *testing.T) {
	noLeaks(t)
	f := newFakeAPI(t)
	s := &transcript{t: t, server: f}
	f.on("GET /cluster/history", exampleHistory())
	s.run("events")
	s.run("events --since 1h")
	s.run("events --since 2026-11-21T11:59:10Z")
	s.run("events --since 70.1 --output json")
	s.run("events --since 70 --output yaml")
	s.run("events --kind lease")
	s.run("events --since yesterday")
	golden(t, "events", s.text.String())
}

// TestFollowEnds: --follow exits with an error if no member is reachable or one refuses.
func TestFollowEnds(t *testing.T) {
	noLeaks(t)
	f := newFakeAPI(t)
	f.on("GET /cluster", wire.Overview{Index: 5})
	f.answer("GET /cluster/events", http.StatusUnauthorized, `{"error":{"code":"unauthenticated","message":"the token is expired"}}`)
	if code, _, errs := command("events", "--follow", "--server", f.URL); code != exit.Failed ||
		!strings.Contains(errs, "the token is expired") || !strings.Contains(errs, "--token-file") {
		t.Errorf("exit %d: %s", code, errs)
	}
	if got := f.requests[1].Header.Get("Last-Event-ID"); got != "5.2147483647" {
		t.Errorf("Last-Event-ID is %q", got)
	}
	f.answer("GET /cluster/events", http.StatusServiceUnavailable,
		`{"error":{"code":"too_many_streams","message":"there are 64 event streams"}}`)
	if code, _, errs := command("events", "--follow", "--since", "1h", "--server", f.URL); code != exit.Unreachable ||
		!strings.Contains(errs, "there are 64 event streams") {
		t.Errorf("exit %d: %s", code, errs)
	}
	if got := f.requests[len(f.requests)-1].Header.Get("Last-Event-ID"); got != "0" {
		t.Errorf("Last-Event-ID is %q", got)
	}
	if code, _, errs := command("events", "--follow", "--server", "127.0.0.1:1"); code != exit.Unreachable ||
		!strings.Contains(errs, "http://127.0.0.1:1: ") {
		t.Errorf("exit %d: %s", code, errs)
	}

}

// TestSince: --since accepts times in the formats that commands print.
func TestSince(t *testing.T) {
	for text, want := range map[string]string{
		"2026-11-21T11:30:00Z": "2026-11-21T11:30:00Z", "2026-11-21 11:30:00Z": "2026-11-21T11:30:00Z",
		"2026-11-21 11:00Z": "2026-11-21T11:00:00Z", "2026-11-20": "2026-11-20T00:00:00Z",
		"90m": "2026-11-21T10:30:00Z", "2d": "2026-11-19T12:00:00Z",
	} {
		if w, err := parseFilter(text, "", testNow); err != nil || view.Stamp(w.from) != want {
			t.Errorf("%q: %s, %v", text, view.Stamp(w.from), err)
		}
	}
}

// TestFollowOutput: --follow filters and prints the stream's events, warns of a gap, and exits with 0 on Ctrl-C.
func TestFollowOutput(t *testing.T) {
	f := newFakeAPI(t)
	f.on("GET /cluster", wire.Overview{Index: 1})
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/cluster/events" {
			f.Config.Handler.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Content-Type", "text/event-stream")
		fmt.Fprint(w, "event: gap\ndata: {\"after\":\"1.1\",\"oldest\":2}\n\n",
			"id: 2.1\nevent: history\ndata: {\"index\":2,\"kind\":\"cluster.set\"}\n\n",
			"id: 3.1\nevent: history\ndata: {\"index\":3,\"kind\":\"lease.granted\"}\n\n")
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	}))
	defer s.Close()
	out, ended := newLines(), make(chan int)
	m := thisMachine()
	m.stdout, m.stderr = out, out
	go func() { ended <- run(strings.Fields("events -f --since 1.1 --kind lease -o json --server "+s.URL), m) }()
	out.await(t, `{"id":"3.1","index":3,"kind":"lease.granted"}`)
	must(t, syscall.Kill(os.Getpid(), syscall.SIGINT))
	if code, text := <-ended, out.String(); code != exit.OK || !strings.Contains(text, "back to event 1.1") ||
		strings.Contains(text, "cluster.set") {
		t.Errorf("exit %d: %s", code, text)
	}
}
