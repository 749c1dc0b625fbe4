package control

import (
	"strings"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// A holder that cannot sign releases the lease at once, if that helps [L16]. Slot 101 was signed last.
func TestAnEarlyRelease(t *testing.T) {
	late := timeOf(102).Add(maxSigningDelay)
	for _, c := range []struct {
		name   string
		change func(*releaseInput)
		want   string
	}{
		{"a block may be late", func(in *releaseInput) { in.at = late.Add(-ms) }, ""},
		{"but not that late", func(*releaseInput) {}, "unsigned"},
		{"nobody would do better", func(in *releaseInput) { in.hasSuccessor = false }, ""},
		{"the slot was not in the lease in time", func(in *releaseInput) { in.excused = 102 }, ""},
		{"the node was not resumed", func(in *releaseInput) { in.resumed = 0 }, ""},
		{"it has paused itself", func(in *releaseInput) { in.node.Paused, in.node.PausedKnown = true, true }, ""},
		{"it gives a reason", func(in *releaseInput) { in.node.Refused = Refusal{Reason: "x", At: late} }, ""},
		{"another producer's slot", func(in *releaseInput) { in.owner = func(chain.Slot) (string, bool) { return "x", true } }, ""},
		{"the fixed lease is patient", func(in *releaseInput) { in.state.Cluster.FixedLease = true }, ""},
		{"the signer failed", func(in *releaseInput) { in.at, in.gate.SignerFailed = timeOf(102), 102 }, "signer"},
		{"with nobody to take over", func(in *releaseInput) { in.hasSuccessor, in.gate.SignerFailed = false, 102 }, ""},
		{"some slots ago", func(in *releaseInput) { in.gate = GateView{Given: 103, SignerFailed: 100} }, ""},
		{"in an earlier epoch", func(in *releaseInput) { in.state.Lease.First, in.gate.SignerFailed = 103, 102 }, ""},
		{"a stuck node in our window", func(in *releaseInput) { in.node.Healthy = false }, "not healthy"},
		{"between our windows it gets time", func(in *releaseInput) {
			in.node.Healthy, in.gate.Given, in.state.Round.Schedule = false, 103, []string{"x", "bp", "y"}
		}, ""},
	} {
		s, _ := world()
		in := releaseInput{
			state: s, ours: true, node: NodeView{State: "running", Healthy: true}, at: late, resumed: 99,
			hasSuccessor: true,
			gate:         GateView{Given: 101}, owner: func(chain.Slot) (string, bool) { return "bp", true },
		}
		c.change(&in)
		in.now = slotAt(in.at)
		if got := planRelease(in); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}

func TestASharedFaultDoesNotKeepTheLeaseMoving(t *testing.T) {
	s, peers := world()
	released := func(id string, ago time.Duration) bool {
		s.History = append(s.History, fsm.Event{Kind: "lease.released", Subject: id, At: testNow.Add(-ago).UnixMilli()})
		return hasFreshSuccessor(s, successors(s, peers, testNow), testNow)
	}
	if !released("b", time.Minute) || !released("c", 2*time.Second) || released("b", time.Second) {
		t.Errorf("after %+v", s.History)
	}
}

// nodeos cannot sign while the log stalls, and is given time afterwards.
func TestALateExtensionIsNotTheNodesFault(t *testing.T) {
	s, peers := world()
	g := newGroup(s, peers)
	m := newMachine(t, g, "a", incA)
	m.node.Info.Paused, m.node.Info.Schedule, m.node.Info.Head.Slot = false, s.Round.Schedule, 101
	m.gate.view.Given, m.offset = 104, 100*ms
	c := &releaseController{Manager: m.Manager}
	for m.slot = 103; g.State.Lease.Open(); m.slot++ {
		if m.slot == 106 {
			g.Set(func(s *fsm.State) { s.Lease.Last = 115 })
		}
		g.Report(func(_ string, p *health.Peer) { p.Seen = m.now() })
		m.reconcile(t, c)
	}
	if at := m.slot - 1; at != 108 {
		t.Errorf("released in slot %d; 107 is the first that nodeos could sign", at)
	}
}

// An account outside the schedule signs nothing, so its last signature does not limit the search for unsigned slots.
func TestTheSearchForUnsignedSlotsDoesNotGrowWithUptime(t *testing.T) {
	const minute, resumed = 120, 100 // slots
	for name, schedule := range map[string][]string{"outside the schedule": {"x", "y", "z"}, "an unknown schedule": nil} {
		lookups := func(uptime chain.Slot) (count int) {
			s, _ := world()
			s.Round.Schedule = schedule
			in := releaseInput{
				state: s, ours: true, node: NodeView{State: "running", Healthy: true}, hasSuccessor: true,
				resumed: resumed, now: resumed + uptime, at: timeOf(resumed + uptime),
			}
			in.owner = func(chain.Slot) (string, bool) {
				count++
				return "x", true
			}
			if reason := planRelease(in); reason != "" {
				t.Errorf("%s: got a release because %q, want none", name, reason)
			}
			return count
		}
		if early, late := lookups(10*minute), lookups(24*60*minute); late != early {
			t.Errorf("%s: got %d lookups after a day, want %d as after ten minutes", name, late, early)
		}
	}
}

func TestUnsignedSlotsAddUpAcrossTwoWindows(t *testing.T) {
	s, _ := world()
	s.Round.Schedule = []string{"bp", "x", "y"} // our windows begin at 108 and 144
	in := releaseInput{state: s, resumed: 100, gate: GateView{Given: 117}, now: 146}
	in.owner = func(slot chain.Slot) (string, bool) { return s.Round.Schedule[slot.Owner(3)], true }
	if got := countUnsignedSlots(in); got != 4 {
		t.Errorf("got %d unsigned slots, want 4", got)
	}
}
