package cluster

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/drill"
	"roundtable/manager"
	"roundtable/test/box"
)

// TestColdStartKeepsTheNewestBlocks stops the members of a single producer one after the other, and starts them all again.
// The node that stopped first is ready first, and lacks final blocks. It must not continue the chain without them.
func TestColdStartKeepsTheNewestBlocks(t *testing.T) {
	t.Attr("ci", "safety")
	t.Parallel()
	for name, foundAgain := range map[string]bool{"with the log": false, "founded again": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := layOut(t, drill.Options{})
			b.Up()
			early := b.Members[0]
			b.Stop(early)
			b.AwaitOtherHolder(early.ID)
			box.AwaitSlot(drill.SlotNow() + chain.WindowSlots)
			stop, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			box.Must(t, b.Close(stop))

			if foundAgain {
				for _, m := range b.Members {
					box.Must(t, os.RemoveAll(filepath.Join(m.Home, "raft")))
				}
				box.Must(t, manager.PermitFounding(early.Home))
			}
			b.AddNodeArgs(func(m *drill.Member) []string {
				if m == early {
					return nil
				}
				return []string{"--sim-slow-start", "6s"}
			})
			if foundAgain {
				b.UpAsNewCluster()
			} else {
				b.Up()
			}
			box.AwaitSlot(b.First + 4)
			b.CheckSlots(true)
		})
	}
}
