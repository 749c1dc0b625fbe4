package control

import (
	"strings"
	"testing"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

func TestOldGroupIsFenced(t *testing.T) {
	const last, late = 104, 104 + resumeSlots + 1 // the end of the lease, and the first slot that is too late
	for _, c := range []struct {
		name      string
		now       chain.Slot
		started   map[string]chain.Slot // a and b were restarted, c is silent, unless this says otherwise
		cReports  string                // incarnation
		noLease   bool
		witness   bool // c
		takeOver  bool
		wantGrant bool
	}{
		{name: "in time", now: late - 1, started: map[string]chain.Slot{"a": 150, "b": 150}, wantGrant: true},
		{name: "too late", now: late},
		{name: "the managers were back in time", now: 900, started: map[string]chain.Slot{"a": late - 1}, wantGrant: true},
		{name: "the silent one never signs", now: late, witness: true, wantGrant: true},
		{name: "an operator takes over", now: late, takeOver: true, wantGrant: true},
		{name: "all are back", now: late, cReports: incC, wantGrant: true},
		{name: "a process of another group reports", now: late, cReports: strings.Repeat("9", 32)},
		{name: "one has kept running", now: late, started: map[string]chain.Slot{"b": last}, wantGrant: true},
		{name: "the silent one was back after the outage", now: 900, started: map[string]chain.Slot{"c": 200}, wantGrant: true},
		{name: "no lease yet", now: late, noLease: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, peers := world()
			s.Lease.Released = true
			if c.noLease {
				s.Lease = fsm.Lease{}
			}
			for id, slot := range map[string]chain.Slot{"a": min(late, c.now), "b": min(late, c.now), "c": 50} {
				if other, ok := c.started[id]; ok {
					slot = other
				}
				m := s.Members[id]
				m.Started, m.Witness = slot.UnixMilli(), c.witness && id == "c"
				s.Members[id] = m
			}
			peers["c"] = health.Peer{Report: health.Report{Incarnation: c.cReports}}
			d := planLease(leaseInput{state: s, peers: peers, now: c.now, at: testNow, takeOver: c.takeOver})
			if (d.grant != nil) != c.wantGrant || !c.wantGrant && d.reason != ExplainRecoveryFence(s, peers, c.now) {
				t.Errorf("granted %+v: %s", d.grant, d.reason)
			}
		})
	}
}

// TestSurvivorWaits: until the old group's time to resume is over and a round has passed, whatever an operator says.
func TestSurvivorWaits(t *testing.T) {
	s, peers := world()
	s.Lease, s.Round.Schedule = fsm.Lease{Epoch: 4, First: 90, Last: 100, Released: true}, threeProducers
	const from = 100 + resumeSlots + 36 + countDelaySlots
	for _, takeOver := range []bool{false, true} {
		for now, want := range map[chain.Slot]bool{103: false, from - 1: false, from: true} {
			d := planLease(leaseInput{state: s, peers: peers, now: now, at: testNow, takeOver: takeOver})
			if (d.grant != nil) != want {
				t.Errorf("slot %d, takeover %v: granted %+v: %s", now, takeOver, d.grant, d.reason)
			}
		}
	}
}

// TestSurvivorYields: a block of ours after the fenced range counts however old it is.
func TestSurvivorYields(t *testing.T) {
	for slot, want := range map[chain.Slot]bool{100: false, 101: true} {
		s, peers := world()
		s.Lease = fsm.Lease{Epoch: 4, First: 90, Last: 100, Released: true}
		m := newMachine(t, newGroup(s, peers), "b", incB)
		m.slot = 500
		m.NoteChainBlock(blockOf(slot), "bp")
		m.reconcile(t, &leaseController{Manager: m.Manager})
		if yielded := m.group.State.Yielded != nil; yielded != want {
			t.Errorf("after a block in slot %d: yielded %v", slot, yielded)
		}
	}
}

func TestBlocksOfAnotherChainAreNotTheOldGroups(t *testing.T) {
	s, peers := world()
	s.Lease = fsm.Lease{Epoch: 3, First: 90, Last: 95, Released: true}
	m := newMachine(t, newGroup(s, peers), "a", incA)
	m.NoteChainBlock(blockOf(102), "bp")
	for chainID, want := range map[string]bool{s.Cluster.ChainID: true, defaultChain: false} {
		m.node.Info.ChainID = chainID
		if got := m.oldGroupResumed(m.leaseInput(s)); got != want {
			t.Errorf("on the chain %s: got %t, want %t", chainID, got, want)
		}
	}
}
