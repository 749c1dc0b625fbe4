package control

import (
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// TestPlanClock: a leader that cannot grant leases gives up the leadership.
func TestPlanClock(t *testing.T) {
	const fast, slow = 3 * time.Second, -3 * time.Second
	s, _ := world()
	released := *s
	released.Lease.Released = true
	at := func(slot chain.Slot, ahead time.Duration) time.Time {
		return time.UnixMilli(slot.UnixMilli()).Add(ahead)
	}
	for _, c := range []struct {
		name          string
		state         *fsm.State
		now           time.Time
		ahead         time.Duration
		wrong, jumped bool
		want          bool
	}{
		{"a good clock", s, at(s.Lease.Last, 0), 0, false, false, false},
		{"a good clock, the range used up", s, at(s.Lease.Last+1, 0), 0, false, false, false},
		{"a good clock, released", &released, at(s.Lease.First, 0), 0, false, false, false},
		{"fast, the holder extends", s, at(s.Lease.Last, fast), fast, false, false, false},
		{"slow, the holder extends", s, at(s.Lease.Last, slow), slow, false, false, false},
		{"fast for a while", s, at(s.Lease.First, fast), fast, true, false, true},
		{"fast, the range used up", s, at(s.Lease.Last+1, fast), fast, false, false, true},
		{"slow, the range used up", s, at(s.Lease.Last+1, slow), slow, false, false, true},
		{"slow, released", &released, at(s.Lease.First, slow), slow, false, false, true},
		{"so slow that it clamps what the holder asks for", s, at(s.Lease.Last, 2*slow), 2 * slow, false, false, true},
		{"as fast", s, at(s.Lease.Last, 2*fast), 2 * fast, false, false, false},
		{"jumped", s, at(s.Lease.First, 0), 0, false, true, true},
	} {
		if reason := planClock(c.state, c.now, c.ahead, c.wrong, c.jumped); (reason != "") != c.want {
			t.Errorf("%s: got reason %q, want a reason = %v", c.name, reason, c.want)
		}
	}
}

// TestAWrongClockEndsNothing: a leader whose clock is ahead would expire steps too early.
func TestAWrongClockEndsNothing(t *testing.T) {
	for _, off := range []time.Duration{0, 3 * time.Second} {
		s, peers := world()
		s.Operations = []fsm.Operation{{
			ID: 7, Kind: fsm.KindHandoff, Outcome: fsm.Running, Handoff: &fsm.Handoff{To: "b", From: "a", Epoch: s.Lease.Epoch},
			Steps: []fsm.Step{{Name: fsm.StepAwait, Assignee: "a"}}, Deadline: testNow.UnixMilli() - 1,
		}}
		g := newGroup(s, peers)
		m := newMachine(t, g, "a", incA)
		m.now = func() time.Time { return testNow.Add(off) }
		m.clocks.observe(map[string]health.Peer{"b": clockReport(incB, 1, -off), "c": clockReport(incC, 1, -off)}, "a", testNow)
		m.reconcile(t, &handoffLeader{m.Manager})
		if got := len(g.Log) > 0; got != (off == 0) {
			t.Errorf("%s ahead: %+v", off, g.Log)
		}
	}
}

func TestClocks(t *testing.T) {
	now := time.UnixMilli(chain.Slot(1000).UnixMilli())
	var k clocks
	beat, life := int64(0), "first"
	say := func(offsets map[string]time.Duration) {
		beat++
		now = now.Add(500 * time.Millisecond)
		seen := map[string]health.Peer{}
		for id, o := range offsets {
			seen[id] = clockReport(life, beat, o)
		}
		k.observe(seen, "a", now)
	}
	say(map[string]time.Duration{"b": -2 * time.Millisecond, "c": 3 * time.Millisecond})
	say(map[string]time.Duration{"b": -505 * time.Millisecond, "c": -502 * time.Millisecond}) // all reports were read late
	if ahead, _, wrong := k.status(now); ahead.Abs() > 10*time.Millisecond || wrong {
		t.Errorf("one stall counts as a wrong clock: %v, %v", ahead, wrong)
	}
	for range clockSamples { // our clock was set forward
		say(map[string]time.Duration{"b": -700 * time.Millisecond, "c": -705 * time.Millisecond})
	}
	if ahead, _, wrong := k.status(now); ahead < 700*time.Millisecond || wrong {
		t.Errorf("%v, %v: a clock is given up only after a while", ahead, wrong)
	}
	for range 7 {
		say(map[string]time.Duration{"b": -700 * time.Millisecond, "c": -705 * time.Millisecond})
	}
	if _, _, wrong := k.status(now); !wrong {
		t.Error("a clock that stays wrong is not noticed")
	}
	for range clockSamples {
		say(map[string]time.Duration{"b": -5 * time.Millisecond, "c": 5 * time.Millisecond})
	}
	if _, _, wrong := k.status(now); wrong {
		t.Error("a fixed clock still counts as wrong")
	}
	life = "second"
	say(map[string]time.Duration{"b": -5 * time.Millisecond, "c": -800 * time.Millisecond})
	if off := k.offsets(0); off["c"] != -800*time.Millisecond {
		t.Errorf("a member that was started again with a wrong clock is judged by its life before: %v", off)
	}
	say(map[string]time.Duration{"b": 900 * time.Millisecond}) // one other is left
	if ahead, apart, _ := k.status(now); ahead != 0 || apart != 900*time.Millisecond {
		t.Errorf("two clocks: ahead %v, apart %v", ahead, apart)
	}
}

// TestARestartedClockIsJudgedAtOnce: the report that makes a member a candidate also contains its clock.
func TestARestartedClockIsJudgedAtOnce(t *testing.T) {
	s, peers := world()
	now := time.UnixMilli((s.Lease.Last + 1).UnixMilli())
	s.Lease.Incarnation = incA[:len(incA)-1] + "0" // the holder's previous process
	for id, p := range peers {
		p.Seen, p.Report.At = now, now.UnixMilli()
		if id == "a" {
			p.Report.At -= 3000
		}
		peers[id] = p
	}
	g := newGroup(s, peers)
	m := newTestManager(t, Config{Record: fsm.Member{ID: "c", Incarnation: incC}, Cluster: g, Now: func() time.Time { return now }})
	if _, err := (&leaseController{Manager: m}).Reconcile(t.Context(), s); err != nil {
		t.Fatal(err)
	}
	if l := g.State.Lease; l.Epoch != s.Lease.Epoch+1 || l.Holder != "b" {
		t.Errorf("granted to %q in epoch %d", l.Holder, l.Epoch)
	}
}

// clockReport returns a report that shows its sender's clock to be ahead by an offset.
func clockReport(incarnation string, at int64, offset time.Duration) health.Peer {
	return health.Peer{Alive: true, Report: health.Report{Incarnation: incarnation, At: at}, Seen: time.UnixMilli(at).Add(-offset)}
}
