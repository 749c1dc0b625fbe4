package control

import (
	"testing"

	"roundtable/chain"
	"roundtable/fsm"
)

// blocklessNode has no block in any slot that it is asked about.
type blocklessNode struct{ Node }

func (blocklessNode) Signed(chain.Slot, chain.Slot) (int, bool) { return 0, true }

func TestAHeldClusterCountsNoSlotBeyondItsHead(t *testing.T) {
	for _, hold := range []*fsm.Hold{nil, {Index: 1}} {
		c := newScene(t)
		leaseReleased(c)
		c.s.Hold = hold
		c.node.Info.Schedule = []string{"bp"}
		c.node.Info.Head = blockOf(90)
		c.Manager.node = blocklessNode{c.Manager.node}
		c.slot = 200
		c.reconcile(t, &roundController{Manager: c.Manager})
		windows := c.group.State.Round.Windows
		if isCounted := len(windows) > 0; isCounted != (hold == nil) {
			t.Errorf("with the hold %+v: got the windows %+v", hold, windows)
		}
	}
}
