package operations

import (
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/cluster/control"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

func (w *operationFixture) linked(id string, links *health.Links) *operationFixture {
	return w.report(id, func(p *health.Peer) { p.Report.Reach = &health.Connectivity{Links: links} })
}

// onlyWay leaves one member with an outside peer, on a chain with other producers.
func (w *operationFixture) onlyWay(id string) *operationFixture {
	all := []string{"a", "b", "c"}
	w.s.Round.Schedule = []string{"bp", "others"}
	for _, member := range all {
		w.linked(member, &health.Links{Members: all})
	}
	return w.linked(id, &health.Links{Members: all, Outside: []uint32{1}})
}

func TestAWrongPeerStopsAtTheFirstNode(t *testing.T) {
	wrong := &health.Links{Misdialed: "relay:9875"}
	for name, c := range map[string]struct {
		links *health.Links
		after time.Duration
		want  string
	}{
		"its peer answers":        {&health.Links{Outside: []uint32{1}}, 0, "turn restart of b"},
		"its peers are not known": {nil, 0, "wait: c has not reported its p2p peers"},
		"and that lasts":          {nil, 2 * peerReportTimeout, "turn restart of b"},
		"no answer yet":           {wrong, 0, "wait: c gets no answer from its new p2p peer relay:9875"},
		"no answer in time":       {wrong, planTimeout + time.Second, "turn " + fsm.StepUndo + " of c"},
	} {
		w := rollingAt(fsm.KindRollout, fsm.StepRestart, "c").done("c").ended("c", "").later(c.after).linked("c", c.links)
		if got := w.decide(); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestProductionStaysOnTheOnlyWayToTheChain(t *testing.T) {
	for fault, waits := range map[string]bool{"": true, "it has crashed": false} {
		w := rollingAt(fsm.KindRollout, fsm.StepRestart, "b").done("c", "b").ended("b", "").onlyWay("a")
		move := decision{advance: &fsm.StartNextStep{Step: fsm.StepHandOver, Fault: fault}}
		if d := serializeHalts(planInput{state: w.s, op: w.op, peers: w.peers,
			at: w.at}, move); (d.advance == nil) != waits {
			t.Errorf("fault %q: got %+v, want a wait: %t", fault, d, waits)
		}
	}
}

func TestTheOnlyWayToTheChainGoesLast(t *testing.T) {
	for _, id := range []string{"a", "b", "c"} {
		w := rollingAt(fsm.KindRollout, fsm.StepValidate).onlyWay(id).
			with(asRelays(health.Serving, health.Serving, health.Serving))
		p := newPlanView(planInput{state: w.s, op: w.op, peers: w.peers, at: w.at})
		if got := p.weakestFirst([]string{"a", "b", "c"}); slices.Index(got, id) != 2 {
			t.Errorf("got the order %v, want %s last", got, id)
		}
	}
}

func TestBlocksThatEndWithARestart(t *testing.T) {
	for name, c := range map[string]struct {
		kind, step string
		head, now  time.Duration // in seconds since the step began; the node started at 10
		want       bool
	}{
		"they end at the stop":       {fsm.KindRollout, fsm.StepRestart, 5, 30, true},
		"the chain had halted":       {fsm.KindRollout, fsm.StepRestart, -2, 30, false},
		"some came after the start":  {fsm.KindRollout, fsm.StepRestart, 15, 40, false},
		"they are a little late":     {fsm.KindRollout, fsm.StepRestart, 5, 13, false},
		"nothing has changed":        {fsm.KindRestart, fsm.StepRestart, 5, 30, false},
		"the change is being undone": {fsm.KindRollout, fsm.StepUndo, 5, 30, false},
	} {
		o := rollingAt(c.kind, c.step, "b").op
		at := func(seconds time.Duration) time.Time {
			return time.UnixMilli(o.Current().Since).Add(seconds * time.Second)
		}
		n := control.NodeView{Started: at(10), Head: chain.Block{Slot: chain.SlotAt(at(c.head).UnixMilli())}}
		if got := blocksStoppedDuring(o, n, at(c.now)); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
