package local

import (
	"testing"

	"roundtable/chain"
	"roundtable/node"
)

func TestBlocksOfTheNodeAreCounted(t *testing.T) {
	n := &Node{Monitor: node.NewMonitor(node.MonitorConfig{})}
	see := func(num uint32, slot chain.Slot) { n.recordBlock(chain.Block{Num: num, Slot: slot}) }
	if _, ok := n.Signed(1, 12); ok {
		t.Error("nothing was seen, yet it can tell")
	}
	for i := range uint32(10) {
		see(100+i, chain.Slot(200+i))
	}
	for _, c := range []struct {
		first, last chain.Slot
		want        int
		ok          bool
	}{{201, 209, 9, true}, {205, 230, 5, true}, {200, 205, 6, true}, {190, 205, 0, false}, {300, 311, 0, true}} {
		if got, ok := n.Signed(c.first, c.last); ok != c.ok || ok && got != c.want {
			t.Errorf("%d..%d: %d %v, want %d %v", c.first, c.last, got, ok, c.want, c.ok)
		}
	}
	syncing := &node.View{Syncing: true, Head: chain.Block{Num: 109, Slot: 209}}
	if _, ok := n.countSigned(syncing, 300, 311); ok {
		t.Error("slots that a syncing node has not reached count as missed")
	}
	if got, ok := n.countSigned(syncing, 201, 209); !ok || got != 9 {
		t.Errorf("slots that a syncing node has passed: %d %v", got, ok)
	}
	see(105, 215) // a fork switch: 105 and the later blocks were replaced
	if got, _ := n.Signed(201, 230); got != 5 {
		t.Errorf("after a fork switch: %d, want 5", got)
	}
	see(120, 230) // after a gap the older blocks cannot be used for counting
	if _, ok := n.Signed(201, 230); ok {
		t.Error("it counts across a hole")
	}
	for i := range uint32(3 * maxCachedBlocks) {
		see(121+i, chain.Slot(231+i))
	}
	if len(n.slots) > maxCachedBlocks {
		t.Errorf("%d blocks are kept", len(n.slots))
	}
}
