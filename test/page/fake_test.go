package page_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"roundtable/api/web"
	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/fsm"
)

// fakeServer serves the page with fixed responses, for states that are hard to reach with a real cluster. Its time
// stands still, so the page shows the same however long a test takes.
type fakeServer struct {
	*httptest.Server
	state        atomic.Pointer[wire.Overview] // nil: 502
	responses    sync.Map                      // by path below /cluster/, see set
	role         atomic.Value                  // of the session
	unauthorized atomic.Bool
	polls        atomic.Int64
}

// set sets the response to a path below /cluster/, such as operations/7. An int is a status, and nil is a 404.
func (s *fakeServer) set(path string, response any) { s.responses.Store(path, response) }

func newFakeServer(t *testing.T, state *wire.Overview) *fakeServer {
	s, mux := &fakeServer{}, http.NewServeMux()
	s.state.Store(state)
	s.role.Store(wire.Operate)
	s.set("timeline", []wire.TimelineEntry{})
	respond := func(w http.ResponseWriter, body any) {
		if s.unauthorized.Load() {
			w.WriteHeader(http.StatusUnauthorized)
			body = wire.ErrorBody{Error: &wire.Error{Code: wire.CodeUnauthenticated, Message: "unknown token"}}
		}
		_ = json.NewEncoder(w).Encode(body) // the browser may have left the page
	}
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) { web.Serve(w, r, "") })
	mux.HandleFunc("GET /page/{name}", func(w http.ResponseWriter, r *http.Request) {
		if !web.Serve(w, r, r.PathValue("name")) {
			http.NotFound(w, r)
		}
	})
	mux.HandleFunc("GET /session", func(w http.ResponseWriter, _ *http.Request) {
		respond(w, wire.Session{Actor: "token:ana", Role: s.role.Load().(wire.Role), Login: true})
	})
	mux.HandleFunc("GET /cluster", func(w http.ResponseWriter, _ *http.Request) {
		s.polls.Add(1)
		if o := s.state.Load(); o != nil {
			respond(w, o)
		} else {
			w.WriteHeader(http.StatusBadGateway)
		}
	})
	mux.HandleFunc("/cluster/{path...}", func(w http.ResponseWriter, r *http.Request) {
		response, _ := s.responses.Load(r.PathValue("path"))
		switch response := response.(type) {
		case nil:
			w.WriteHeader(http.StatusNotFound)
		case int:
			w.WriteHeader(response)
		default:
			respond(w, response)
		}
	})
	s.Server = httptest.NewServer(mux)
	t.Cleanup(s.Close)
	return s
}

func ago(d time.Duration) string { return wire.FormatTime(time.Now().Add(-d)) }

// unconfigured is a cluster right after its first start.
func unconfigured() *wire.Overview {
	return &wire.Overview{
		At: ago(0), Member: "m1", Leader: "m1", Lease: wire.Lease{Reason: "the cluster has no configuration yet"},
		Production: wire.Production{Verdict: wire.VerdictUnknown, Text: unknown},

		Members: []wire.Member{}, Operations: []wire.Operation{}, Backups: []wire.BackupStanding{}, Producers: []string{},
		Round: wire.Round{Schedule: []string{}, Producers: []wire.ProducerRound{}, Windows: []wire.Window{}},
	}
}

// healthy is a cluster that signs for mybp and any further accounts, on a chain with n producers. Our window began the
// given number of slots ago.
func healthy(n, slots int, further ...string) *wire.Overview {
	const slotTime, windowTime = 500 * time.Millisecond, 6 * time.Second
	schedule := strings.Fields("mybp alder ash aspen beech birch cedar cypress elm fir hazel larch linden maple oak " +
		"olive pine poplar rowan spruce willow")[:n]
	now, o := time.Now(), unconfigured()
	slot, begun := chain.SlotAt(now.UnixMilli()), now.Add(-time.Duration(slots)*slotTime).Truncate(slotTime)
	o.Cluster, o.Producers = "eos", append([]string{"mybp"}, further...)
	o.Production = wire.Production{Verdict: wire.VerdictProducing, Text: calm}
	o.Lease = wire.Lease{Epoch: 41, Holder: "m1", First: slot - 900, Last: slot + 8, Slot: slot, SlotsLeft: 8}
	turn := func(k int) *wire.Turn { // the k-th window since ours
		at, p := begun.Add(time.Duration(k)*windowTime), schedule[(k%n+n)%n]
		first, ours := chain.SlotAt(at.UnixMilli()), slices.Contains(o.Producers, p)
		return &wire.Turn{Producer: p, First: first, FirstAt: wire.FormatTime(at), Ours: ours}
	}
	window := func(t *wire.Turn, signed int) wire.Window {
		marks := strings.Repeat("s", signed) + strings.Repeat(".", 12-signed)
		return wire.Window{Producer: t.Producer, First: t.First, FirstAt: t.FirstAt, Due: 12, Signed: signed, Slots: marks}
	}
	r := &o.Round
	r.Schedule, r.Now = schedule, turn(slots/12)
	if r.Now.Slot = slots%12 + 1; r.Now.Ours {
		r.Current = new(window(r.Now, slots%12))
	}
	for _, p := range o.Producers {
		r.Producers = append(r.Producers, wire.ProducerRound{Producer: p, State: fsm.ProducingNow, InSchedule: true})
	}
	for k := slots/12 + 1; r.Next == nil || !r.Next.Ours; k++ {
		r.Next = turn(k)
	}
	for k := slots/12 - 1; len(r.Windows) < 32; k-- {
		if past := turn(k); past.Ours {
			r.Windows = append(r.Windows, window(past, 12))
		}
	}
	r.Windows[3].Signed, r.Windows[3].Missed, r.Windows[3].Slots = 8, 4, "ssssssssmmmm"
	r.Day, r.Week = wire.Total{Due: 8228, Signed: 8224, Missed: 4}, wire.Total{Due: 57600, Signed: 57596, Missed: 4}
	for i, id := range []string{"m1", "m2", "m3"} {
		o.Members = append(o.Members, wire.Member{
			ID: id, Role: wire.RoleStandby, Alive: true, Fit: true, Node: "running", NodeVersion: "v1.2.2", Peers: 12 + i,
			Head: wire.Block{Num: 418204117, Slot: slot}, ClockOffsetMs: int64(i) - 1, API: "https://" + id + ".example.org:9080",
			Suffrage: "voter", Finalizer: wire.FinalizerStandby, LIB: 418204115, Started: ago(50 * time.Hour),
		})
	}
	o.Members[0].Role, o.Members[0].Leader = wire.RoleHolder, true
	o.Members[1].Finalizer = wire.FinalizerActive
	o.Finality = &wire.Finality{State: wire.FinalizerActive, Member: "m2", LastVoteAt: ago(2 * time.Second)}
	o.Backups = []wire.BackupStanding{
		{Kind: "data", Last: backupID, AgeSeconds: 3 * 3600, Verified: ago(2 * time.Hour)},
		{Kind: "snapshot", AgeSeconds: 1800},
	}
	return o
}

func newAlert(severity, member, summary, detail string) wire.Alert {
	return wire.Alert{
		Code: summary, Severity: severity, Member: member, Since: ago(time.Minute), Summary: summary, Text: summary + detail,
		Hint: "systemctl status roundtable", Link: "troubleshooting.md#a-member-is-down",
	}
}

func restarting() *wire.Overview {
	const progress = "replaying block 418,203,911"
	o := healthy(21, 100)
	o.Members[2].Fit, o.Members[2].Reason, o.Members[2].Node = false, "the node is starting", "starting"
	o.Operations = []wire.Operation{{
		ID: "148", Kind: "restart", Outcome: fsm.Running, Started: ago(time.Minute), Seconds: 60, By: "m1",
		Actor: "token:ana", Members: []string{"m2", "m3", "m1"}, Done: []string{"m2"},
		Percent: 59, Message: "restart m3: " + progress + " (2 of 3)",
		Steps: []wire.Step{
			{Name: "restart", Since: ago(time.Minute), Seconds: 41, Parts: []wire.Part{{Member: "m2", Ended: ago(0)}}},
			{Name: "restart", Since: ago(19 * time.Second), Parts: []wire.Part{{Member: "m3", Percent: 77, Text: progress}}},
		},
	}}
	o.Alerts = []wire.Alert{newAlert(wire.Info, "m3", "member m3 is being restarted", "")}
	return o
}

func unfitStandby() *wire.Overview {
	const reason = "its node is 340 slots behind the best one, and its clock is 610 ms off the median of the others"
	o := healthy(21, 100)
	o.Members[1].Fit, o.Members[1].Reason, o.Members[1].Lag, o.Members[1].ClockOffsetMs = false, reason, 340, 610
	o.Alerts = []wire.Alert{newAlert(wire.Warning, "m2", "standby m2 is not fit", ": "+reason)}
	return o
}

func lose(m *wire.Member) wire.Alert {
	m.Alive, m.Fit, m.SeenSeconds = false, false, 75
	return newAlert(wire.Warning, m.ID, "member "+m.ID+" is not alive", ": last heard 75 s ago")
}

func lostMember() *wire.Overview {
	o := healthy(21, 100)
	o.Alerts = []wire.Alert{
		lose(&o.Members[2]), newAlert(wire.Warning, "", "2 of 3 members are alive", ": one more loss stops the cluster"),
	}
	return o
}

func lostQuorum() *wire.Overview {
	o := healthy(21, 100)
	o.Production = wire.Production{Verdict: wire.VerdictUnknown, Text: unknown}
	o.Leader, o.Lease.SlotsLeft, o.Lease.Reason = "", -20, "no leader is known that could grant it"
	o.Members[0].Leader, o.Members[0].Fit, o.Members[0].Reason = false, false, "no leader is known"
	o.Alerts = []wire.Alert{
		newAlert(wire.Critical, "", "no member may sign", ": the lease of m1 ended 10 s ago, and "+o.Lease.Reason),
		newAlert(wire.Critical, "", "no raft leader is known here", ": nothing can be changed without a majority"),
		lose(&o.Members[1]), lose(&o.Members[2]),
	}
	return o
}

// declining is an outage in which the lease and the members look healthy.
func declining() *wire.Overview {
	o := healthy(21, 100)
	o.Production = wire.Production{Verdict: wire.VerdictOut, Text: stopped, Since: o.Round.Windows[1].FirstAt, Missed: 24}
	for i := range 2 {
		w := &o.Round.Windows[i]
		w.Signed, w.Missed, w.Slots = 0, 12, strings.Repeat("m", 12)
	}
	o.Alerts = []wire.Alert{newAlert(wire.Critical, "", "our slots are not signed", ": nodeos declined them")}
	return o
}

// timeline returns a timeline for an overview. The newest incident explains its missed slots.
func timeline(o *wire.Overview) []wire.TimelineEntry {
	if len(o.Round.Windows) == 0 {
		return []wire.TimelineEntry{}
	}
	return []wire.TimelineEntry{
		{At: ago(5 * time.Minute), Text: "handoff from m3 to m1", Members: []string{"m1", "m3"}, Operation: "140"},
		{
			At: o.Round.Windows[3].FirstAt, Text: "failover from m2 to m3: m2 stopped responding; 4 slots missed",
			Incident: true, Members: []string{"m2", "m3"},
		},
		{At: ago(25 * time.Hour), Text: "maintenance switched off for m2", Members: []string{"m2"}, Actor: "token:ana"},
		{
			At: ago(50 * time.Hour), Incident: true, Members: []string{"m3"}, Operation: "61",
			Text: "upgrade 61 failed at m3 and was rolled back: " + strings.Repeat("nodeos printed a long error. ", 12),
		},
	}
}
