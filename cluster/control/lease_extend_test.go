package control

import (
	"context"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

const ms = time.Millisecond

func TestPlanExtend(t *testing.T) {
	alone, shared := []string{"bp"}, []string{"x", "y", "bp"} // of three, our window is 96..107
	for _, c := range []struct {
		name     string
		schedule []string
		now      chain.Slot
		into     time.Duration // that slot
		reserve  time.Duration
		gate     GateView
		want     chain.Slot
	}{
		{"the next slot", alone, 100, 0, 0, GateView{}, 101},
		{"not before the reserve", alone, 100, 419 * ms, 80 * ms, GateView{}, 101},
		{"a reserve early", alone, 100, 420 * ms, 80 * ms, GateView{}, 102},
		{"a reserve of slots", alone, 100, 0, 2 * time.Second, GateView{}, 105},
		{"a signature in time asks for nothing", alone, 100, 100 * ms, 0, GateView{Given: 101}, 101},
		{"what nodeos waits for", alone, 100, 0, 0, GateView{Wanted: 103}, 103},
		{"blocks fill: one more than is signed", alone, 100, 0, 80 * ms, GateView{Given: 103}, 104},
		{"and the reserve", alone, 100, 0, time.Second, GateView{Given: 103}, 106},
		{"but not into the next window, for which nodeos waits", alone, 100, 0, 0, GateView{Given: 107}, 107},
		{"a wanted slot beyond belief is bounded", alone, 100, 0, 0, GateView{Wanted: 1000}, 116},
		{"within our window", shared, 104, 0, 0, GateView{}, 105},
		{"its last two slots together, and those of others", shared, 105, 0, 0, GateView{Given: 105}, 113},
		{"between our windows", shared, 110, 0, 0, GateView{}, 118},
		{"up to our next one", shared, 130, 0, 0, GateView{}, 131},
		{"and into it slot by slot", shared, 131, 0, 0, GateView{}, 132},
		{"an unknown schedule", nil, 100, 0, 0, GateView{}, 104},
	} {
		s, _ := world()
		s.Round.Schedule = c.schedule
		if got := planExtend(s, c.gate, timeOf(c.now).Add(c.into), c.reserve); got != c.want {
			t.Errorf("%s: %d, want %d", c.name, got, c.want)
		}
	}
}

func TestPlanFixedExtend(t *testing.T) {
	for _, c := range []struct {
		name         string
		now, started chain.Slot
		want         chain.Slot
	}{
		{"from the slot now", 101, 90, 105},
		{"from the slot being built", 100, 101, 105},
		{"plain production at the end of a window", 105, 107, 111},
		{"plain production at its start: no further", 106, 108, 112},
		{"blocks fill: to the end of the window", 100, 103, 107}, // the window is 96..107
		{"running ahead across the window's end", 100, 108, 116}, // bounded by slot(now)+MaxLease
		{"a started slot beyond belief is bounded", 100, 1000, 116},
	} {
		if got := planFixedExtend(4, c.now, c.started); got != c.want {
			t.Errorf("%s: %d, want %d", c.name, got, c.want)
		}
	}
}

func TestWhichDelaysAreStalls(t *testing.T) {
	s, _ := world()
	var stalls stallLog
	for _, c := range []struct {
		name      string
		at, delay time.Duration
		want      int
	}{
		{"a commit", 0, 80 * ms, 0},
		{"one stall", time.Second, 1200 * ms, 1},
		{"the same stall, measured again", time.Second, 1500 * ms, 1},
		{"an outage", time.Minute, 5 * time.Second, 1},
		{"a second stall, hours later", 20 * time.Hour, 900 * ms, 2},
		{"the first is forgotten", 25 * time.Hour, 70 * ms, 1},
		{"a long stall", 26 * time.Hour, 3 * time.Second, 2},
	} {
		stalls.observe(s, testNow.Add(c.at), testNow.Add(c.at+c.delay))
		if len(stalls) != c.want {
			t.Errorf("%s: got %d stalls, want %d", c.name, len(stalls), c.want)
		}
	}
}

// extending is holder a, whose standbys are always fit, with its controller.
type extending struct {
	*machine
	c *extendController
}

func newExtending(t *testing.T, change func(*fsm.State)) extending {
	s, peers := world()
	change(s)
	m := newMachine(t, newGroup(s, peers), "a", incA)
	return extending{m, &extendController{Manager: m.Manager}}
}

// at runs the controller at a moment and returns the lease's end.
func (e extending) at(t *testing.T, slot chain.Slot, into time.Duration) chain.Slot {
	t.Helper()
	e.slot, e.offset = slot, into
	e.group.Report(func(_ string, p *health.Peer) { p.Seen = e.now() })
	e.reconcile(t, e.c)
	return e.group.State.Lease.Last
}

func TestWhichLeaseIsUsed(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(*fsm.State)
		last   chain.Slot
		cause  health.ReserveCause
		grants uint64
	}{
		{"slot by slot", func(*fsm.State) {}, 106, health.ReserveConstant, 2},
		{"the switch", func(s *fsm.State) { s.Cluster.FixedLease = true }, 108, "", 4},
		{"maintenance", func(s *fsm.State) { s.Cluster.Maintenance = true }, 109, health.ReserveAlone, 2},
	} {
		e := newExtending(t, c.change)
		last := e.at(t, 104, 0)
		s := e.group.State
		if cause := e.report(s).Reserve.Cause; last != c.last || cause != c.cause || newLeaseSlots(s) != c.grants {
			t.Errorf("%s: up to %d for %q, new leases of %d", c.name, last, cause, newLeaseSlots(s))
		}
	}
}

func TestTheReserveIsLongWithoutASpareVoter(t *testing.T) {
	for name, c := range map[string]struct {
		third    func(*health.Peer)
		wantLong bool
	}{
		"is down":            {func(p *health.Peer) { p.Alive = false }, true},
		"has a stalled disk": {func(p *health.Peer) { p.Report.Stalled = true }, true},
		"has a stuck log":    {func(p *health.Peer) { p.Report.LogProblem = "no space left" }, true},
		"has an unfit node":  {func(p *health.Peer) { p.Report.Fit = false }, false},
		"has a wrong clock":  {func(p *health.Peer) { p.Report.OffsetMs = 5000 }, false},
	} {
		e := newExtending(t, func(*fsm.State) {})
		e.group.Report(func(id string, p *health.Peer) {
			if id == "c" {
				c.third(p)
			}
		})
		e.at(t, 104, 0)
		if got := e.report(e.group.State).Reserve; (got.Ms == 3000) != c.wantLong {
			t.Errorf("the third member %s: got %+v, want the long reserve: %t", name, got, c.wantLong)
		}
	}
}

// changingLeader is a group whose leader a test can replace.
type changingLeader struct {
	*group
	leader *string
}

func (g changingLeader) Leader() (id, addr string) { return *g.leader, "" }

func TestASlowCommitIsAStallAndAnElectionIsNot(t *testing.T) {
	for elections, want := range map[bool]int{false: 1, true: 0} {
		e, leader := newExtending(t, func(*fsm.State) {}), "b"
		e.SetCluster(changingLeader{e.group, &leader})
		e.group.Before = func(fsm.Command) error {
			if e.offset += 800 * ms; elections {
				leader = map[string]string{"b": "c", "c": "b"}[leader]
			}
			return nil
		}
		e.at(t, 104, 0)
		if got := len(e.c.stallLog); got != want {
			t.Errorf("with elections %v: got %d stalls, want %d", elections, got, want)
		}
	}
}

func TestAStandbyMeasuresItsPauses(t *testing.T) {
	e := newExtending(t, func(s *fsm.State) { s.Lease.Holder, s.Lease.Incarnation = "b", incB })
	e.at(t, 100, 0)
	e.at(t, 102, 100*ms)
	e.at(t, 104, 300*ms) // it was due at the start of 103
	if got := e.report(e.group.State).Stalls; got != 1 {
		t.Errorf("got %d stalls after pauses of 600 and 800 ms, want 1", got)
	}
}

// A holder whose disk hangs is heard, but applies nothing. If it asked for ever later slots, it would keep the lease and sign
// none of them.
func TestAnUnansweredExtensionIsRepeatedAsItWas(t *testing.T) {
	e := newExtending(t, func(*fsm.State) {})
	var asked chain.Slot
	e.group.Before = func(c fsm.Command) error { asked = c.(fsm.Extend).Last; return errLost }
	for slot := chain.Slot(104); slot < 107; slot++ {
		if e.at(t, slot, 0); asked != 106 {
			t.Fatalf("in slot %d it asks for %d", slot, asked)
		}
	}
	e.group.Before = nil
	if e.at(t, 107, 0); e.at(t, 107, 0) < 108 {
		t.Errorf("once answered, it does not catch up: %+v", e.group.State.Lease)
	}
}

// insisting is a group that notes the patience of the last extension.
type insisting struct {
	*group
	waitLeft *time.Duration
}

func (g insisting) Insist(ctx context.Context, c fsm.Command, waitLeft time.Duration) error {
	*g.waitLeft = waitLeft
	return Propose(ctx, g, c, "")
}

func TestTheHolderInsists(t *testing.T) {
	const never = -time.Hour
	for _, c := range []struct {
		name  string
		fixed bool
		want  time.Duration
	}{
		{"with the adaptive lease", false, 0},
		{"not with the fixed lease", true, never},
	} {
		e := newExtending(t, func(s *fsm.State) { s.Cluster.FixedLease = c.fixed })
		got := never
		e.SetCluster(insisting{e.group, &got})
		if last := e.at(t, 104, 30*ms); got != c.want || last == 104 {
			t.Errorf("%s: patience %v, lease up to %d", c.name, got, last)
		}
	}
}
