package main

import (
	"context"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
)

// startDashboard serves the page for servers, and returns its URL and key.
func startDashboard(t *testing.T, servers ...string) (base, key string) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	t.Cleanup(cancel)
	address, err := serveDashboard(ctx,
		machine{stdout: io.Discard, stderr: io.Discard, getenv: os.Getenv, now: time.Now}, servers...)
	must(t, err)
	base, key, ok := strings.Cut(address, "/#key=")
	if !ok || len(key) < 20 {
		t.Fatalf("the address is %s", address)
	}
	return base, key
}

// load sends a request like the page does.
func load(t *testing.T, method, url, body string, header map[string]string) (status int, text string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	must(t, err)
	for k, v := range header {
		if r.Header.Set(k, v); k == "Host" {
			r.Host = v
		}
	}
	r.Close = true
	resp, err := http.DefaultClient.Do(r)
	must(t, err)
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	must(t, err)
	return resp.StatusCode, string(b)
}

// TestDashboardGuards: only the page's own requests are forwarded, and only to the paths that it needs.
func TestDashboardGuards(t *testing.T) {
	noLeaks(t)
	f := newFakeAPI(t)
	f.on("GET /cluster", exampleOverview())
	f.on("GET /cluster/tokens", `["secret"]`)
	f.on("POST /cluster/maintenance", wire.MaintenanceSet{})
	f.on("GET /cluster/backups/b1", wire.Backup{ID: "b1"})
	f.on("GET /cluster/jobs/claim/logs", []wire.JobLog{{Text: "claimed"}})
	base, key := startDashboard(t, f.URL)
	for name, tc := range map[string]struct {
		method, path string
		header       map[string]string
		want         int
		text         string
	}{
		"the page": {http.MethodGet, "/", nil, 200, "<!doctype html>"},
		"its data": {http.MethodGet, "/cluster", map[string]string{"Roundtable-Key": key}, 200, `"demo"`},
		"a backup": {http.MethodGet, "/cluster/backups/b1", map[string]string{"Roundtable-Key": key}, 200, `"b1"`},
		"a job's output": {http.MethodGet, "/cluster/jobs/claim/logs",
			map[string]string{"Roundtable-Key": key}, 200, "claimed"},
		"a change": {http.MethodPost, "/cluster/maintenance",
			map[string]string{"Roundtable-Key": key, "Sec-Fetch-Site": "same-origin"}, 200, ""},
		"another user": {http.MethodGet, "/cluster", nil, 401, "page_key"},
		"a wrong key":  {http.MethodGet, "/cluster", map[string]string{"Roundtable-Key": key[1:] + "A"}, 401, "page_key"},
		"DNS rebinding": {http.MethodGet, "/cluster",
			map[string]string{"Roundtable-Key": key, "Host": "evil.example:80"}, 403, "cross_origin"},
		"DNS rebinding, the page": {http.MethodGet, "/", map[string]string{"Host": "evil.example"}, 403, "cross_origin"},
		"another site": {http.MethodPost, "/cluster/maintenance",
			map[string]string{"Roundtable-Key": key, "Sec-Fetch-Site": "cross-site"}, 403, ""},
		"an old browser": {http.MethodPost, "/cluster/maintenance",
			map[string]string{"Roundtable-Key": key, "Origin": "http://evil.example"}, 403, ""},
		"another path":   {http.MethodGet, "/cluster/tokens", map[string]string{"Roundtable-Key": key}, 404, ""},
		"path traversal": {http.MethodGet, "/cluster/operations/..%2Ftokens", map[string]string{"Roundtable-Key": key}, 404, ""},
	} {
		status, text := load(t, tc.method, base+tc.path, "", tc.header)
		if status != tc.want || !strings.Contains(text, tc.text) || strings.Contains(text, "secret") {
			t.Errorf("%s: %d %.200s, want %d", name, status, text, tc.want)
		}
	}
}

// TestDashboardForwards: the page's idempotency key reaches the cluster, and a member with a leader is preferred to one
// without.
func TestDashboardForwards(t *testing.T) {
	noLeaks(t)
	cut, good := newFakeAPI(t), newFakeAPI(t)
	isolated := exampleOverview()
	isolated.Leader, isolated.Member = "", "cut"
	cut.on("GET /cluster", isolated)
	good.on("GET /cluster", exampleOverview())
	good.answer("POST /cluster/handoff", http.StatusAccepted, wire.Started{Operation: "7"})
	base, key := startDashboard(t, cut.URL, good.URL)
	with := map[string]string{"Roundtable-Key": key, "Idempotency-Key": "once"}
	if status, text := load(t, http.MethodGet, base+"/cluster", "", with); status != http.StatusOK || !strings.Contains(text, `"member":"a"`) {
		t.Errorf("%d %s", status, text)
	}
	if status, text := load(t, http.MethodPost, base+"/cluster/handoff", `{"to":"b"}`,
		with); status != http.StatusAccepted || !strings.Contains(text, `"7"`) {
		t.Errorf("%d %s", status, text)
	}
	good.mu.Lock()
	i := slices.IndexFunc(good.requests, func(r *http.Request) bool { return r.Method == http.MethodPost })
	last, body := good.requests[i], good.bodies[i]
	good.mu.Unlock()
	if last.Header.Get("Idempotency-Key") != "once" || body != `{"to":"b"}` || last.Header.Get("Roundtable-Key") != "" {
		t.Errorf("passed on: %v %s", last.Header, body)
	}
	cut.Close()
	good.Close()
	if status, text := load(t, http.MethodGet, base+"/cluster", "", with); status != http.StatusBadGateway ||
		!strings.Contains(text, "no manager answered") {
		t.Errorf("without a cluster: %d %s", status, text)
	}
}

func TestDashboardListen(t *testing.T) {
	for _, address := range []string{"0.0.0.0:9085", ":9085", "192.0.2.1:9085", "9085", "example.org:80"} {
		if code, _, errs := command("dashboard", "--listen", address, "--server", "127.0.0.1:1"); code != exit.Usage ||
			!strings.Contains(errs, "not a loopback address") {
			t.Errorf("--listen %s: exit %d, %s", address, code, errs)
		}
	}
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer taken.Close()
	if code, _, errs := command("dashboard", "--listen", taken.Addr().String(), "--server",
		"127.0.0.1:1"); code != exit.Failed || !strings.Contains(errs, "address already in use") {
		t.Errorf("a port that is taken: exit %d, %s", code, errs)
	}
}
