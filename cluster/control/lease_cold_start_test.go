package control

import (
	"strings"
	"testing"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// coldStart returns a single producer's cluster in slot 130. All managers were restarted after the last lease, and all
// nodes have the block of slot 100.
func coldStart() (*fsm.State, map[string]health.Peer) {
	s, peers := world()
	s.Cluster.Producers, s.Round.Schedule, s.Lease.Released = []string{"us"}, []string{"us"}, true
	for id, m := range s.Members {
		m.Started = chain.Slot(110).UnixMilli()
		s.Members[id] = m
		changePeer(peers, id, func(p *health.Peer) { p.Report.Head, p.Seen = blockOf(100), timeOf(1000) })
	}
	return s, peers
}

func changePeer(peers map[string]health.Peer, id string, change func(*health.Peer)) {
	p := peers[id]
	change(&p)
	peers[id] = p
}

func nodeIs(state string) func(*health.Peer) {
	return func(p *health.Peer) { p.Report.Node, p.Report.Fit, p.Report.Head = state, false, chain.Block{} }
}

func TestColdStartWaitsForNewerBlocks(t *testing.T) {
	const starts, receives = "the node of a to start", "b to receive the newest blocks of a"
	for _, c := range []struct {
		name  string
		a     func(*health.Peer) // the last holder
		state func(*fsm.State)
		waits string // "" for a grant
	}{
		{name: "all nodes have the same head"},
		{name: "a node is starting", a: nodeIs("starting"), waits: starts},
		{name: "a node has not reported its head", a: nodeIs("running"), waits: starts},
		{name: "a node has one more block", a: func(p *health.Peer) { p.Report.Head = blockOf(101) }, waits: receives},
		{name: "a node has failed", a: nodeIs("failed")},
		{name: "a member has started, but not reported", a: func(p *health.Peer) { *p = health.Peer{} }, waits: "a to start"},
		{name: "a member is down", a: func(p *health.Peer) { *p = health.Peer{} }, state: func(s *fsm.State) {
			m := s.Members["a"]
			m.Started = chain.Slot(50).UnixMilli()
			s.Members["a"] = m
		}},
		{name: "a new cluster", a: nodeIs("starting"), waits: starts, state: func(s *fsm.State) {
			s.Lease, s.Round.Schedule = fsm.Lease{}, nil
		}},
		{name: "other producers have the blocks", a: nodeIs("starting"), state: func(s *fsm.State) {
			s.Round.Schedule = threeProducers
		}},
		{name: "a standby was never stopped", a: nodeIs("starting"), state: func(s *fsm.State) {
			m := s.Members["c"]
			m.Started = chain.Slot(50).UnixMilli()
			s.Members["c"] = m
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, peers := coldStart()
			if c.a != nil {
				changePeer(peers, "a", c.a)
			}
			if c.state != nil {
				c.state(s)
			}
			d := planLease(leaseInput{state: s, peers: peers, now: 130, at: timeOf(130), quorumSince: 110})
			if (d.grant == nil) != (c.waits != "") || !strings.Contains(d.reason, c.waits) {
				t.Errorf("granted %+v: %s", d.grant, d.reason)
			}
		})
	}
}

// The holder b lost its power in slot 100, and with it a final block that a's node may have kept.
func TestColdStartAfterAPowerLoss(t *testing.T) {
	absent := func(p *health.Peer) { *p = health.Peer{} }
	for _, c := range []struct {
		name     string
		started  chain.Slot // when the managers started; the lease ends in slot 108
		member   string
		change   func(*health.Peer)
		takeOver bool
		waits    string // "" for a grant
	}{
		{"the hosts are back before the lease ends", 105, "a", nodeIs("starting"), false, "the node of a to start"},
		{"only the standbys are back by then", 105, "b", absent, false, "b could sign until"},
		{"a standby's host is still booting", 105, "a", absent, false, "waiting for a to start"},
		{"the wait for a silent signer covers that", 110, "a", absent, false, ""},
		{"an operator takes over", 105, "a", absent, true, ""},
		{"a takeover gives up no block", 105, "b", absent, true, "--give-up-block"},
		{"the standbys have blocks from after their start", 95, "b", absent, false, ""},
		{"the standbys started before the lease", 80, "b", absent, false, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, peers := coldStart()
			s.Lease = fsm.Lease{Epoch: s.Lease.Epoch, Holder: "b", Incarnation: "earlier", First: 90, Last: 108}
			for id, m := range s.Members {
				m.Started = c.started.UnixMilli()
				s.Members[id] = m
			}
			changePeer(peers, c.member, c.change)
			if m := s.Members[c.member]; !peers[c.member].Alive { // the log has only its earlier start
				m.Started = chain.Slot(50).UnixMilli()
				s.Members[c.member] = m
			}
			_, got := coldStartWait(leaseInput{state: s, peers: peers, now: 130, takeOver: c.takeOver}, "c")
			if (got == "") != (c.waits == "") || !strings.Contains(got, c.waits) {
				t.Errorf("got the reason %q, want %q", got, c.waits)
			}
		})
	}
}

func TestANodeOnAnotherChainKnowsNothingOfOurBlocks(t *testing.T) {
	s, peers := coldStart()
	s.Lease = fsm.Lease{Epoch: s.Lease.Epoch, Holder: "b", Incarnation: "earlier", First: 90, Last: 108}
	m := s.Members["a"]
	m.Started = chain.Slot(50).UnixMilli()
	s.Members["a"] = m
	changePeer(peers, "a", func(p *health.Peer) {
		p.Report.Chain = "0ther"
		p.Report.Head = blockOf(130)
	})
	in := leaseInput{state: s, peers: peers, now: 130}
	if _, got := coldStartWait(in, "c"); got != "" {
		t.Errorf("with the holder back: got the reason %q, want none", got)
	}
	changePeer(peers, "b", func(p *health.Peer) { *p = health.Peer{} })
	const want = "b could sign until"
	if _, got := coldStartWait(in, "c"); !strings.Contains(got, want) {
		t.Errorf("without the holder: got the reason %q, want %q", got, want)
	}
}

// Each run has a new leader.
func TestColdStartDoesNotWaitForever(t *testing.T) {
	s, peers := coldStart()
	changePeer(peers, "a", nodeIs("starting"))
	m := newMachine(t, newGroup(s, peers), "b", incB)
	m.group.QuorumBegan = timeOf(110)
	const ends = 110 + coldStartSlots + 1
	for m.slot = 130; m.slot <= ends; m.slot++ {
		m.reconcile(t, &leaseController{Manager: m.Manager, since: m.slot})
		now, _ := m.group.View()
		if granted := now.Lease.Epoch > s.Lease.Epoch; granted != (m.slot == ends) {
			t.Fatalf("in slot %d the lease is %+v: %s", m.slot, now.Lease, m.LeaseReason())
		}
	}
}

func TestWhenTheWaitForAStartingNodeEnds(t *testing.T) {
	nodeSince := func(id string, slot chain.Slot) func(*scene) {
		return reports(id, func(r *health.Report) { r.NodeSince = slot })
	}
	returns := func(c *scene) { c.peer("c", func(p *health.Peer) { p.Returned = timeOf(128) }) }
	rows[chain.Slot]{
		"after an unheard member started":   {all(unheard("c"), startedAt(112, "c")), 112 + coldStartSlots},
		"after an absent member was back":   {returns, 128 + coldStartSlots},
		"after a majority was back":         {unchanged, 110 + coldStartSlots},
		"after the lease":                   {func(c *scene) { c.s.Lease.Last = 120 }, 120 + coldStartSlots},
		"after the candidate's node was up": {nodeSince("b", 125), 125 + coldStartSlots},
		"the other node keeps restarting":   {nodeSince("c", 129), 110 + coldStartSlots},
		"it is over":                        {func(c *scene) { c.slot = 111 + coldStartSlots }, 0},
	}.check(t, all(allRestarted, leaseReleased, nodeOf("c", "starting"), func(c *scene) { c.slot, c.in.quorumSince = 130, 110 }),
		func(c *scene) chain.Slot {
			until, _ := coldStartWait(c.input(), "b")
			return until
		})
}

// The manager of the holder a has crashed in slot 104, and is back. b has no node.
func TestNobodyWaitsForAMemberThatStoppedBeforeTheLastBlocks(t *testing.T) {
	lastHeard := func(slot chain.Slot) func(*scene) {
		return all(dead("c"), func(c *scene) { c.peer("c", func(p *health.Peer) { p.Seen = timeOf(slot) }) })
	}
	recordedLost := func(slot chain.Slot) func(*scene) {
		return all(unheard("c"), func(c *scene) {
			c.s, _ = c.s.Apply(fsm.Entry{Index: c.s.Index + 1, Command: fsm.NoteIncident{
				Name: fsm.MemberLost, Subject: "c", Since: slot.UnixMilli(), Text: "not heard"}})
		})
	}
	startingSince := func(slot chain.Slot) func(*scene) {
		return all(nodeOf("c", "starting"), reports("c", func(r *health.Report) { r.NodeSince = slot }))
	}
	rows[string]{
		"it died long before":              {lastHeard(60), ""},
		"it died with the holder":          {lastHeard(100), "waiting for c to start"},
		"the log has its early death":      {recordedLost(60), ""},
		"but it has started since":         {all(recordedLost(60), startedAt(70, "c")), "waiting for c to start"},
		"nothing is known of it":           {unheard("c"), "waiting for c to start"},
		"its node has long been starting":  {startingSince(60), ""},
		"its node stopped with the holder": {startingSince(103), "the node of c"},
		"nobody knows when it stopped":     {startingSince(0), "the node of c"},
	}.check(t, all(atSlot(108), startedAt(50, "b", "c"), startedAt(107, "a"), headOf("a", 103), nodeOf("b", "none"),
		record("b", func(m *fsm.Member) { m.Witness = true })), func(c *scene) string {
		_, reason := coldStartWait(c.input(), "a")
		return reason
	})
}
