package drills

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/drill"
	"roundtable/test/box"
)

// TestKillsAfterStalls kills holders whose hosts have just paused twice. ROUNDTABLE_RUNS sets the number of kills, and
// ROUNDTABLE_TEST_NODEOS a real nodeos.
func TestKillsAfterStalls(t *testing.T) {
	const clusters = 4
	kills, err := strconv.Atoi(cmp.Or(os.Getenv("ROUNDTABLE_RUNS"), "8"))
	box.Must(t, err)
	var mu sync.Mutex
	var costs, unexcused []int
	t.Run("clusters", func(t *testing.T) {
		for first := range min(clusters, kills) {
			t.Run(fmt.Sprint(first), func(t *testing.T) {
				t.Parallel()
				b := box.New(t, built, drill.Options{Nodeos: os.Getenv("ROUNDTABLE_TEST_NODEOS"), Latency: 20 * time.Millisecond})
				b.Up()
				for i := first; i < kills; i += clusters { // the moments are spread evenly over a slot
					missed := killAfterStalls(b, chain.SlotMillis*time.Millisecond*time.Duration(i)/time.Duration(kills))
					cost := len(box.Unexcused(t, missed))
					if cost > 2 { // fail here, so that this cluster's logs are kept
						t.Fatalf("kill %d: got the missed slots %v, %d of them unexcused, want at most 2", i, missed, cost)
					}
					mu.Lock()
					costs, unexcused = append(costs, len(missed)), append(unexcused, cost)
					mu.Unlock()
				}
			})
		}
	})
	if len(costs) == 0 {
		t.Skip("starts real processes")
	}
	slices.Sort(costs)
	t.Logf("%d kills cost a mean of %.2f slots: %v", len(costs), mean(costs), costs)
	if mean(unexcused) >= 2 {
		t.Errorf("got the unexcused costs %v, want a mean below 2", unexcused)
	}
}

func mean(values []int) float64 {
	sum := 0
	for _, v := range values {
		sum += v
	}
	return float64(sum) / float64(len(values))
}

// killAfterStalls pauses a standby twice, hands production to it, and kills it at an offset into a slot. It returns the
// slots that were missed from the kill until that member is back.
func killAfterStalls(b *box.Box, offset time.Duration) []uint64 {
	t := b.T
	apart := func(o drill.Overview) bool { return o.Leader != "" && o.Holder() != "" && o.Leader != o.Holder() }
	roles := b.AwaitOverview("a holder that does not lead", apart)
	victim := b.Other(roles.Holder(), roles.Leader)
	for range 2 {
		box.Must(t, b.Freeze(victim, drill.All))
		time.Sleep(2 * time.Second)
		box.Must(t, b.Thaw(victim, drill.All))
		time.Sleep(time.Second)
	}
	box.Must(t, b.Settle(t.Context()))
	b.HandOver(b.Get(roles.Leader), victim.ID)
	b.AwaitOverview("the roles apart, and "+victim.ID+" as the holder",
		func(o drill.Overview) bool { return apart(o) && o.Holder() == victim.ID })

	b.First = drill.SlotNow() + 4
	box.AwaitSlot(b.First)
	time.Sleep(offset)
	box.Must(t, b.KillMember(t.Context(), victim))
	time.Sleep(faultLength)
	box.Must(t, b.StartMember(victim))
	box.Must(t, b.Settle(t.Context()))
	return b.CheckSlots(true).MissedSlots
}
