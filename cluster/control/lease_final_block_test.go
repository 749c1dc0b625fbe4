package control

import (
	"strings"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

func TestNoGrantWithoutTheFinalBlocks(t *testing.T) {
	handoff := func(parent uint64) func(*fsm.State) {
		return func(s *fsm.State) {
			s.Final = blockOf(101)
			s.Operations = []fsm.Operation{{
				ID: 9, Kind: fsm.KindHandoff, Outcome: fsm.Running, Vacant: true, Parent: parent,
				Handoff: &fsm.Handoff{To: "b", Epoch: s.Lease.Epoch}, Steps: []fsm.Step{{Name: fsm.StepValidate}},
			}}
		}
	}
	for _, c := range []struct {
		name     string
		change   func(*fsm.State)
		forked   bool
		refusal  string
		failsFor chain.Slot // the last holder's node, since its manager started
	}{
		{name: "it has the block", change: func(s *fsm.State) { s.Final = blockOf(100) }},
		{name: "one block short", change: func(s *fsm.State) { s.Final = blockOf(101) }, refusal: "roundtable handoff b --give-up-block"},
		{name: "on a fork", change: func(s *fsm.State) { s.Final = blockOf(99) }, forked: true, refusal: "on a fork"},
		{name: "only a final window is known", refusal: "behind our last final block", change: func(s *fsm.State) {
			s.Round.Windows, s.Round.Final = []fsm.Window{{First: 108, Signed: 1}}, []chain.Slot{108}
		}},
		{name: "the lease was not released", change: func(s *fsm.State) { s.Lease.Released = false }, refusal: "start a,"},
		{name: "the last holder's node keeps failing", change: func(s *fsm.State) { s.Lease.Released = false }, failsFor: 41},
		{name: "an operator's handoff", change: handoff(0), refusal: "behind our last final block"},
		{name: "an operation's handoff", change: handoff(8), refusal: "behind our last final block"},
	} {
		s, peers := coldStart()
		c.change(s)
		changePeer(peers, "a", nodeIs("failed"))
		changePeer(peers, "a", func(p *health.Peer) { p.Report.At = (120 + c.failsFor).UnixMilli() })
		changePeer(peers, "c", nodeIs("failed"))
		changePeer(peers, "b", func(p *health.Peer) { p.Report.Forked = c.forked })
		g, reason := PlanGrant(s, peers, 1000, timeOf(1000))
		if (g == nil) != (c.refusal != "") || !strings.Contains(reason, c.refusal) || g != nil && g.Rollback {
			t.Errorf("%s: got grant %+v with reason %q; want granted = %v, no rollback, a reason containing %q",
				c.name, g, reason, c.refusal == "", c.refusal)
		}
	}
}

func TestForked(t *testing.T) {
	s, _ := world()
	s.Final = chain.Block{Slot: 100, Num: 50, ID: strings.Repeat("a", 64)}
	other, old := chain.Block{Slot: 100, Num: 50, ID: strings.Repeat("b", 64)}, chain.Block{Slot: 70, Num: 20}
	for name, c := range map[string]struct {
		node   NodeView
		forked bool
	}{
		"the same block":             {NodeView{Head: s.Final}, false},
		"another block":              {NodeView{Head: other}, true},
		"behind":                     {NodeView{Head: old}, false},
		"too short for its time":     {NodeView{Head: chain.Block{Slot: 90, Num: 20}}, true},
		"behind, and nodeos says so": {NodeView{Head: old, ForkedAt: testNow}, true},
		"only nodeos says so":        {NodeView{Head: s.Final, ForkedAt: testNow}, false},
	} {
		m := newTestManager(t, Config{Now: func() time.Time { return testNow }})
		m.NoteChainBlock(other, "us") // replaced by the next one
		m.NoteChainBlock(c.node.Head, "us")
		if m.forked(s, c.node) != c.forked {
			t.Errorf("%s: want forked to be %v", name, c.forked)
		}
	}
}
