package api

import (
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"roundtable/chain"
	"roundtable/cluster"
	"roundtable/cluster/control"
	"roundtable/cluster/control/controltest"
	"roundtable/cluster/health"
	"roundtable/fsm"
	"roundtable/internal/metrics"
	"roundtable/node"
	"roundtable/node/gate"
	"roundtable/node/nodeapi"
	"roundtable/node/nodelog"
)

func TestMain(m *testing.M) {
	raftPeersTimeout = time.Minute // a busy machine takes longer than the product waits
	goleak.VerifyTestMain(m)
}

var (
	now     = time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC)
	slotNow = chain.SlotAt(now.UnixMilli())
)

// world is a fake cluster that serves as a Server's Cluster, Control and Operations.
type world struct {
	*controltest.Group

	mu         sync.Mutex // guards the fields below
	leader     string
	leading    bool
	led        bool
	removed    bool
	candidates []control.Candidate
	waiting    string // why operations are blocked
	reason     string
	doubled    uint64
	unapplied  uint64 // entries
	owner      string // producer of the current slot
	voteless   []string
	elections  int
	trouble    map[string]string
	raft       func() // called by Raft
	handoff    func(ctx context.Context, to, when, key string) (uint64, error)
	operator
}

// newWorld returns a healthy cluster: a (local, holder and leader), b, c and the witness w.
func newWorld(t testing.TB) *world {
	t.Helper()
	w := &world{leader: "a", leading: true, reason: "the lease is held"}
	w.Group = controltest.NewGroup(fsm.New(), map[string]health.Peer{})
	w.apply(t, fsm.SetCluster{Cluster: fsm.Cluster{Name: "demo", Producers: []string{"alice"}, Slots: 4}})
	for _, id := range []string{"a", "b", "c", "w"} {
		m := fsm.Member{ID: id, Incarnation: strings.Repeat(id, 32), API: "http://" + id + ":9080", Raft: id + ":9070",
			P2P: id + ":9876", EntryVersion: fsm.EntryVersion, Version: "v1", Witness: id == "w"}
		r := health.Report{Member: id, Incarnation: m.Incarnation, At: now.UnixMilli(), Node: "none", Reason: "witness"}
		if !m.Witness {
			m.Fence, m.Node = "gate", "v1.2.2"
			r.Node, r.Fit, r.Reason, r.Paused, r.Peers, r.LIB = "running", true, "", id != "a", 2, 998
			r.Head = chain.Block{Slot: slotNow, Num: 1000, ID: strings.Repeat("0", 64)}
		}
		if id == "a" {
			r.Reserve = health.Reserve{Ms: 12, Cause: health.ReserveConstant}
		}
		w.apply(t, fsm.PutMember{Member: m})
		w.Reports[id] = health.Peer{Report: r, Seen: now.Add(-300 * time.Millisecond), Alive: true, RTT: time.Millisecond}
		c := control.Candidate{ID: id, Fit: !m.Witness}
		if m.Witness {
			c.Reason = "is a witness: it has no node"
		}
		w.candidates = append(w.candidates, c)
	}
	w.apply(t, fsm.Grant{Epoch: 1, Holder: "a", Incarnation: strings.Repeat("a", 32), First: slotNow - 2, Last: slotNow + 4, Reason: "first lease"})
	w.apply(t, fsm.PutRound{Version: 7, Schedule: []string{"alice"},
		Producers: map[string]fsm.ProducerRound{"alice": {State: fsm.ProducingNow, InSchedule: true}}, Window: slotNow.Window()})
	w.apply(t, fsm.PutWindow{Window: fsm.Window{Producer: "alice", First: slotNow.WindowFirst() - 12, Due: 12, Signed: 12}})
	return w
}

// apply commits a command: it must be accepted.
func (w *world) apply(t testing.TB, c fsm.Command) uint64 {
	t.Helper()
	index, err := w.Apply(fsm.Entry{At: now.UnixMilli(), By: "a", Command: c})
	if err != nil {
		t.Fatalf("%s: %v", c.Kind(), err)
	}
	return index
}

// change edits the fakes.
func (w *world) change(f func(w *world)) *world {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.Locked(func() { f(w) })
	return w
}

// peer edits one member's report.
func (w *world) peer(id string, f func(p *health.Peer)) {
	p := w.Reports[id]
	f(&p)
	w.Reports[id] = p
}

// unfit makes a candidate unfit.
func (w *world) unfit(id, reason string) {
	for i := range w.candidates {
		if w.candidates[i].ID == id {
			w.candidates[i] = control.Candidate{ID: id, Reason: reason}
		}
	}
}

// Peers returns a new map each time. The server caches its responses while the map stays the same, and would miss what
// a test changes in place.
func (w *world) Peers() (peers map[string]health.Peer) {
	w.Locked(func() { peers = maps.Clone(w.Reports) })
	return peers
}

func (w *world) Leader() (string, string)             { return w.leader, w.leader }
func (w *world) IsLeader() bool                       { return w.leading }
func (w *world) Removed() bool                        { return w.removed }
func (w *world) OperationReason(uint64) string        { return w.waiting }
func (w *world) PlanReason(string) string             { return w.waiting }
func (w *world) DoubleSignCount() uint64              { return w.doubled }
func (w *world) ProducerOf(chain.Slot) (string, bool) { return w.owner, w.owner != "" }

func (w *world) LeaseDecision() (string, control.LeaseCause) { return w.reason, control.LeaseOther }

// anyOverlay is the Config.Overlay of a cluster whose nodes accept all lines.
func anyOverlay(string) error { return nil }

func (w *world) Candidates() []control.Candidate {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.candidates)
}

func (w *world) Extensions() control.Extensions {
	h := metrics.NewHistogram(metrics.CommitBuckets)
	h.Observe(time.Millisecond)
	return control.Extensions{Failed: 1, Seconds: h.Read()}
}

func (w *world) Metrics() cluster.Metrics {
	apply := metrics.NewHistogram(metrics.CommitBuckets)
	apply.Observe(time.Millisecond)
	apply.Observe(499 * time.Millisecond)
	return cluster.Metrics{
		Recent: w.elections, Led: w.led, Heartbeat: 300 * time.Millisecond,
		Leader: w.leading, Term: 3, CommitIndex: 70, AppliedIndex: 70 - w.unapplied, Voters: []string{"a", "b", "c"},
		Refused: map[string]uint64{fsm.ErrRange.Rule: 2, fsm.ErrBusy.Rule: 1}, Apply: apply.Read(),
	}
}

func (w *world) Raft() cluster.RaftStatus {
	if w.raft != nil {
		w.raft()
	}
	s := cluster.RaftStatus{ID: "a", State: "leader", Term: 3, Leader: w.leader, LastIndex: 70, Peers: []cluster.RaftPeer{}, Snapshots: []cluster.Snapshot{}}
	state, _ := w.View()
	for _, id := range state.MemberIDs() {
		suffrage := "voter"
		if slices.Contains(w.voteless, id) {
			suffrage = "nonvoter"
		}
		s.Peers = append(s.Peers, cluster.RaftPeer{ID: id, Suffrage: suffrage, Alive: true, Trouble: w.trouble[id]})
	}
	return s
}

func (w *world) Handoff(ctx context.Context, to, when, key string) (uint64, error) {
	return w.handoff(ctx, to, when, key)
}

// start commits a handoff to b, as control does.
func (w *world) start(t testing.TB) uint64 {
	t.Helper()
	return w.apply(t, fsm.StartOperation{Name: fsm.KindHandoff, Handoff: &fsm.Handoff{To: "b", When: "now"}, Deadline: now.UnixMilli() + 5000})
}

func (w *world) server(t testing.TB, options ...func(*Config)) *Server {
	t.Helper()
	cfg := Config{
		Self: "a", Version: "v1.2.3", Sandbox: true, Cluster: w, Control: w, Operations: w, Now: func() time.Time { return now },
		Overlay: anyOverlay, BeforeRemove: func(context.Context, string) {}, // no member has a finalizer key
		Log:      slog.New(slog.DiscardHandler),
		MinSlots: func(heartbeat time.Duration) int { return int(heartbeat / (100 * time.Millisecond)) },
		Local: func() Local {
			return Local{
				Node: &LocalNode{
					Process: node.Status{State: node.StateRunning, Starts: 2, Restarts: 1},
					View: node.View{
						Head: chain.Block{Slot: slotNow - 1, Num: 999}, LIB: 997, Peers: 2, PausedKnown: true,
						DB: nodeapi.DBSize{Size: 10, Used: 7, Free: 3},
					},
					Log:         nodelog.Stats{ByLevel: map[string]uint64{"warn": 4}, Unknown: 5},
					SnapshotAge: 60,
					Disks:       []LocalDisk{{"/data", 10, 4}},
				},
				Gate: &gate.Metrics{Open: true, Signatures: 42, Refused: map[string]uint64{"no_lease": 3},
					SignSeconds: metrics.Distribution{Bounds: []time.Duration{time.Millisecond, time.Second}, Counts: []uint64{40, 1, 1},
						Count: 42, Sum: time.Second}},
			}
		},
	}
	for _, option := range options {
		option(&cfg)
	}
	s, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	s.source.started = now.Add(-time.Hour)
	return s
}

// listen serves the API over real HTTP until the test ends.
func listen(t testing.TB, s *Server) *httptest.Server {
	t.Helper()
	srv := httptest.NewServer(s)
	t.Cleanup(func() {
		http.DefaultClient.CloseIdleConnections()
		srv.Close()
	})
	return srv
}

// call sends a request and decodes the JSON response into v, which may be nil.
func call(t testing.TB, srv *httptest.Server, method, path, body string, v any, headers ...string) *http.Response {
	t.Helper()
	req, err := http.NewRequest(method, srv.URL+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	for i := 0; i+1 < len(headers); i += 2 {
		req.Header.Set(headers[i], headers[i+1])
	}
	resp, err := srv.Client().Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	raw, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	if v != nil {
		if err := json.Unmarshal(raw, v); err != nil {
			t.Fatalf("%s %s: %v in %s", method, path, err, raw)
		}
	}
	return resp
}

// forget resets the rate limits, for tests that send many requests.
func (c *limiters) forget() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.young, c.old = nil, nil
}

func alertTexts(s *Server) (list []string) {
	for _, a := range s.Alerts() {
		list = append(list, a.Text)
	}
	return list
}
