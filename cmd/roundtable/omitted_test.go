package main

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
)

func TestACutListSaysSoOnStderr(t *testing.T) {
	ago := func(d time.Duration) string { return wire.FormatTime(testNow.Add(-d)) }
	var events []wire.Event
	var round wire.Round
	for i := range 30 {
		events = append(events, wire.Event{Index: uint64(100 - i), At: ago(time.Duration(i) * time.Minute), Kind: "token.created"})
		round.Hours = append(round.Hours, wire.Total{At: ago(time.Duration(i) * time.Hour), Due: 12, Signed: 12})
	}
	round.Windows = make([]wire.Window, 15)
	discarded := wire.Omitted{Before: events[29].At}
	bodies := map[string]any{
		"/cluster/history": events, "/cluster/round": round, "/cluster/operations": []wire.Operation{},
		"/cluster/lease": wire.Lease{Past: make([]wire.PastLease, 10)}, "/cluster/jobs/j": wire.Job{ID: "j"},
		"/cluster/members/a/logs": wire.LogPage{Omitted: wire.Omitted{More: 7}},
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/cluster/round" {
			wire.WriteOmitted(w.Header(), discarded)
		}
		_ = json.NewEncoder(w).Encode(bodies[r.URL.Path])
	}))
	defer server.Close()

	for _, c := range []struct {
		line   string
		events int
		note   string // "" for none
	}{
		{"history", 20, "not shown: 10 older events"},
		{"history -o json", 20, "not shown: 10 older events"},
		{"history --since 25m", 26, ""},
		{"history --since 25m -o json", 26, ""},
		{"history --since 75", 25, ""},
		{"history --since 25m --lines 5", 5, "not shown: 21 older events"},
		{"history --since 25m --lines 5", 5, "not shown: 21 older events"},
		{"history --since 90d", 30, "not kept: events before"},
		{"history --since 3", 30, "not kept: events before"},
		{"history --incidents --since 90d -o json", 30, "not kept: incidents before"},
		{"events", 30, "not kept: events before"},
		{"events --since 10m", 11, ""},
		{"operations -o json", 0, "not kept: operations before"},
		{"job show j", 0, "not kept: runs before"},
		{"lease", 0, "not shown: 2 older leases"},
		{"logs a", 0, "not shown: 7 older lines"},
		{"round", 0, "not shown: 3 older windows"},
		{"round --hours", 0, "not shown: 4 older hourly totals"},
		{"round --hours --since 3h", 0, ""},
		{"round --days", 0, ""},
		{"round --days --since 90d -o json", 0, "the cluster keeps 30 days"},
	} {
		code, out, errs := command(strings.Fields(c.line + " --server " + server.URL)...)
		if code != 0 || !strings.Contains(errs, c.note) || (c.note == "" && errs != "") {
			t.Errorf("%s: got exit code %d and %q, want the note %q", c.line, code, errs, c.note)
		}
		if got := strings.Count(out, "token.created"); got != c.events {
			t.Errorf("%s: got %d events, want %d", c.line, got, c.events)
		}
		if strings.HasSuffix(c.line, "json") && !json.Valid([]byte(out)) {
			t.Errorf("%s: the output is not JSON: %s", c.line, out)
		}
	}
}
