package control

import (
	"strings"
	"testing"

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
		{"it has signed the next slot", func(in *releaseInput) { in.gate = GateView{Given: 103, SignerFailed: 102} }, ""},
		{"it was too slow for its last block", func(in *releaseInput) { in.gate = GateView{Given: 103, SignerFailed: 103} }, "signer"},
		{"a stuck head right after the first block", func(in *releaseInput) {
			in.node.Stalled = true
			in.gate.Given = 103
			in.firstSigned = 103
		}, ""},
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
		if _, got := planRelease(in); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}

// releasedIn makes a member's last lease one that ended in a slot.
func releasedIn(id string, slot chain.Slot, cause fsm.ReleaseCause) func(*scene) {
	return func(c *scene) {
		c.s.Past = append(c.s.Past, fsm.Lease{Holder: id, Last: slot, Released: true, Cause: cause})
	}
}

func TestWhenASuccessorJustifiesAnEarlyRelease(t *testing.T) {
	thenGranted := func(c *scene) { c.s.History = []fsm.Event{{Kind: "lease.granted", Data: fsm.Details{Epoch: 1}}} }
	rows[bool]{
		"it has never held the lease": {unchanged, true},
		"it has just released it":     {releasedIn("c", 198, fsm.ReleaseFault), false},
		"and has restarted its node":  {all(releasedIn("c", 198, fsm.ReleaseFault), reports("c", func(r *health.Report) { r.NodeSince = 199 })), true},
		"it did so a while ago":       {releasedIn("c", 170, fsm.ReleaseFault), true},
		"it has just transferred it":  {releasedIn("c", 198, ""), true},
		"its release has no cause":    {all(releasedIn("c", 198, ""), thenGranted), false},
	}.check(t, all(atSlot(200), releasedIn("b", 196, fsm.ReleaseFault)), func(c *scene) bool {
		in := releaseInput{state: c.s, now: c.slot, at: c.now()}
		in.noteSuccessors([]string{"b", "c"}, c.peers)
		return in.hasSuccessor
	})
}

// The holder a has signed nothing since its lease began in slot 200, and neither did b and c before.
func TestAFailureThatAllShareLeavesTheLeaseWhereItIs(t *testing.T) {
	base := func(c *scene) {
		all(atSlot(210), releasedIn("b", 194, fsm.ReleaseNoBlock), releasedIn("c", 199, fsm.ReleaseNoBlock))(c)
		c.s.Lease.First = 200
	}
	rows[fsm.ReleaseCause]{
		"all fail alike":          {unchanged, ""},
		"there is no successor":   {all(dead("b"), dead("c")), ""},
		"it is time to try again": {atSlot(200 + sharedFailureSlots), fsm.ReleaseNoBlock},
		"but not between windows": {all(atSlot(200+sharedFailureSlots+10), amongOthers), ""},
		"only another member hears one": {
			all(dead("b"), releasedIn("b", 80, ""), reports("c", func(r *health.Report) { r.Links = []string{"b"} })), fsm.ReleaseNoBlock},
		"one failed long ago":               {releasedIn("b", 80, fsm.ReleaseNoBlock), fsm.ReleaseNoBlock},
		"one failed in another way":         {releasedIn("b", 196, fsm.ReleaseNoSignature), fsm.ReleaseNoBlock},
		"one has restarted its node":        {reports("b", func(r *health.Report) { r.NodeSince = 205 }), fsm.ReleaseNoBlock},
		"here the signer fails":             {func(c *scene) { c.gate.view.SignerFailed = 209 }, fsm.ReleaseNoSignature},
		"its head is stuck, as theirs were": {func(c *scene) { c.node.Info.Stalled = true }, ""},
		"it is stuck although it signs":     {func(c *scene) { c.node.Info.Stalled, c.gate.view.Given = true, 210 }, fsm.ReleaseFault},
		"the holder did sign":               {func(c *scene) { c.gate.view.Given = 203 }, fsm.ReleaseFault},
	}.check(t, base, func(c *scene) fsm.ReleaseCause {
		in := releaseInput{
			state: c.s, ours: true, gate: c.gate.view, resumed: 200,
			node: NodeView{State: "running", Healthy: true, Stalled: c.node.Info.Stalled},
			now:  c.slot, at: c.now(), owner: func(slot chain.Slot) (string, bool) {
				return c.s.Round.Schedule[slot.Owner(len(c.s.Round.Schedule))], true
			},
		}
		in.noteSuccessors(successors(c.s, c.peers, c.now()), c.peers)
		cause, _ := planRelease(in)
		return cause
	})
}

func TestTheLogHasTheFirstCauseOfARelease(t *testing.T) {
	lostOnce := func(c *scene) {
		c.group.Before = func(fsm.Command) error { return errLost }
		if err := c.Release(t.Context(), c.s.Lease, fsm.ReleaseFork, "the first"); err == nil {
			t.Error("got no error for a lost proposal")
		}
		c.group.Before = nil
	}
	rows[string]{
		"one attempt":             {unchanged, "fault: the last."},
		"an earlier one was lost": {lostOnce, "fork: the first."},
		"the manager is stopping": {func(c *scene) { c.stopping.Store(true) }, "stop: the last."},
		"a member cannot read it": {record("c", func(m *fsm.Member) { m.EntryVersion = fsm.Floor }), ": ."},
	}.check(t, unchanged, func(c *scene) string {
		if err := c.Release(t.Context(), c.s.Lease, fsm.ReleaseFault, "the last"); err != nil || c.group.State.Lease.Open() {
			t.Errorf("got the error %v and the lease %+v, want a release", err, c.group.State.Lease)
		}
		return string(c.group.State.Lease.Cause) + ": " + c.group.State.Lease.Reason + "."
	})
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
			if _, reason := planRelease(in); reason != "" {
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
