package cluster

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"roundtable/drill"
	"roundtable/test/box"
)

// taken waits until another member holds the lease and a third one has a block from its time.
func (b *sandbox) taken(from string, within time.Duration) string {
	b.T.Helper()
	since := drill.SlotNow()
	var to string
	took := b.Eventually(within, "another holder than "+from, func(ctx context.Context) error {
		for _, m := range b.Members {
			o, err := box.OverviewOf(ctx, m)
			if m.ID == from || err != nil {
				continue
			}
			for _, v := range o.Members {
				if to = o.Holder(); to != "" && to != from && v.ID == to && uint64(v.Head.Slot) > since+2 {
					return nil
				}
			}
		}
		return errors.New("nobody has taken over")
	})
	b.T.Logf("%s took over from %s after %v", to, from, took)
	return to
}

// TestManyProducers runs a chain with 21 producers, one of them ours: the members' nodes follow the others, and blocks of every producer
// arrive. A round takes two minutes, so only the first producers are checked.
func TestManyProducers(t *testing.T) {
	t.Parallel()
	const producers, seen = 21, 3
	b := start(t, drill.Options{Producers: producers, Wire: true})
	if n := len(b.Schedule()); n != producers {
		t.Fatalf("the schedule has %d producers, not %d", n, producers)
	}
	b.Eventually(time.Minute, fmt.Sprintf("blocks of %d producers", seen), func(ctx context.Context) error {
		chain, err := b.Chain(ctx, 2)
		if err != nil {
			return err
		}
		who := map[string]bool{}
		for _, block := range chain {
			who[block.Producer] = true
		}
		if len(who) < seen {
			return fmt.Errorf("only of %v", who)
		}
		return nil
	})
}
