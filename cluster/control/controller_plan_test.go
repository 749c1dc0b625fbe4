package control

import (
	"errors"
	"strings"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// restores returns an operation that restored a member's node, started at a slot.
func restores(at chain.Slot, member string, auto bool) []fsm.Operation {
	return []fsm.Operation{{ID: 9, Kind: fsm.KindRestore, Outcome: fsm.Done, Started: at.UnixMilli(), Task: &fsm.Task{Member: member, Auto: auto}}}
}

// snapshots returns an operation in which a member's nodeos writes a chain snapshot.
func snapshots(member string) []fsm.Operation {
	step := fsm.Step{Name: fsm.StepSnapshot, Assignee: member, Assignments: []fsm.Assignment{{Member: member, Incarnation: incB}}}
	return []fsm.Operation{{ID: 9, Kind: fsm.KindBackup, Outcome: fsm.Running, Task: &fsm.Task{Member: member, Copies: fsm.CopiesSnapshot}, Steps: []fsm.Step{step}}}
}

func TestPlanLease(t *testing.T) {
	type change struct {
		s     *fsm.State
		peers map[string]health.Peer
		in    *leaseInput
	}
	report := func(c change, id string, f func(*health.Peer)) {
		p := c.peers[id]
		f(&p)
		c.peers[id] = p
	}
	for _, c := range []struct {
		name   string
		change func(change)
		holder string // "" for no grant
		first  chain.Slot
		reason string
	}{
		{"held", func(c change) { c.in.now = 103 }, "", 0, "is held"},
		{"used up: a holder that did not extend comes last", func(c change) { c.in.now = 104 }, "b", 105, "failover"},
		{"and not for the blocks that nobody else has", func(c change) {
			c.in.now = 104
			report(c, "a", func(p *health.Peer) { p.Report.Head.Slot = 104 })
			report(c, "b", func(p *health.Peer) { p.Report.Head.Slot = 99 })
			report(c, "c", func(p *health.Peer) { p.Report.Head.Slot = 100 })
		}, "c", 105, "failover"},
		{"whose node is to get other data comes late", func(c change) {
			c.in.now = 104
			o := restores(90, "b", false)
			o[0].Outcome, o[0].Steps = fsm.Running, []fsm.Step{{Name: fsm.StepFetch, Assignee: "b", Assignments: []fsm.Assignment{{Member: "b", Incarnation: incB}}}}
			c.s.Operations = o
		}, "c", 105, "failover"},
		{"who stands still for a snapshot comes late", func(c change) {
			c.in.now = 104
			c.s.Operations = snapshots("b")
		}, "c", 105, "failover"},
		{"and is better than nobody", func(c change) {
			c.in.now = 104
			c.s.Operations = snapshots("b")
			for _, id := range []string{"a", "c"} {
				report(c, id, func(p *health.Peer) { p.Alive = false })
			}
		}, "b", 105, "failover"},
		{"a node that is behind the others is still no choice", func(c change) {
			c.in.now = 104
			report(c, "a", func(p *health.Peer) { p.Report.Head.Slot = 104 })
			report(c, "b", func(p *health.Peer) { p.Report.Head.Slot, p.Report.Fit = 100, false })
			report(c, "c", func(p *health.Peer) { p.Report.Head.Slot = 97 })
		}, "a", 105, "ran out"},
		{"used up, but the leader's clock jumped", func(c change) { c.in.now, c.in.jumped = 136, true }, "", 0, "jumped"},
		{"used up, holder dead", func(c change) { c.in.now = 104; report(c, "a", func(p *health.Peer) { p.Alive = false }) }, "b", 105, "failover"},
		{"long dead: from the slot now on", func(c change) { c.in.now = 150; report(c, "a", func(p *health.Peer) { p.Alive = false }) }, "b", 150, "failover"},
		{"used up, holder silent but not yet dead in gossip", func(c change) {
			c.in.now = 104
			report(c, "a", func(p *health.Peer) { p.Seen = testNow.Add(-2 * time.Second) })
		}, "b", 105, "failover"},
		{"a leader whose clock is off grants nothing", func(c change) { c.in.now, c.in.ahead = 104, 600*time.Millisecond }, "", 0, "clock"},
		{"a leader that heard nobody's clock waits, however long", func(c change) { c.in.now, c.in.clockUnchecked = 1000, true }, "", 0, "compared its clock"},
		{"a member whose clock the leader finds off is unfit", func(c change) { c.in.now, c.in.offsets["b"] = 104, -600*time.Millisecond }, "c", 105, "failover"},
		{"even where there is nobody else", func(c change) {
			c.in.now = 104
			for _, id := range []string{"a", "b", "c"} {
				c.in.offsets[id] = 600 * time.Millisecond
			}
		}, "", 0, "600 ms off the median"},
		{"a new leader waits", func(c change) { c.in.now, c.in.since = 104, 103 }, "", 0, "giving the holder time"},
		{"a new leader grants what was released at once", func(c change) { c.in.now, c.in.since = 102, 102; c.s.Lease.Released = true }, "b", 105, "released"},
		{"the only one that is left has old data", func(c change) {
			c.in.now, c.s.Lease.Released = 102, true
			c.s.Round.Windows = []fsm.Window{{First: 480, Due: 12, Signed: 12}, {First: 900, Due: 12, Missed: 12}}
		}, "", 0, "slots behind what we signed"},
		{"it has not much less", func(c change) {
			c.in.now, c.s.Lease.Released = 102, true
			c.s.Round.Windows = []fsm.Window{{First: 456, Due: 12, Signed: 1}}
		}, "b", 105, "released"},
		{"old data, and a handoff that told of newer", func(c change) { c.in.now, c.s.Lease.Released, c.s.LastBlock.Slot = 102, true, 600 }, "", 0, "slots behind what we signed"},
		{"old data that an operator has restored", func(c change) {
			c.in.now, c.s.Lease.Released = 102, true
			c.s.Round.Windows = []fsm.Window{{First: 480, Due: 12, Signed: 12}}
			c.s.Operations = restores(505, "c", false)
		}, "", 0, "slots behind what we signed"},
		{"old data that nobody asked for", func(c change) {
			c.in.now, c.s.Lease.Released = 102, true
			c.s.Round.Windows = []fsm.Window{{First: 480, Due: 12, Signed: 12}}
			c.s.Operations = restores(505, "c", true)
		}, "", 0, "slots behind what we signed"},
		{"old data that was wanted while somebody signed", func(c change) {
			c.in.now, c.s.Lease.Released = 102, true
			c.s.Round.Windows = []fsm.Window{{First: 480, Due: 12, Signed: 12}}
			c.s.Operations = restores(504, "c", false)
		}, "", 0, "slots behind what we signed"},
		{"who gave it up gets it where nobody else is fit", func(c change) {
			c.in.now, c.s.Lease.Released = 102, true
			report(c, "b", func(p *health.Peer) { p.Alive = false })
			report(c, "c", func(p *health.Peer) { p.Alive = false })
		}, "a", 105, "released"},
		{"who gave it up before comes after who did not", func(c change) {
			c.in.now, c.s.Lease.Released = 102, true
			c.s.Past = []fsm.Lease{{Epoch: 2, Holder: "b", Incarnation: incB, First: 90, Last: 99, Released: true}}
		}, "c", 105, "released"},
		{"restarted holder: beyond its old range at once", func(c change) {
			m := c.s.Members["a"]
			m.Incarnation = strings.Repeat("e", 32)
			c.s.Members["a"] = m
			c.in.now = 102
		}, "b", 105, "restarted"},
		{"priority decides between standbys", func(c change) {
			c.in.now = 110
			report(c, "a", func(p *health.Peer) { p.Report.Fit = false })
			m := c.s.Members["c"]
			m.Priority = 5
			c.s.Members["c"] = m
		}, "c", 110, ""},
		{"a node that is behind never wins", func(c change) {
			c.in.now = 110
			report(c, "a", func(p *health.Peer) { p.Report.Fit = false })
			report(c, "b", func(p *health.Peer) { p.Report.Head.Slot = 98 })
		}, "c", 110, ""},
		{"nobody fit: nobody gets it, with the reasons", func(c change) {
			c.in.now = 110
			for _, id := range []string{"a", "b", "c"} {
				report(c, id, func(p *health.Peer) { p.Report.Fit, p.Report.Reason = false, "node down" })
			}
		}, "", 0, "a node down; b node down; c node down"},
		{"cluster maintenance: only the holder again", func(c change) {
			c.in.now, c.s.Cluster.Maintenance = 110, true
			report(c, "a", func(p *health.Peer) { p.Alive = false })
		}, "", 0, "in maintenance, so production does not move to a fit standby (b c)"},
		{"two clocks, far apart", func(c change) { c.in.now, c.in.skew = 104, 600*time.Millisecond }, "", 0, "two clocks"},
		{"the first lease starts beyond every head seen", func(c change) {
			c.in.now, c.s.Lease = 103, fsm.Lease{}
			report(c, "b", func(p *health.Peer) { p.Report.Head.Slot = 105 })
			report(c, "a", func(p *health.Peer) { p.Report.Head.Slot = 105 })
			report(c, "c", func(p *health.Peer) { p.Report.Head.Slot = 105 })
		}, "a", 106, "first lease"},
		{"after a recovery: beyond the fence and every head seen", func(c change) {
			c.in.now = 303
			c.s.Lease = fsm.Lease{Epoch: 4, First: 90, Last: 100, Released: true}
			for _, id := range []string{"a", "b", "c"} {
				report(c, id, func(p *health.Peer) { p.Report.Head.Slot = 305 })
			}
		}, "a", 306, "after a recovery"},
		{"after a recovery: the fence is not over", func(c change) {
			c.in.now = 103
			c.s.Lease = fsm.Lease{Epoch: 4, First: 90, Last: 118, Released: true}
		}, "", 0, "production starts automatically once"},
		{"after a recovery: a head that is early, as heads are", func(c change) {
			c.in.now = 303
			c.s.Lease = fsm.Lease{Epoch: 4, First: 90, Last: 100, Released: true}
			for _, id := range []string{"a", "b", "c"} {
				report(c, id, func(p *health.Peer) { p.Report.Head.Slot = 303 + maxHeadLead })
			}
		}, "a", 316, "after a recovery"},
		{"after a recovery: a head that the leader's clock has not reached", func(c change) {
			c.in.now = 103
			c.s.Lease = fsm.Lease{Epoch: 4, First: 90, Last: 100, Released: true}
			report(c, "c", func(p *health.Peer) { p.Report.Head.Slot = 104 + maxHeadLead })
		}, "", 0, "13 slots ahead of the leader's clock: correct that clock"},
		{"a head far ahead is none for the first lease of all", func(c change) {
			c.in.now, c.s.Lease = 103, fsm.Lease{}
			for _, id := range []string{"a", "b", "c"} {
				report(c, id, func(p *health.Peer) { p.Report.Head.Slot = 1000 })
			}
		}, "a", 115, "first lease"},
		{"after a recovery, in maintenance", func(c change) {
			c.in.now, c.s.Cluster.Maintenance = 330, true
			c.s.Lease = fsm.Lease{Epoch: 4, First: 90, Last: 118, Released: true}
		}, "", 0, "maintenance off"},
		{"no configuration", func(c change) { c.s.Cluster = fsm.Cluster{}; c.in.now = 200 }, "", 0, "no configuration"},
	} {
		s, peers := world()
		in := leaseInput{state: s, peers: peers, now: 103, at: testNow, since: 10, offsets: map[string]time.Duration{"b": 0, "c": 0}}
		c.change(change{s, peers, &in})
		d := planLease(in)
		if !strings.Contains(d.reason, c.reason) {
			t.Errorf("%s: reason %q does not say %q", c.name, d.reason, c.reason)
		}
		switch {
		case d.grant == nil && c.holder != "":
			t.Errorf("%s: no grant: %s", c.name, d.reason)
		case d.grant != nil && (d.grant.Holder != c.holder || d.grant.First != c.first):
			t.Errorf("%s: granted %s from %d, want %q from %d", c.name, d.grant.Holder, d.grant.First, c.holder, c.first)
		case d.grant != nil:
			if _, r := s.Apply(fsm.Entry{Index: 9, Command: *d.grant}); r.Err != nil {
				t.Errorf("%s: the state refuses the grant: %v", c.name, r.Err)
			}
		}
	}
}

func TestUnfit(t *testing.T) {
	for name, change := range map[string]func(*fsm.Member, *health.Peer){
		"witness":             func(m *fsm.Member, _ *health.Peer) { m.Witness = true },
		"in maintenance":      func(m *fsm.Member, _ *health.Peer) { m.Maintenance = true },
		"paused":              func(m *fsm.Member, _ *health.Peer) { m.Paused = true },
		"nofailover":          func(m *fsm.Member, _ *health.Peer) { m.NoFailover = true },
		"not alive":           func(_ *fsm.Member, p *health.Peer) { p.Alive = false },
		"restarted":           func(_ *fsm.Member, p *health.Peer) { p.Report.Incarnation = incC },
		"gate sealed":         func(_ *fsm.Member, p *health.Peer) { p.Report.Sealed = "doubled" },
		"on another chain":    func(_ *fsm.Member, p *health.Peer) { p.Report.Chain = "ffff" },
		"disk stalled":        func(_ *fsm.Member, p *health.Peer) { p.Report.Stalled = true },
		"report is 1.3 s old": func(_ *fsm.Member, p *health.Peer) { p.Seen = testNow.Add(-1300 * time.Millisecond) },
		"not fit":             func(_ *fsm.Member, p *health.Peer) { p.Report.Fit = false },
		"clock":               func(_ *fsm.Member, p *health.Peer) { p.Report.OffsetMs = -501 },
		"3 slots behind":      func(_ *fsm.Member, p *health.Peer) { p.Report.Head.Slot = 98 },
		"":                    func(_ *fsm.Member, p *health.Peer) { p.Report.Head.Slot = 99; p.Report.OffsetMs = 500 },
	} {
		s, peers := world()
		m, p := s.Members["b"], peers["b"]
		change(&m, &p)
		s.Members["b"] = m
		if got := Unfit(s, "b", p, 101, testNow, false); !strings.Contains(got, name) || (name == "" && got != "") {
			t.Errorf("want %q, got %q", name, got)
		}
	}
}

func TestPlanProduction(t *testing.T) {
	healthy := NodeView{State: "running", Healthy: true}
	base := productionInput{lease: fsm.Lease{Epoch: 1, First: 100, Last: 104}, mine: true, node: healthy, now: 101, open: true, hasPrevBlock: true}
	for _, c := range []struct {
		name   string
		change func(*productionInput)
		want   bool
	}{
		{"ours", func(*productionInput) {}, true},
		{"not ours", func(in *productionInput) { in.mine = false }, false},
		{"last slot of the range", func(in *productionInput) { in.now = 104 }, true},
		{"the gate waits for the extension", func(in *productionInput) { in.now = 106 }, true},
		{"range used up", func(in *productionInput) { in.now = 107 }, false},
		{"range not begun", func(in *productionInput) { in.now = 98 }, false},
		{"the first slot is next", func(in *productionInput) { in.now = 99 }, true},
		{"sick node", func(in *productionInput) { in.node.Healthy = false }, false},
		{"the gate is not open yet", func(in *productionInput) { in.open = false }, false},
		{"the last block is missing", func(in *productionInput) { in.hasPrevBlock, in.waitLeft = false, time.Millisecond },
			false},
		{"and is not waited for any longer", func(in *productionInput) { in.hasPrevBlock = false }, true},
	} {
		in := base
		c.change(&in)
		if got, reason := planProduction(in); got != c.want {
			t.Errorf("%s: got %v (%s), want %v", c.name, got, reason, c.want)
		}
	}
}

func TestPlanRelease(t *testing.T) {
	healthy := NodeView{State: "running", Healthy: true}
	for _, c := range []struct {
		name   string
		change func(*releaseInput)
		want   string
	}{
		{"keeps", func(*releaseInput) {}, ""},
		{"not ours", func(in *releaseInput) { in.ours = false; in.node.Healthy = false }, ""},
		{"a handoff is handing it on", func(in *releaseInput) { in.inTransfer = true; in.gate.Closed = 3 }, ""},
		{"closed gate", func(in *releaseInput) { in.gate.Closed = 3 }, "final"},
		{"sealed", func(in *releaseInput) { in.gate.Sealed = "x" }, "sealed"},
		{"clock", func(in *releaseInput) { in.clockOffset = -600 * time.Millisecond }, "clock"},
		{"cut off from the chain", func(in *releaseInput) { in.cutOff = "no p2p peers" }, "p2p"},
		{"node down", func(in *releaseInput) { in.node = NodeView{State: "failed", Reason: "exit 1"} }, "exit 1"},
		{"3 silent slots are noise", func(in *releaseInput) { in.now = 104 }, ""},
		{"4 silent slots are not", func(in *releaseInput) { in.now = 105 }, "unsigned"},
		{"silence before the node was resumed does not count", func(in *releaseInput) { in.now, in.resumed = 105, 104 }, ""},
	} {
		s, _ := world()
		in := releaseInput{state: s, ours: true, owner: func(chain.Slot) (string, bool) { return "bp", true }, node: healthy, now: 101, resumed: 99, gate: GateView{Given: 100}}
		c.change(&in)
		if _, got := planRelease(in); !strings.Contains(got, c.want) || (c.want == "" && got != "") {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}

func TestPlanAwait(t *testing.T) {
	s, _ := world()
	s.Cluster.Producers = []string{"us"}
	s.Round.Schedule = []string{"us", "x", "y"} // our windows: slots 0..11, 36..47
	for _, c := range []struct {
		now  chain.Slot
		when string
		want chain.Slot
	}{{5, "safe", 12}, {5, "now", 5}, {11, "safe", 12}, {12, "safe", 12}, {20, "safe", 20}, {33, "safe", 48}, {30, "safe", 30}, {35, "safe", 48}, {46, "safe", 48}, {47, "safe", 48}} {
		if got := planAwait(s, c.when, c.now); got != c.want {
			t.Errorf("now %d, %s: %d, want %d", c.now, c.when, got, c.want)
		}
	}
	s.Round.Schedule = []string{"us"}
	if got := planAwait(s, "safe", 7); got != 7 {
		t.Errorf("a chain without a gap has nothing to wait for, got %d", got)
	}
}

// TestAdmitAnOldProgram: a member's program must read the whole log.
func TestAdmitAnOldProgram(t *testing.T) {
	m := newTestManager(t, Config{})
	for version := range uint32(fsm.EntryVersion + 2) {
		_, err := m.Admit(fsm.PutMember{Member: fsm.Member{ID: "b", EntryVersion: version}})
		refused := errors.Is(err, fsm.ErrTooOld) && strings.Contains(err.Error(), "members need 12")
		if version >= 12 && err != nil || version < 12 && !refused {
			t.Errorf("a member that understands version %d: %v", version, err)
		}
	}
}

func TestAdmitClampsTheReach(t *testing.T) {
	now := time.UnixMilli(chain.Slot(1000).UnixMilli())
	m := newTestManager(t, Config{Now: func() time.Time { return now }})
	for _, c := range []struct {
		in   fsm.Command
		want chain.Slot
	}{
		{fsm.Extend{Last: 1010}, 1010}, {fsm.Extend{Last: 1020}, 1016}, {fsm.Grant{First: 1005, Last: 1019}, 1016},
		{fsm.Transfer{Signed: 1000, Last: 1030}, 1016}, {fsm.Grant{First: 1030, Last: 1040}, 1030},
	} {
		out, err := m.Admit(c.in)
		if err != nil {
			t.Fatal(err)
		}
		var last chain.Slot
		switch v := out.(type) {
		case fsm.Extend:
			last = v.Last
		case fsm.Grant:
			last = v.Last
		case fsm.Transfer:
			last = v.Last
		}
		if last != c.want {
			t.Errorf("%#v: clamped to %d, want %d", c.in, last, c.want)
		}
	}
}

// TestAdmitAfterAJump: a leader whose clock jumped grants no slots, to itself or others, but accepts releases.
func TestAdmitAfterAJump(t *testing.T) {
	m := newTestManager(t, Config{Jumped: func() bool { return true }})
	for _, c := range []fsm.Command{fsm.Extend{Last: 1}, fsm.Grant{First: 1, Last: 2}, fsm.Transfer{Signed: 1, Last: 2}} {
		if out, err := m.Admit(c); err == nil {
			t.Errorf("%#v admitted as %#v", c, out)
		}
	}
	if _, err := m.Admit(fsm.Release{}); err != nil {
		t.Error(err)
	}
}

func TestPlanWindow(t *testing.T) {
	s, _ := world() // the first remembered lease starts at slot 100; windows: 96..107, 108..119
	all := func(first, last chain.Slot) (int, bool) { return int(last - first + 1), true }
	one := func(first, last chain.Slot) (int, bool) {
		if first <= 102 && 102 <= last {
			return 1, true
		}
		return 0, true
	}
	none := func(chain.Slot, chain.Slot) (int, bool) { return 0, false }
	for _, c := range []struct {
		name   string
		now    chain.Slot
		signed func(first, last chain.Slot) (int, bool)
		want   fsm.Window
		ok     bool
	}{
		{"not settled", 111, all, fsm.Window{}, false},
		{"the first window is not whole", 112, all, fsm.Window{Producer: "bp", First: 96, Due: 8, Signed: 8, Slots: "....ssssssss"}, true},
		{"misses", 112, one, fsm.Window{Producer: "bp", First: 96, Due: 8, Signed: 1, Missed: 7, Slots: "....mmsmmmmm"}, true},
		{"unknown is not guessed", 112, none, fsm.Window{}, false},
		{"a whole window", 124, all, fsm.Window{Producer: "bp", First: 108, Due: 12, Signed: 12, Slots: "ssssssssssss"}, true},
	} {
		if c.want.First > 96 {
			s.Round.Windows = []fsm.Window{{First: 96}}
		}
		m := &Manager{}
		m.seenBlocks.recordSchedule(NodeView{Schedule: []string{"bp"}})
		if got, _ := planWindow(s, c.now, m.dueOwner(s), c.signed, false); (got.Due > 0) != c.ok || got != c.want {
			t.Errorf("%s: %+v, want %+v", c.name, got, c.want)
		}
	}
}

func TestLastPossiblySigned(t *testing.T) {
	l := fsm.Lease{Epoch: 3, First: 100, Last: 110}
	rec := func(epoch uint64, slot chain.Slot) SignedSlot {
		return SignedSlot{Epoch: epoch, Block: chain.Block{Slot: slot, Num: 7}}
	}
	for _, c := range []struct {
		name string
		rec  SignedSlot
		now  chain.Slot
		want chain.Slot
		num  uint32
	}{
		{"in production: what was signed ahead of time", rec(3, 104), 103, 104, 7},
		{"slots that are over go to nobody", rec(3, 104), 108, 107, 7},
		{"the whole range is over", rec(3, 104), 200, 110, 7},
		{"nothing signed yet", SignedSlot{Epoch: 3}, 98, 99, 0},
		{"nothing signed in this epoch", rec(2, 90), 105, 104, 0},
	} {
		signed, block := lastPossiblySigned(l, c.rec, c.now)
		if signed != c.want || block.Num != c.num {
			t.Errorf("%s: signed %d, block %d, want %d, %d", c.name, signed, block.Num, c.want, c.num)
		}
	}
}
