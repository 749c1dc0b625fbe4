package control

import (
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

func TestFinalityIsReported(t *testing.T) {
	s, peers := world()
	g := newGroup(s, peers)
	m := newMachine(t, g, "a", incA)
	m.slot = 1000
	lib, num, savanna := uint32(4280), uint32(5000), false
	look := func(final, head chain.Slot) int {
		n := NodeView{State: "running", FinalAt: time.UnixMilli(final.UnixMilli()), Head: chain.Block{Slot: head, Num: num}, LIB: lib, Savanna: savanna}
		return m.finality(n).Stands
	}
	for _, c := range []struct {
		name        string
		final, head chain.Slot
		want        int
	}{{"it goes on", 995, 1000, 0}, {"a few producers are away", 950, 1000, 0}, {"it stands", 800, 1000, 100}, {"the chain stands, too", 800, 802, 0}} {
		if got := look(c.final, c.head); got != c.want {
			t.Errorf("%s: %d, want %d", c.name, got, c.want)
		}
	}
	lib = 1
	for _, c := range []struct {
		num     uint32
		savanna bool
		want    int
	}{{320, false, 0}, {youngChainBlocks, false, 100}, {320, true, 100}} {
		if num, savanna = c.num, c.savanna; look(800, 1000) != c.want {
			t.Errorf("a chain of %d blocks, none of them final, instant finality %v: %d, want %d", c.num, c.savanna, look(800, 1000), c.want)
		}
	}

	told := func(id string, f func(*health.Report)) {
		p := peers[id]
		f(&p.Report)
		peers[id] = p
	}
	for _, id := range []string{"a", "b", "c"} {
		told(id, func(r *health.Report) { r.Finality.Stands, r.LIB = 40, 4280 })
	}
	c := &finalityLeader{Manager: m.Manager}
	m.reconcile(t, c)
	m.reconcile(t, c)
	if raised, ok := g.Log[len(g.Log)-1].(fsm.RaiseAlarm); !ok || len(g.Log) != 1 || raised.Text != "no block has become final since #4280" {
		t.Errorf("%+v", g.Log)
	}
	told("b", func(r *health.Report) { r.Finality.Stands = 0 }) // the others are cut off or catching up
	if text, _ := planFinalityAlarm(g.State, peers); text != "" {
		t.Errorf("b sees blocks become final: %q", text)
	}
	told("a", func(r *health.Report) { r.Withheld = "no recent votes received from others" })
	if text, _ := planFinalityAlarm(g.State, peers); text != "nodeos has paused itself: no recent votes received from others" {
		t.Errorf("%q", text)
	}
}

func TestNodeOffTheChainDoesNotHideStalledFinality(t *testing.T) {
	for name, leave := range waysOffTheChain {
		s, peers := world()
		for _, id := range []string{"a", "b"} {
			changePeer(peers, id, func(p *health.Peer) { p.Report.Finality.Stands = 40 })
		}
		changePeer(peers, "c", leave)
		if text, _ := planFinalityAlarm(s, peers); text == "" {
			t.Errorf("%s: got no alarm, want one", name)
		}
	}
}
