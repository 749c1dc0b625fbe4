package cluster

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/test/box"
)

// Once the last final block is too old, every node declines its slots, and its head stands still.
func TestAFailureOfAllNodesRestsTheLeaseAndIsCritical(t *testing.T) {
	t.Parallel()
	b := layOut(t, drill.Options{})
	b.AddNodeArgs(func(*drill.Member) []string { return []string{"--max-irreversible-block-age", "8"} })
	b.Up()
	for _, m := range b.Members {
		box.Must(t, b.Freeze(m, drill.Node))
	}
	time.Sleep(9 * time.Second)
	for _, m := range b.Members {
		box.Must(t, b.Thaw(m, drill.Node))
	}
	b.Eventually(2*time.Minute, "a critical alert for the missed slots", func(context.Context) error {
		alerts := b.View().Alerts
		if !slices.ContainsFunc(alerts, func(a wire.Alert) bool { return a.Code == wire.AlertSlotsMissed && a.Severity == wire.Critical }) {
			return fmt.Errorf("the alerts are %+v", alerts)
		}
		return nil
	})
	before := b.View().Lease.Epoch
	time.Sleep(40 * time.Second)
	if got := b.View().Lease.Epoch - before; got > 4 {
		t.Errorf("got %d new leases in 40 s, want at most 4", got)
	}
}
