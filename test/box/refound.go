package box

import (
	"context"
	"fmt"
	"time"

	"roundtable/drill"
)

// UpAsNewCluster is Up for a cluster that is founded on the nodes of an earlier one. It waits for a takeover if a node
// shows it a recent block of that cluster, so this takes over once all members are fit.
func (b *Box) UpAsNewCluster() {
	b.T.Helper()
	Must(b.T, b.Start())
	b.Eventually(2*time.Minute, "the first lease", func(ctx context.Context) error {
		o, err := OverviewOf(ctx, b.Members[0])
		if err != nil || o.Lease.Epoch > 0 {
			return err
		}
		fit := 0
		for _, m := range o.Members {
			if m.Fit {
				fit++
			}
		}
		if fit < len(b.Members) || o.Lease.Yielded == nil {
			return fmt.Errorf("%d members are fit: %s", fit, o.Lease.Reason)
		}
		_, err = b.Members[0].APIClient().TakeOver(ctx)
		return err
	})
	b.AwaitHealthy()
	b.First = drill.SlotNow() + 1
}
