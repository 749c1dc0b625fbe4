package control

import (
	"strings"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

func TestOverdue(t *testing.T) {
	const long = time.Hour
	for _, c := range []struct {
		name           string
		late           time.Duration // after the time of the last slot
		leader, holder time.Duration // leads of the clocks over the median
		unchanged      time.Duration // for how long the lease has been
		want           bool
	}{
		{"the extension may be on its way", 249 * ms, 0, 0, long, false},
		{"it is missing", 250 * ms, 0, 0, long, true},
		{"long over", 1450 * ms, 0, 0, long, true},
		{"a late extension has just come", 750 * ms, 0, 0, 100 * ms, false},
		{"the leader's clock is ahead", 250 * ms, 100 * ms, 0, long, false},
		{"the holder's is behind", 250 * ms, 0, -100 * ms, long, false},
		{"by its own time", 350 * ms, 0, -100 * ms, long, true},
		{"a clock far behind buys only a slot", 750 * ms, 0, -long, long, true},
		{"no offset makes it earlier", 200 * ms, -100 * ms, 100 * ms, long, false},
	} {
		s, _ := world()
		at := timeOf(s.Lease.Last).Add(c.late)
		in := leaseInput{state: s, at: at, ahead: c.leader, offsets: map[string]time.Duration{"a": c.holder}}
		if got := overdue(in, at.Add(-c.unchanged)); got != c.want {
			t.Errorf("%s: got overdue = %v, want %v", c.name, got, c.want)
		}
	}
}

// The leader wakes when the holder becomes overdue, and grants a short lease to a member that does not lead.
func TestAFailover(t *testing.T) {
	s, peers := world()
	g := newGroup(s, peers)
	m := newMachine(t, g, "b", incB)
	c := &leaseController{Manager: m.Manager}
	m.slot = 104
	g.Report(func(id string, p *health.Peer) {
		if id != "a" {
			p.Seen = m.now()
		}
	})
	again, err := c.Reconcile(t.Context(), s)
	if err != nil || again != grantDelay || len(g.Log) > 0 {
		t.Fatalf("at the time of the last slot: again in %v, %v, %v", again, g.Log, err)
	}
	m.offset = again
	m.reconcile(t, c)
	if want := (fsm.Lease{Epoch: 4, Holder: "c", Incarnation: incC, First: 105, Last: 106}); g.State.Lease != want {
		t.Fatalf("got lease %+v, want %+v", g.State.Lease, want)
	}
	if why := g.Log[0].(fsm.Grant).Reason; !strings.Contains(why, "not heard since") {
		t.Errorf("the reason is %q", why)
	}
}

// If the holder was only slow, its last block still comes. Its successor waits for that as long as it costs nothing [L2].
func TestTheSuccessorWaitsForTheLastSlot(t *testing.T) {
	for _, c := range []struct {
		name     string
		head     chain.Slot
		into     time.Duration // slot 104
		schedule []string
		runs     bool
	}{
		{"the block is missing", 103, 399 * ms, []string{"bp"}, false},
		{"it is there", 104, 300 * ms, []string{"bp"}, true},
		{"the last moment", 103, 400 * ms, []string{"bp"}, true},
		{"the slot was another producer's", 103, 300 * ms, []string{"x", "bp"}, true},
	} {
		s, peers := world()
		s.Round.Schedule = c.schedule
		g := newGroup(s, peers)
		if err := Propose(t.Context(), g, fsm.Grant{Epoch: 4, Holder: "b", Incarnation: incB, First: 105, Last: 106}, ""); err != nil {
			t.Fatal(err)
		}
		m := newMachine(t, g, "b", incB)
		m.slot, m.offset, m.node.Info.Head.Slot = 104, c.into, c.head
		m.permit(t)
		if m.reconcile(t, m.production()); m.node.View().Paused == c.runs {
			t.Errorf("%s: paused is %v", c.name, c.runs)
		}
	}
}

func TestTheLeaderWaitsForAnExtensionInItsQueue(t *testing.T) {
	s, _ := world()
	e := &fsm.Extend{Epoch: s.Lease.Epoch, Last: s.Lease.Last + 2}
	if !leaderLogIsSlow(leaseInput{state: s, now: e.Last}, e) || leaderLogIsSlow(leaseInput{state: s, now: e.Last + 3}, e) {
		t.Error("want a wait for as long as the extension is of use")
	}
}
