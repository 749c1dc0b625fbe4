package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/test/box"
)

// TestTakeOverFromTheOldNode starts a cluster next to the node that produces for the account, and follows the manual: that node stops in
// the gap after its window, and the cluster takes over. Then it gets production back for a window (yield). No slot is signed twice or lost.
func TestTakeOverFromTheOldNode(t *testing.T) {
	t.Attr("ci", "safety long")
	t.Parallel()
	takeOver(t, filepath.Join(built, "simnodeos"))
}

// TestTakeOverFromARealNode does the same if ROUNDTABLE_TEST_NODEOS names a nodeos.
func TestTakeOverFromARealNode(t *testing.T) {
	takeOver(t, realNodeos(t))
}

// realNodeos is the nodeos for tests that need a real one.
func realNodeos(t *testing.T) string {
	t.Helper()
	nodeos := os.Getenv("ROUNDTABLE_TEST_NODEOS")
	if nodeos == "" {
		t.Skip("ROUNDTABLE_TEST_NODEOS names no nodeos")
	}
	return nodeos
}

func takeOver(t *testing.T, nodeos string) {
	b := layOut(t, drill.Options{Producers: 3, Nodeos: nodeos})
	box.Must(t, b.StartRest())
	old := box.StartOldNode(t, b.Sandbox, nodeos)
	box.Eventually(t, time.Minute, "a window of the old node on the chain", func(context.Context) error {
		accepted, err := old.Accepted()
		if err == nil && len(accepted) < 12 {
			err = fmt.Errorf("%d blocks", len(accepted))
		}
		return err
	})
	box.Must(t, b.Start())
	box.Eventually(t, time.Minute, "a status that names the other node", func(ctx context.Context) error {
		o, err := b.API().Overview(ctx)
		if text := fmt.Sprintf("%+v", o); err == nil && !strings.Contains(text, "another node produces for "+b.Producer) {
			err = errors.New(text)
		}
		return err
	})

	round, window := uint64(12*len(b.Schedule())), uint64(12*slices.Index(b.Schedule(), b.Producer))
	ours := func(slot uint64) bool { return (slot+round-window)%round < 12 }
	throughWindow := func() {
		for !ours(drill.SlotNow()) {
			time.Sleep(100 * time.Millisecond)
		}
		for now := drill.SlotNow(); ours(now) || ours(now-2); now = drill.SlotNow() {
			time.Sleep(100 * time.Millisecond)
		}
	}
	throughWindow()
	switchOver := func() {
		t.Helper()
		box.Must(t, old.Pause(t.Context()))
		_, err := b.Members[1].APIClient().TakeOver(t.Context())
		box.Must(t, err)
	}
	switchOver()
	taken := drill.SlotNow()
	throughWindow()

	for !ours(drill.SlotNow()) {
		time.Sleep(100 * time.Millisecond)
	}
	given := box.Call(t, b.Members[2].APIClient().Yield, wire.YieldRequest{Reason: "back to the old node"})
	if ours(uint64(given.From)) || ours(drill.SlotNow()) {
		t.Fatalf("it yielded during our window: %+v", given)
	}
	box.Must(t, old.Resume(t.Context()))
	throughWindow()
	l, err := b.API().Lease(t.Context())
	if err != nil || l.Yielded == nil || !strings.Contains(l.Reason, "production is with a node outside of this cluster") {
		t.Errorf("%v, %+v", err, l)
	}
	switchOver()
	throughWindow()

	theirs, err := old.Signed()
	box.Must(t, err)
	ledger, err := drill.ReadLedgers(b.Ledgers())
	box.Must(t, err)
	signed := map[uint64]int{}
	first := taken
	for _, slot := range theirs {
		signed[slot]++
		first = min(first, slot)
	}
	for _, s := range ledger {
		signed[s.Slot]++
		if s.Slot < taken {
			t.Errorf("%s signed slot %d before the takeover", s.Node, s.Slot)
		}
	}
	var missed []uint64
	due := 0
	for slot := first; slot < drill.SlotNow()-1; slot++ {
		if !ours(slot) {
			continue
		}
		due++
		if n := signed[slot]; n == 0 {
			missed = append(missed, slot)
		} else if n > 1 {
			t.Errorf("slot %d was signed %d times", slot, n)
		}
	}
	if left := box.Unexcused(t, missed); len(left) > 0 {
		t.Errorf("slots were missed: %v; the first takeover was in slot %d", left, taken)
	}
	t.Logf("%d slots: %d signed by the old node, %d by the cluster", due, len(theirs), len(ledger))
}
