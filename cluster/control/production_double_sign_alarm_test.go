package control

import (
	"strings"
	"testing"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// TestWhatClosesAGateForGood: a block of ours closes it if the cluster did not sign it, or if this gate signed a different
// one [S10]. Gossip does not: a report by a member that may have signed the slot is counted and raises an alarm, any other
// report is ignored.
func TestWhatClosesAGateForGood(t *testing.T) {
	other := blockOf(103)
	other.Num = 1
	says := func(id, incarnation string, b chain.Block) func(map[string]health.Peer) {
		return func(peers map[string]health.Peer) {
			peers[id] = health.Peer{Alive: true, Seen: testNow, Report: health.Report{Member: id, Incarnation: incarnation, Signed: b}}
		}
	}
	for _, c := range []struct {
		name    string
		block   chain.Block
		gossip  func(map[string]health.Peer)
		asked   []chain.Block // the holder's answer when asked directly
		doubled uint64
		sealed  string
	}{
		{name: "a good one", block: blockOf(103), gossip: says("a", incA, blockOf(103))},
		{name: "the holder says it signed another", block: blockOf(103), gossip: says("a", incA, other), doubled: 1},
		{name: "the holder stands by it", block: blockOf(103), gossip: says("a", incA, other), asked: []chain.Block{blockOf(102), other}, doubled: 1, sealed: "member a signed block 1"},
		{name: "the holder does not stand by it", block: blockOf(103), gossip: says("a", incA, other), asked: []chain.Block{blockOf(103)}, doubled: 1},
		{name: "the holder said it before its restart", block: blockOf(103), gossip: says("a", incB, other)},
		{name: "a member that could not sign says it did", block: blockOf(103), gossip: says("c", incC, other)},
		{name: "a stranger says it signed", block: blockOf(103), gossip: says("ghost", incA, other)},
		{name: "nobody could sign it", block: blockOf(90), gossip: says("a", incA, other), doubled: 1, sealed: "no lease of this cluster covered that slot"},
		{name: "this gate signed another", block: blockOf(99), gossip: says("a", incA, blockOf(99)), doubled: 1, sealed: "this gate signed block 1"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, peers := world()
			s.Past = []fsm.Lease{{Epoch: 1, Holder: "c", Incarnation: incC, First: 80, Last: 84, Released: true}, {Epoch: 2, Holder: "b", Incarnation: incB, First: 95, Last: 99, Released: true}}
			m := newMachine(t, newGroup(s, peers), "b", incB)
			m.slot, m.started = 110, 80
			m.gate.view.Signed = SignedSlot{Epoch: 2, Block: chain.Block{Slot: 99, Num: 1}}
			if c.asked != nil {
				m.group.Answers = map[string][]chain.Block{"a": c.asked}
			}
			m.reconcile(t, m.watch)
			m.NoteChainBlock(c.block, "bp")
			m.reconcile(t, m.watch)
			c.gossip(peers) // the others report a little later
			for range 3 {
				m.reconcile(t, m.watch)
			}
			sealed := m.gate.View().Sealed
			if m.DoubleSignCount() != c.doubled || (sealed == "") != (c.sealed == "") || !strings.Contains(sealed, c.sealed) {
				t.Errorf("doubled %d, sealed %q", m.DoubleSignCount(), sealed)
			}
			alarms := 0
			for _, e := range m.group.State.History {
				if e.Kind == "alarm.doubled" {
					alarms++
				}
			}
			if alarms != int(c.doubled) {
				t.Errorf("%d alarms: %v", alarms, m.group.State.History)
			}
		})
	}
}

// TestSaid: a member confirms its recent reports, slot by slot.
func TestSaid(t *testing.T) {
	s, peers := world()
	m := newMachine(t, newGroup(s, peers), "b", incB)
	for slot := chain.Slot(1); slot <= maxReportedBlocks+1; slot++ {
		m.gate.view.Signed.Block, m.gate.view.Confirmed = blockOf(slot), chain.Block{}
		m.report(s)
		m.report(s)
	}
	if got := m.ReportedBlocks(1); len(got) != 0 {
		t.Errorf("still known: %v", got)
	}
	for slot := chain.Slot(2); slot <= maxReportedBlocks+1; slot++ {
		if got := m.ReportedBlocks(slot); len(got) != 1 || got[0] != blockOf(slot) {
			t.Errorf("slot %d: %v", slot, got)
		}
	}
}

// TestUnverifiedReportsRaiseLimitedAlarms: forged reports for every block do not fill the history.
func TestUnverifiedReportsRaiseLimitedAlarms(t *testing.T) {
	s, peers := world()
	m := newMachine(t, newGroup(s, peers), "b", incB)
	for slot := chain.Slot(100); slot <= 104; slot++ {
		forged := blockOf(slot)
		forged.Num = 1
		peers["a"] = health.Peer{Alive: true, Seen: testNow, Report: health.Report{Member: "a", Incarnation: incA, Signed: forged}}
		m.slot = slot
		m.NoteChainBlock(blockOf(slot), "bp")
		m.reconcile(t, m.watch)
	}
	if alarms := len(m.group.State.History); m.DoubleSignCount() != 5 || alarms != 1 || m.gate.View().Sealed != "" {
		t.Errorf("%d counted, %d lines in the history, sealed %q", m.DoubleSignCount(), alarms, m.gate.View().Sealed)
	}
}

// TestBlockBetweenTwoLeases: it closes the gate only if the later lease was granted without knowing of its signer.
func TestBlockBetweenTwoLeases(t *testing.T) {
	for _, c := range []struct {
		name     string
		slot     chain.Slot
		takeOver bool
		sealed   bool
	}{
		{name: "just before a failover", slot: 100, sealed: true},
		{name: "just before a takeover", slot: 100, takeOver: true},
		{name: "more than a round before a grant", slot: 90},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, peers := world()
			s.Lease = fsm.Lease{Epoch: 3, Holder: "a", Incarnation: incA, First: 80, Last: 84, Released: true}
			m := newMachine(t, newGroup(s, peers), "b", incB)
			m.started = 80
			if !c.takeOver {
				m.reconcile(t, &leaseController{Manager: m.Manager})
			} else if _, err := m.TakeOver(t.Context(), ""); err != nil {
				t.Fatal(err)
			}
			m.slot = 110
			m.reconcile(t, m.watch)
			m.NoteChainBlock(blockOf(c.slot), "bp")
			m.reconcile(t, m.watch)
			if why := m.gate.View().Sealed; m.group.State.Lease.Epoch != 4 || (why != "") != c.sealed {
				t.Errorf("%+v, sealed: %q", m.group.State.Lease, why)
			}
		})
	}
}

// TestBlocksOfAnotherChainAreNoDoubleSigning: a test network has the same slots, and often the same account.
func TestBlocksOfAnotherChainAreNoDoubleSigning(t *testing.T) {
	for name, c := range map[string]struct {
		chainID   string
		wantAlarm bool
	}{
		"another chain":    {strings.Repeat("d2", 32), false},
		"our chain":        {strings.Repeat("c1", 32), true},
		"an unknown chain": {"", true},
	} {
		s, peers := world()
		peers["a"] = health.Peer{Alive: true, Seen: testNow, Report: health.Report{Incarnation: incA, Signed: blockOf(103)}}
		m := newMachine(t, newGroup(s, peers), "b", incB)
		m.group.Answers = map[string][]chain.Block{"a": {blockOf(103)}}
		m.node.Info.ChainID = c.chainID
		m.NoteChainBlock(chain.Block{Slot: 103, Num: 7}, "bp")
		m.reconcile(t, m.watch)
		sealed := m.gate.View().Sealed
		if (sealed != "") != c.wantAlarm || (m.DoubleSignCount() > 0) != c.wantAlarm {
			t.Errorf("%s: got the seal %q and %d doubled blocks, want an alarm: %t", name, sealed, m.DoubleSignCount(), c.wantAlarm)
		}
	}
}
