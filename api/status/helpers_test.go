package status

import (
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/cluster/control"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

var (
	now     = time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC)
	slotNow = chain.SlotAt(now.UnixMilli())
	nodes   = []string{"a", "b", "c"}
)

// fixture is a Snapshot that a test edits in place, with an Evaluator that reads it.
type fixture struct {
	Snapshot
	*testing.T
	evaluator *Evaluator
}

// newFixture returns a healthy cluster of the nodes a, b and c and the witness w, as seen by a, the holder and leader.
func newFixture(t *testing.T, rules ...Rule) *fixture {
	t.Helper()
	f := &fixture{T: t, Snapshot: Snapshot{
		Self: "a", Now: now, Uptime: time.Hour, State: fsm.New(), Peers: map[string]health.Peer{},
		Leader: "a", Leading: true, LeaseReason: reasonHeld, LeaseCause: control.LeaseHeld,
		Heartbeat: 300 * time.Millisecond,
		MinSlots:  func(heartbeat time.Duration) int { return int(heartbeat / (100 * time.Millisecond)) },
	}}
	f.apply(fsm.SetCluster{Cluster: fsm.Cluster{Name: "demo", Producers: []string{"alice"}, Slots: 4}})
	for _, id := range []string{"a", "b", "c", "w"} {
		m := fsm.Member{
			ID: id, Incarnation: incarnation(id), API: "http://" + id + ":9080", Raft: id + ":9070",
			EntryVersion: fsm.EntryVersion, Witness: id == "w",
		}
		r := health.Report{Member: id, Incarnation: m.Incarnation, At: now.UnixMilli(), Node: "none"}
		if m.HasNode() {
			m.Fence, r.Node, r.Fit, r.Paused, r.LIB = "gate", "running", true, id != "a", 998
			r.Head = chain.Block{Slot: slotNow, Num: 1000}
		}
		f.apply(fsm.PutMember{Member: m})
		f.Peers[id] = health.Peer{Report: r, Seen: now.Add(-300 * time.Millisecond), Alive: true, RTT: time.Millisecond}
		f.Candidates = append(f.Candidates, control.Candidate{ID: id, Fit: m.MaySign()})
		f.Servers = append(f.Servers, wire.RaftPeer{ID: id, Suffrage: "voter"})
	}
	f.apply(fsm.Grant{Epoch: 1, Holder: "a", Incarnation: incarnation("a"), First: slotNow - 2, Last: slotNow + 4})
	f.schedule(fsm.ProducingNow, "alice")
	first := window(slotNow.WindowFirst()-12, 0)
	first.Window.Slots = "" // so that the log needs no new entry version
	f.apply(first)
	var err error
	if f.evaluator, err = NewEvaluator(func() *Snapshot { return &f.Snapshot }, rules...); err != nil {
		t.Fatal(err)
	}
	return f
}

func incarnation(id string) string { return strings.Repeat(id, 32) }

func window(first chain.Slot, missed int) fsm.PutWindow {
	return fsm.PutWindow{Window: fsm.Window{
		Producer: "alice", First: first, Due: 12, Signed: 12 - missed, Missed: missed,
		Slots: strings.Repeat("s", 12-missed) + strings.Repeat("m", missed),
	}}
}

// apply commits commands at f.Now and returns the last one's index.
func (f *fixture) apply(commands ...fsm.Command) uint64 {
	f.Helper()
	for _, c := range commands {
		next, r := f.State.Apply(fsm.Entry{Index: f.State.Index + 1, At: f.Now.UnixMilli(), By: "a", Command: c})
		if r.Err != nil {
			f.Fatalf("%s: %v", c.Kind(), r.Err)
		}
		f.State = next
	}
	return f.State.Index
}

func (f *fixture) schedule(alice fsm.Producing, schedule ...string) {
	f.apply(fsm.PutRound{
		Version: f.State.Round.Version + 1, Schedule: schedule, Window: slotNow.Window(),
		Producers: map[string]fsm.ProducerRound{"alice": {State: alice, InSchedule: alice == fsm.ProducingNow}},
	})
}

func (f *fixture) member(id string, edit func(*fsm.Member)) {
	m := f.State.Members[id]
	edit(&m)
	f.State.Members[id] = m
}

func (f *fixture) peer(id string, edit func(*health.Peer)) {
	p := f.Peers[id]
	edit(&p)
	f.Peers[id] = p
}

func (f *fixture) report(edit func(*health.Report), ids ...string) {
	for _, id := range ids {
		f.peer(id, func(p *health.Peer) { edit(&p.Report) })
	}
}

func (f *fixture) unfit(reason string, ids ...string) {
	for i, c := range f.Candidates {
		if slices.Contains(ids, c.ID) {
			f.Candidates[i] = control.Candidate{ID: c.ID, Reason: reason}
		}
	}
}

// down makes members dead. A zero lastSeen means that they were never heard.
func (f *fixture) down(lastSeen time.Time, ids ...string) {
	for _, id := range ids {
		f.peer(id, func(p *health.Peer) { p.Alive, p.Seen = false, lastSeen })
	}
	f.unfit("is not alive in gossip", ids...)
}

func (f *fixture) lead(id string) { f.Leader, f.Leading = id, id == f.Self }

func (f *fixture) hold(id string) {
	f.State.Lease.Holder, f.State.Lease.Incarnation = id, incarnation(id)
}

func (f *fixture) remove(ids ...string) {
	for _, id := range ids {
		f.apply(fsm.RemoveMember{ID: id})
		f.Servers = slices.DeleteFunc(f.Servers, func(p wire.RaftPeer) bool { return p.ID == id })
	}
}

func (f *fixture) alerts() []wire.Alert { return f.evaluator.Alerts() }

func (f *fixture) hasAlert(code string) bool {
	return slices.ContainsFunc(f.alerts(), func(a wire.Alert) bool { return a.Code == code })
}

// alert returns the alert with a code and a member, which must exist.
func (f *fixture) alert(code, member string) wire.Alert {
	f.Helper()
	list := f.alerts()
	i := slices.IndexFunc(list, func(a wire.Alert) bool { return a.Code == code && a.Member == member })
	if i < 0 {
		f.Fatalf("no alert %s for member %q in %+v", code, member, list)
	}
	return list[i]
}

// want checks all alerts, in order. A pattern is the start of "severity code: text; hint: hint"; * matches any text.
func (f *fixture) want(patterns ...string) {
	f.Helper()
	var got []string
	for _, a := range f.alerts() {
		got = append(got, a.Severity+" "+a.Code+": "+a.Text+"; hint: "+a.Hint)
		if a.Summary == "" || !strings.HasPrefix(a.Text, a.Summary) {
			f.Errorf("summary %q is not the start of %q", a.Summary, a.Text)
		}
	}
	if !slices.EqualFunc(got, patterns, matches) {
		f.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(patterns, "\n"))
	}
}

func matches(text, pattern string) bool {
	parts := strings.Split(pattern, "*")
	rest, ok := strings.CutPrefix(text, parts[0])
	for i := 1; ok && i < len(parts); i++ {
		_, rest, ok = strings.Cut(rest, parts[i])
	}
	return ok
}

// run runs each case as a subtest on a fresh fixture.
func run(t *testing.T, cases map[string]func(*fixture), rules ...Rule) {
	for name, test := range cases {
		t.Run(name, func(t *testing.T) { test(newFixture(t, rules...)) })
	}
}
