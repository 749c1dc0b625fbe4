package api

import (
	"cmp"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	gocmp "github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
	"roundtable/internal/metrics"
)

func scrape(t testing.TB, srv *httptest.Server) string {
	t.Helper()
	resp, err := srv.Client().Get(srv.URL + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		t.Fatalf("%d %v %s", resp.StatusCode, err, b)
	}
	return "\n" + string(b)
}

// expectMetrics checks that a scrape has these lines.
func expectMetrics(t testing.TB, srv *httptest.Server, lines ...string) {
	t.Helper()
	text := scrape(t, srv)
	for _, l := range lines {
		if strings.Contains(text, "\n"+l+"\n") {
			continue
		}
		name, _, _ := strings.Cut(l, " ")
		name, _, _ = strings.Cut(name, "{")
		is := ""
		for line := range strings.Lines(text) {
			if strings.HasPrefix(line, name) {
				is += line
			}
		}
		t.Errorf("no %q, but\n%s", l, is)
	}
}

// certificate expires in an hour.
func certificate() (time.Time, string) { return now.Add(time.Hour), "" }

func TestMetrics(t *testing.T) {
	w := newWorld(t)
	s := w.server(t)
	s.cfg.Certificate = certificate
	srv := listen(t, s)
	expectMetrics(t, srv,
		`roundtable_build_info{version="v1.2.3"} 1`, `roundtable_member_info{cluster="demo",id="a"} 1`,
		"roundtable_lease_epoch 1", "roundtable_lease_held 1", `roundtable_lease_holder{id="a"} 1`,
		`roundtable_lease_holder{id="b"} 0`, "roundtable_lease_slots_left 4",
		"roundtable_lease_extensions_total 1", "roundtable_lease_extension_failures_total 1", `roundtable_lease_extend_seconds_bucket{le="0.001"} 1`,
		`roundtable_lease_refused_total{rule="lease.range"} 2`, `roundtable_lease_changes_total{kind="failover"} 0`, "roundtable_alarms_total 0",
		"roundtable_gate_open 1", "roundtable_gate_sealed 0", "roundtable_gate_signatures_total 42", `roundtable_gate_refused_total{reason="no_lease"} 3`,
		`roundtable_gate_sign_seconds_bucket{le="0.001"} 40`, `roundtable_gate_sign_seconds_bucket{le="1"} 41`,
		`roundtable_gate_sign_seconds_bucket{le="+Inf"} 42`,
		"roundtable_slots_due_total 0", "roundtable_slots_doubled_total 0",
		"roundtable_raft_leader 1", "roundtable_raft_leader_known 1", "roundtable_raft_term 3", "roundtable_raft_commit_index 70",
		"roundtable_raft_voters 3", "roundtable_raft_voters_alive 3", "roundtable_raft_refused_total 3", "roundtable_raft_apply_seconds_count 2",
		`roundtable_member_up{id="w"} 1`, `roundtable_member_fit{id="b"} 1`, `roundtable_clock_offset_seconds{id="b"} 0`,
		"roundtable_maintenance 0", `roundtable_member_maintenance{id="b"} 0`,
		"roundtable_node_up 1", `roundtable_node_state{state="running"} 1`, `roundtable_node_state{state="failed"} 0`,
		"roundtable_node_lag 1", "roundtable_node_head 999",
		"roundtable_node_starts_total 2", "roundtable_node_restarts_total 1", `roundtable_node_log_lines_total{level="warn"} 4`,
		"roundtable_node_log_unknown_total 5",
		"head_block_number 999", "head_block_time_drift 0.5", "ready 1", "nodeos_connected_peers_total 2",
		`nodeos_db_size_info_bytes{metric="used"} 7`, "nodeos_is_block_producer 1",
		`roundtable_operations_running{kind="handoff"} 0`, `roundtable_operations_total{kind="handoff",outcome="done"} 0`,
		`roundtable_certificate_expiry_seconds{certificate="member"} 3600`)

	w.change(func(w *world) {
		w.peer("a", func(p *health.Peer) { p.Report.Sealed = "a jump of the clock" })
		w.peer("b", func(p *health.Peer) { p.Alive = false })
		w.leader, w.leading = "", false
	})
	expectMetrics(t, srv, "roundtable_gate_sealed 1", "roundtable_raft_voters_alive 2", "ready 0", "roundtable_raft_leader_known 0", "roundtable_raft_leader 0")
}

func TestFinalizerMetricsAreAbsentWhileUnknown(t *testing.T) {
	w := newWorld(t)
	srv := listen(t, w.server(t))
	state, _ := w.View()
	b := state.Members["b"]
	b.Finalizers = []string{"PUB_BLS_b"}
	w.apply(t, fsm.PutMember{Member: b})
	text := scrape(t, srv)
	if strings.Contains(text, `roundtable_member_finalizer{id="b"`) || strings.Contains(text, "finalizer_vote_age") {
		t.Errorf("no node has reported the policy, yet:%s", text)
	}
	w.change(func(w *world) {
		w.peer("a", func(p *health.Peer) {
			p.Report.Policy = &health.FinalizerPolicy{Savanna: true, Members: map[string]chain.Slot{"b": slotNow - 3}}
		})
	})
	expectMetrics(t, srv, `roundtable_member_finalizer{id="b",state="active"} 1`, `roundtable_member_finalizer{id="b",state="standby"} 0`,
		`roundtable_member_finalizer{id="w",state="none"} 1`, "roundtable_finalizer_vote_age_seconds 1.5")
}

func TestEndedWindowsAndOperationsAreCountedOnce(t *testing.T) {
	w := newWorld(t)
	srv := listen(t, w.server(t))
	expectMetrics(t, srv, "roundtable_slots_due_total 0")
	id := w.start(t)
	expectMetrics(t, srv, `roundtable_operations_running{kind="handoff"} 1`)
	w.apply(t, fsm.FinishOperation{ID: id, Step: fsm.StepValidate, Outcome: fsm.Failed, Reason: "x"})
	first := slotNow.WindowFirst() + 12
	w.apply(t, fsm.PutWindow{Window: fsm.Window{Producer: "alice", First: first, Due: 12, Signed: 11, Missed: 1}})
	expectMetrics(t, srv, "roundtable_slots_missed_total 1", "roundtable_slots_signed_total 0",
		`roundtable_operations_total{kind="handoff",outcome="failed"} 1`, `roundtable_operation_seconds_count{kind="handoff"} 1`)
	w.apply(t, fsm.SettleWindow{Window: fsm.Window{Producer: "alice", First: first, Due: 12, Signed: 11, Missed: 1}})
	w.apply(t, fsm.PutWindow{Window: fsm.Window{Producer: "alice", First: first + 12, Due: 12, Signed: 12}})
	for range 2 {
		expectMetrics(t, srv, "roundtable_slots_due_total 12", "roundtable_slots_signed_total 11", "roundtable_slots_missed_total 1",
			`roundtable_operations_total{kind="handoff",outcome="failed"} 1`)
	}
}

func TestLeaseChangesAreCountedOnceSinceStart(t *testing.T) {
	later, same := newTotals(now.Add(time.Millisecond)), newTotals(now) // only same includes newWorld's events
	w := newWorld(t)
	want := func(p *totals, alarms, grant, transfer, release, failover uint64) {
		t.Helper()
		s, _ := w.View()
		p.countHistory(s)
		is := map[string]uint64{"alarms": p.alarms, "grant": p.changes["grant"], "transfer": p.changes["transfer"],
			"release": p.changes["release"], "failover": p.changes["failover"]}
		if diff := gocmp.Diff(map[string]uint64{"alarms": alarms, "grant": grant, "transfer": transfer, "release": release,
			"failover": failover}, is); diff != "" {
			t.Error(diff)
		}
	}
	want(later, 0, 0, 0, 0, 0)
	want(same, 0, 1, 0, 0, 0)
	a, b, c := strings.Repeat("a", 32), strings.Repeat("b", 32), strings.Repeat("c", 32)
	w.apply(t, fsm.Transfer{Epoch: 1, Incarnation: a, Signed: slotNow, To: "b", ToIncarnation: b, Last: slotNow + 4})
	want(same, 0, 1, 1, 0, 0)
	w.apply(t, fsm.Grant{Epoch: 3, Holder: "c", Incarnation: c, First: slotNow + 5, Last: slotNow + 8, Details: fsm.Details{Cause: fsm.CauseFailover}})
	w.apply(t, fsm.Grant{Epoch: 4, Holder: "c", Incarnation: c, First: slotNow + 9, Last: slotNow + 12}) // c was cut off for a while
	w.apply(t, fsm.Release{Epoch: 4, Incarnation: c, Signed: slotNow + 10})
	w.apply(t, fsm.Grant{Epoch: 5, Holder: "a", Incarnation: a, First: slotNow + 11, Last: slotNow + 12}) // not unplanned
	w.apply(t, fsm.RaiseAlarm{Name: "doubled", Subject: "alice", Text: "block 5"})
	for range 2 {
		want(same, 1, 4, 1, 1, 1)
	}
	want(later, 0, 0, 0, 0, 0)
}

func TestRequestMetricsUseRoutePatterns(t *testing.T) {
	w := newWorld(t)
	srv := listen(t, w.server(t))
	for _, path := range []string{"/cluster", "/cluster", "/cluster/members/b", "/cluster/members/zzz",
		"/no/such/" + strings.Repeat("x", 99), "/cluster?no=such"} {
		call(t, srv, http.MethodGet, path, "", nil)
	}
	call(t, srv, http.MethodHead, "/version", "", nil)
	call(t, srv, "BREW", "/version", "", nil)
	call(t, srv, http.MethodPost, "/cluster/handoff", "{}", nil, "Sec-Fetch-Site", "cross-site")
	expectMetrics(t, srv,
		`roundtable_api_requests_total{code="200",route="GET /cluster"} 2`, `roundtable_api_requests_total{code="400",route="GET /cluster"} 1`,
		`roundtable_api_requests_total{code="200",route="GET /cluster/members/:id"} 1`,
		`roundtable_api_requests_total{code="404",route="GET /cluster/members/:id"} 1`,
		`roundtable_api_requests_total{code="404",route="none"} 1`, `roundtable_api_requests_total{code="405",route="none"} 1`,
		`roundtable_api_requests_total{code="200",route="GET /version"} 1`, `roundtable_api_request_seconds_count{route="GET /cluster"} 3`,
		`roundtable_api_refused_total{reason="cross_origin"} 1`, "roundtable_api_event_streams 0")
}

func TestScrapeDoesNotWaitForTheDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		stuck := make(chan struct{})
		defer close(stuck)
		w.raft = func() { <-stuck }
		s, got, began := w.server(t), httptest.NewRecorder(), time.Now()
		s.ServeHTTP(got, httptest.NewRequest(http.MethodGet, "http://localhost/metrics", nil))
		if took := time.Since(began); took > 0 || !strings.Contains(got.Body.String(), "\nroundtable_raft_voters 3\n") {
			t.Errorf("a scrape took %v with a disk that does not answer: %s", took, got.Body)
		}
	})
}

var rewrite = flag.Bool("rewrite", false, "write the reference of the metrics anew")

const reference = "../docs/reference/metrics.md"

// TestMetricsReference compares the gathered metrics and the reference with the declarations.
func TestMetricsReference(t *testing.T) {
	w := newWorld(t)
	s := w.server(t)
	s.cfg.Certificate = certificate
	s.cfg.Handshakes = func() map[string]uint64 { return map[string]uint64{"foreign_certificate": 1} }
	s.cfg.Public = func() *PublicAPI { return &PublicAPI{Requests: map[string]uint64{"node": 1}} }
	w.backUp(t, fsm.CopiesData, "default")
	if _, err := w.PutPlan(t.Context(), fsm.Plan{ID: "nightly", Name: fsm.KindSweep, Every: 3_600_000}, ""); err != nil {
		t.Fatal(err)
	}
	w.change(func(w *world) {
		w.peer("a", func(p *health.Peer) {
			p.Report.Policy = &health.FinalizerPolicy{Savanna: true, Members: map[string]chain.Slot{"b": slotNow}}
		})
	})
	srv := listen(t, s)
	s.Refuse(reasonRate)
	call(t, srv, http.MethodGet, "/cluster", "", nil)
	gathered, err := s.Registry().Gather()
	if err != nil {
		t.Fatal(err)
	}
	w.change(func(w *world) { w.peer("a", func(p *health.Peer) { p.Report.Service = health.Serving }) })
	ofRelays, err := w.server(t).Registry().Gather()
	if err != nil {
		t.Fatal(err)
	}
	is := map[string]string{}
	for _, g := range slices.Concat(gathered, ofRelays) {
		if strings.HasPrefix(g.GetName(), "go_") || strings.HasPrefix(g.GetName(), "process_") {
			continue
		}
		labels := []string{}
		for _, l := range g.GetMetric()[0].GetLabel() {
			labels = append(labels, l.GetName())
		}
		slices.Sort(labels)
		is[g.GetName()] = strings.ToLower(g.GetType().String()) + fmt.Sprint(labels)
	}
	want := map[string]string{}
	for _, f := range allMetrics() {
		if want[f.Name] != "" {
			t.Errorf("%s is declared twice", f.Name)
		}
		want[f.Name] = f.Kind + fmt.Sprint(slices.Sorted(slices.Values(f.Labels)))
		if !strings.HasSuffix(f.Help, ".") && !strings.HasSuffix(f.Help, ".)") {
			t.Errorf("%s: its help is not a sentence: %s", f.Name, f.Help)
		}
	}
	if diff := gocmp.Diff(want, is); diff != "" {
		t.Errorf("declared and gathered differ:\n%s", diff)
	}
	have, err := os.ReadFile(reference)
	if err != nil {
		t.Fatal(err)
	}
	text := referenceText()
	if i := strings.Index(string(have), "\n## "); i >= 0 { // the sections of features, which their own tests write
		text += string(have[i:])
	}
	if *rewrite {
		have = []byte(text)
		if err := os.WriteFile(reference, have, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if diff := gocmp.Diff(string(have), text); diff != "" {
		t.Errorf("docs/reference/metrics.md is out of date; run: go test ./api -run TestMetricsReference -rewrite\n%s", diff)
	}
}

func allMetrics() metrics.Set { return slices.Concat(coreMetrics, backupMetrics, requestMetrics) }

// referenceText is docs/reference/metrics.md.
func referenceText() string {
	var b strings.Builder
	b.WriteString(`# Metrics

<!-- Written by: go test ./api -run TestMetricsReference -rewrite. -->

Every manager serves these at ` + "`GET /metrics` (role `read`), plus the usual `go_*` and `process_*`" + `. Names, types and labels are stable;
deploy/prometheus/alerts.yml and deploy/grafana use them. Counters reset when the manager starts, except those marked cluster-wide.

Each member reports its own view of the lease, the slots and the members. In queries, take the maximum over all members,
because an isolated member lags behind. The metrics of the gate, node, raft and API describe only the reporting member;
` + "`roundtable_member_info` maps Prometheus's `instance`" + ` label to that member's ID.
A witness has no gate or node metrics, and a reader has no gate metrics.

| name | type | labels | meaning |
|---|---|---|---|
`)
	for _, f := range allMetrics() {
		fmt.Fprintf(&b, "| `%s` | %s | %s | %s |\n", f.Name, f.Kind, cmp.Or(strings.Join(f.Labels, ", "), "-"), strings.ReplaceAll(f.Help, "|", "\\|"))
	}
	return b.String()
}

func TestAnOvertakenScrapeCountsNothingTwice(t *testing.T) {
	w := newWorld(t)
	source := w.server(t).source
	older := source.quickSnapshot()
	w.apply(t, fsm.RaiseAlarm{Name: "doubled", Subject: "alice", Text: "block 5"})
	w.apply(t, fsm.FinishOperation{ID: w.start(t), Outcome: fsm.Canceled, Reason: "by an operator"})
	newer := source.quickSnapshot()

	counted := newTotals(now)
	counted.collect(newer, make(chan prometheus.Metric, 1000))
	counted.collect(older, make(chan prometheus.Metric, 1000))
	counted.collect(newer, make(chan prometheus.Metric, 1000))
	canceled := counted.outcomes[[2]string{fsm.KindHandoff, string(fsm.Canceled)}]
	if counted.alarms != 1 || canceled != 1 {
		t.Errorf("got %d alarms and %d canceled handoffs, want 1 and 1", counted.alarms, canceled)
	}
}
