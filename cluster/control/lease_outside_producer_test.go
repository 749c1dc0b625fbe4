package control

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// withOutsideProducer returns a state of three producers without a lease. "us" is ours; our windows are slots 0..11, 36..47, 72..83,
// 108..119 ...
func withOutsideProducer() (*fsm.State, map[string]health.Peer) {
	s, peers := world()
	s.Lease, s.Cluster.Producers = fsm.Lease{}, []string{"us"}
	return s, peers
}

var threeProducers = []string{"us", "x", "y"}

// TestNobodyIsGrantedWhatAnotherNodeSigns: one member's evidence is enough. It expires a whole round after the newest
// block, and an operator can override it.
func TestNobodyIsGrantedWhatAnotherNodeSigns(t *testing.T) {
	told := health.ForeignBlock{Producer: "us", Num: 77, Slot: 83, Since: 36, Until: 123}
	recovered := fsm.Lease{Epoch: 4, First: 70, Last: 80, Released: true}
	for _, c := range []struct {
		name     string
		change   func(*fsm.State, *health.ForeignBlock, *leaseInput)
		grant    bool
		takeOver bool
	}{
		{name: "a block of the last round"},
		{name: "an operator says that the other node is stopped", takeOver: true, grant: true},
		{name: "a whole round went by", change: func(_ *fsm.State, _ *health.ForeignBlock, in *leaseInput) { in.now = 124 }, grant: true},
		{name: "it is somebody else's", change: func(_ *fsm.State, f *health.ForeignBlock, _ *leaseInput) { f.Producer = "x" }, grant: true},
		{name: "after a recovery", change: func(s *fsm.State, _ *health.ForeignBlock, _ *leaseInput) { s.Lease = recovered }},
		{name: "after a release", change: func(s *fsm.State, _ *health.ForeignBlock, _ *leaseInput) {
			s.Lease = fsm.Lease{Epoch: 4, Holder: "a", Incarnation: incA, First: 70, Last: 80, Released: true}
		}},
		{name: "the holder's range ended before it", change: func(s *fsm.State, _ *health.ForeignBlock, _ *leaseInput) {
			s.Lease = fsm.Lease{Epoch: 4, Holder: "a", Incarnation: incA, First: 70, Last: 82}
		}},
		{name: "a lease covers it: the member lags", change: func(s *fsm.State, _ *health.ForeignBlock, _ *leaseInput) {
			s.Lease = fsm.Lease{Epoch: 4, Holder: "a", Incarnation: incA, First: 70, Last: 83}
		}, grant: true},
		{name: "a lease covers it, and its holder signed another block", change: func(s *fsm.State, f *health.ForeignBlock, _ *leaseInput) {
			s.Lease, f.Proved = fsm.Lease{Epoch: 4, Holder: "a", Incarnation: incA, First: 70, Last: 83}, true
		}},
		{name: "of an earlier lease", change: func(s *fsm.State, f *health.ForeignBlock, _ *leaseInput) {
			s.Lease, f.Proved = fsm.Lease{Epoch: 5, Holder: "a", Incarnation: incA, First: 90, Last: 95}, true
		}, grant: true},
		{name: "the chain has 125 producers", change: func(_ *fsm.State, f *health.ForeignBlock, _ *leaseInput) {
			f.Until = f.Slot + 125*chain.WindowSlots + countDelaySlots
		}},
		{name: "a report that would stop production for ever", change: func(_ *fsm.State, f *health.ForeignBlock, _ *leaseInput) { f.Until = 1 << 40 }, grant: true},
		{name: "a block of the far future", change: func(_ *fsm.State, f *health.ForeignBlock, _ *leaseInput) { f.Slot, f.Until = 200, 240 }, grant: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, peers := withOutsideProducer()
			f := told
			in := leaseInput{state: s, peers: peers, now: 103, at: testNow, since: 10, offsets: map[string]time.Duration{"b": 0}, takeOver: c.takeOver}
			if c.change != nil {
				c.change(s, &f, &in)
			}
			p := peers["c"]
			p.Report.Foreign = &f
			peers["c"] = p
			d := planLease(in)
			if (d.grant != nil) != c.grant {
				t.Errorf("granted %+v: %s", d.grant, d.reason)
			}
			if said := strings.Contains(d.reason, "another node produces for us") && strings.Contains(d.reason, "block is 77") && strings.Contains(d.reason, "roundtable takeover"); said == c.grant {
				t.Errorf("the reason: %s", d.reason)
			}
		})
	}
}

// TestMemberWaitsUntilItKnowsTheLastRound: if the lease was free for a while, an old node may have been started.
func TestMemberWaitsUntilItKnowsTheLastRound(t *testing.T) {
	held := fsm.Lease{Epoch: 4, Holder: "a", Incarnation: incA, First: 400, Last: 480}
	for _, c := range []struct {
		name   string
		lease  fsm.Lease
		now    chain.Slot
		unseen chain.Slot
		behind uint32
		alone  bool // its only peer is another member's node
		want   string
	}{
		{name: "the first lease, all is seen", now: 500},
		{name: "the first lease, most of the last round is not", now: 500, unseen: 490, want: "our window at 00:03:54 UTC is missing"},
		{name: "older blocks do not matter", now: 500, unseen: 463},
		{name: "the first lease, the node syncs", now: 500, behind: 7, want: "7 blocks behind"},
		{name: "the first lease, the node met only members", now: 500, alone: true, want: "no p2p peer outside"},
		{name: "a failover does not wait", lease: held, now: 504, unseen: 500, behind: 7},
		{name: "all were down", lease: held, now: 520, unseen: 504, want: "missing"},
		{name: "only other producers' windows are unseen", lease: held, now: 520, unseen: 503},
		{name: "what our lease covers need not be seen", lease: held, now: 505, unseen: 480},
		{name: "after a recovery", lease: fsm.Lease{Epoch: 5, Last: 360, Released: true}, now: 500, unseen: 499, want: "missing"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, peers := withOutsideProducer()
			s.Lease = c.lease
			m := newMachine(t, newGroup(s, peers), "b", incB)
			m.slot = c.now
			m.node.Info.Schedule, m.node.Info.Unseen, m.node.Info.Behind = threeProducers, c.unseen, c.behind
			if c.alone {
				a := s.Members["a"]
				a.P2P = "a:1"
				s.Members["a"] = a
				m.started, m.node.Info.Configured, m.node.Info.Connected, m.node.Info.Peers = 490, []string{"peer:1", "a:1"}, []string{"a:1"}, 1
			}
			r := m.report(s)
			if !strings.Contains(r.Unsure, c.want) || c.want == "" && r.Unsure != "" {
				t.Fatalf("unsure %q, want %q", r.Unsure, c.want)
			}
			if c.want == "" {
				return
			}
			for id, p := range peers {
				p.Report.Fit = id == "b"
				if id == "b" {
					p.Report.Unsure = r.Unsure
				}
				peers[id] = p
			}
			in := leaseInput{state: s, peers: peers, now: max(c.now, c.lease.Last+1), at: testNow, since: 10, offsets: map[string]time.Duration{"b": 0}}
			if d := planLease(in); d.grant != nil || !strings.Contains(d.reason, c.want) {
				t.Errorf("granted %+v: %s", d.grant, d.reason)
			}
			in.takeOver = true
			if d := planLease(in); d.grant == nil {
				t.Errorf("an operator wants it: %s", d.reason)
			}
		})
	}
}

// TestReportOfAnOutsideProducer follows a member that first sees the other node's blocks and then those of a lease.
func TestReportOfAnOutsideProducer(t *testing.T) {
	s, peers := withOutsideProducer()
	s.Lease = fsm.Lease{Epoch: 1, Holder: "a", First: 36, Last: 47, Released: true}
	s.LastBlock = blockOf(47)
	m := newMachine(t, newGroup(s, peers), "b", incB)
	m.node.Info.Schedule = threeProducers
	m.NoteChainBlock(chain.Block{Slot: 1, Num: 1}, "us") // the first block of a chain has no signer
	m.NoteChainBlock(blockOf(50), "x")
	m.slot = 50
	if f := m.report(s).Foreign; f != nil {
		t.Fatalf("a chain that we do not produce: %+v", f)
	}
	for slot := chain.Slot(72); slot <= 83; slot++ {
		m.NoteChainBlock(blockOf(slot), "us")
	}
	m.slot = 90
	if f := m.report(s).Foreign; f == nil || *f != (health.ForeignBlock{Producer: "us", Num: 83, Slot: 83, Since: 72, Until: 123}) {
		t.Fatalf("told %+v", f)
	}
	m.slot = 124
	if f := m.report(s).Foreign; f != nil {
		t.Errorf("a round later: %+v", f)
	}
	m.slot, s.Lease = 90, fsm.Lease{Epoch: 1, Holder: "a", First: 60, Last: 85}
	if f := m.report(s).Foreign; f != nil {
		t.Errorf("a lease covers them: %+v", f)
	}
}

// TestTakeOver waits for a block that may still come, and refuses while such blocks come.
func TestTakeOver(t *testing.T) {
	for _, c := range []struct {
		name  string
		still bool // it continues to sign
		lease fsm.Lease
		want  string
	}{
		{name: "the other node is stopped"},
		{name: "it still produces", still: true, want: "still produces for us"},
		{name: "the lease is held", lease: fsm.Lease{Epoch: 1, Holder: "a", Incarnation: incA, First: 60, Last: 110}, want: "the lease is held"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, peers := withOutsideProducer()
			s.Lease = c.lease
			g := newGroup(s, peers)
			m := newMachine(t, g, "b", incB)
			see := func() {
				g.Report(func(id string, p *health.Peer) {
					if id == "c" {
						p.Report.Foreign = &health.ForeignBlock{Producer: "us", Num: 77, Slot: 103, Until: 143}
					}
				})
			}
			see()
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			if !c.still {
				m.slot = 106
				g.Report(func(_ string, p *health.Peer) { p.Seen = m.now() })
			}
			_, err := m.TakeOver(ctx, "")
			if c.want == "" {
				if l := g.State.Lease; err != nil || l.Epoch != 1 || l.First != 107 {
					t.Errorf("%v, lease %+v", err, l)
				}
				return
			}
			if !errors.Is(err, ErrTakeOver) || !strings.Contains(err.Error(), c.want) {
				t.Errorf("want %q, got %v", c.want, err)
			}
		})
	}
}

// TestTwoBlocksOfOursInTheLog: if ours wins the fork, only the log shows the other node's block. A log line closes no
// gate.
func TestTwoBlocksOfOursInTheLog(t *testing.T) {
	s, peers := world()
	m := newMachine(t, newGroup(s, peers), "b", incB)
	other := func(slot chain.Slot) chain.Block {
		b := blockOf(slot)
		b.ID = strings.Repeat("ab", 8)
		return b
	}
	logged := func(b chain.Block) chain.Block { b.ID = b.ID[8:24]; return b }
	m.NoteLoggedBlock(logged(blockOf(101)), "bp")
	m.NoteLoggedBlock(blockOf(101), "bp") // a repetition
	m.NoteLoggedBlock(other(101), "x")
	m.reconcile(t, m.watch)
	if m.DoubleSignCount() != 0 {
		t.Fatal("one block for each slot is no alarm")
	}
	for slot := chain.Slot(101); slot <= 103; slot++ {
		m.NoteLoggedBlock(logged(blockOf(slot)), "bp")
		m.NoteLoggedBlock(other(slot), "bp")
		m.NoteLoggedBlock(other(slot), "bp")
		m.reconcile(t, m.watch)
	}
	alarms := 0
	for _, e := range m.group.State.History {
		if e.Kind == "alarm.doubled" && strings.Contains(e.Text, "two blocks for slot 101") {
			alarms++
		}
	}
	if m.DoubleSignCount() != 0 || alarms != 1 || m.gate.View().Sealed != "" {
		t.Errorf("doubled %d, alarms %d, sealed %q", m.DoubleSignCount(), alarms, m.gate.View().Sealed)
	}
}
