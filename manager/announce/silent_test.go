package announce

import (
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/api/alert"
	"roundtable/api/status"
	"roundtable/api/wire"
	"roundtable/cluster/control"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// listen returns a function that lets ten minutes pass with member b as given, and returns what was announced of a
// code.
func listen(t *testing.T, s *status.Snapshot, code string, rules ...status.Rule) func(b health.Peer) []string {
	evaluator, err := status.NewEvaluator(func() *status.Snapshot { return s }, rules...)
	if err != nil {
		t.Fatal(err)
	}
	tracker := newTracker()
	tracker.filter.severity = wire.Warning
	return func(b health.Peer) (states []string) {
		s.Peers["b"] = b
		for range 130 { // longer than alert.MaintenanceDelay
			s.Now = s.Now.Add(5 * time.Second)
			ofB := slices.DeleteFunc(evaluator.Alerts(), func(a wire.Alert) bool { return a.Member != "b" })
			for _, n := range tracker.deliver(input{now: s.Now, alerts: ofB}) {
				if n.event.Code == code {
					states = append(states, n.event.State)
				}
			}
		}
		return states
	}
}

// outlastsSilence checks that an alert begins, survives the death of its member, and ends when that is back and
// healthy.
func outlastsSilence(t *testing.T, code string, plant func(*health.Report), rules ...status.Rule) {
	s := threeMembers(t)
	announced, healthy, b := listen(t, s, code, rules...), s.Peers["b"], s.Peers["b"]
	plant(&b.Report)
	if got := announced(b); !slices.Equal(got, []string{Begins}) {
		t.Fatalf("got %q for a new problem, want its beginning", got)
	}
	b.Alive = false
	if got := announced(b); len(got) > 0 {
		t.Errorf("got %q after the member died, want nothing", got)
	}
	if got := announced(healthy); !alert.Of(code).Past && !slices.Equal(got, []string{Ended}) {
		t.Errorf("got %q after the repair, want the end", got)
	}
}

func TestAlertsOfASilentMemberDoNotEnd(t *testing.T) {
	for code, plant := range map[string]func(*health.Report){
		wire.AlertGateSealed:        func(r *health.Report) { r.Sealed = "a test" },
		wire.AlertLogStuck:          func(r *health.Report) { r.LogProblem = "a test" },
		wire.AlertSigningKeyMissing: func(r *health.Report) { r.Signing.Unmet = health.StagePending },
		wire.AlertKeyFileProblem:    func(r *health.Report) { r.Signing.Problem = "line 2 is no key" },
		wire.AlertHeartbeatFailed:   func(r *health.Report) { r.Heartbeat.Problem = "connection refused" },
	} {
		t.Run(code, func(t *testing.T) { outlastsSilence(t, code, plant) })
	}
}

// The rule of this test is as careless as a rule can be: it skips a member that is not alive.
func TestNoCodeIsResolvedByTheDeathOfItsMember(t *testing.T) {
	for _, a := range alert.Types() {
		if a.Silence || a.FromChain {
			continue // the death is what raises it, or it needs no report of that member
		}
		careless := status.Rule{Check: func(s *status.Snapshot, alerts *status.Alerts) {
			if b := s.Peers["b"]; b.Alive && b.Report.Reason != "" {
				alerts.Add(a.Code, "a problem").Member("b").Severity(wire.Warning)
			}
		}}
		t.Run(a.Code, func(t *testing.T) {
			outlastsSilence(t, a.Code, func(r *health.Report) { r.Reason = "planted" }, careless)
		})
	}
}

func threeMembers(t *testing.T) *status.Snapshot {
	s := &status.Snapshot{
		Self: "a", Leader: "a", Leading: true, Now: time.Unix(1_800_000_000, 0), Uptime: time.Hour,
		State: fsm.New(), Peers: map[string]health.Peer{}, Heartbeat: 300 * time.Millisecond,
		MinSlots: func(time.Duration) int { return 3 },
	}
	apply := func(c fsm.Command) {
		next, r := s.State.Apply(fsm.Entry{Index: s.State.Index + 1, At: s.Now.UnixMilli(), By: "a", Command: c})
		if r.Err != nil {
			t.Fatal(r.Err)
		}
		s.State = next
	}
	apply(fsm.SetCluster{Cluster: fsm.Cluster{Name: "demo", Producers: []string{"alice"}, Slots: 4}})
	for _, id := range []string{"a", "b", "c"} {
		m := fsm.Member{ID: id, Incarnation: strings.Repeat(id, 32), Fence: "gate", EntryVersion: fsm.EntryVersion}
		apply(fsm.PutMember{Member: m})
		report := health.Report{Member: id, Incarnation: m.Incarnation, Node: "running", Fit: true}
		s.Peers[id] = health.Peer{Report: report, Seen: s.Now, Alive: true}
		s.Candidates = append(s.Candidates, control.Candidate{ID: id, Fit: true})
		s.Servers = append(s.Servers, wire.RaftPeer{ID: id, Suffrage: "voter"})
	}
	return s
}
