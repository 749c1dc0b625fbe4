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

// TestKillsAfterStalls kills holders whose hosts have just paused twice.
func TestKillsAfterStalls(t *testing.T) {
	t.Attr("clusters", "4")
	measureKills(t, pauseNextHolder)
}

// TestKillsAfterAStandbysPause kills holders within 3 s after a standby has paused.
func TestKillsAfterAStandbysPause(t *testing.T) {
	t.Attr("clusters", "4")
	measureKills(t, pauseStandby)
}

// A prelude prepares a kill, and returns the holder. share runs from 0 to 1 over the kills of a test.
type prelude func(b *box.Box, share float64) *drill.Member

// measureKills requires that no kill costs more than 2 slots. ROUNDTABLE_RUNS sets the number of kills, and
// ROUNDTABLE_TEST_NODEOS a real nodeos.
func measureKills(t *testing.T, before prelude) {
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
				for i := first; i < kills; i += clusters {
					missed := killAndRestart(b, before(b, float64(i)/float64(kills)))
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

func apart(o drill.Overview) bool {
	return o.Leader != "" && o.Holder() != "" && o.Leader != o.Holder()
}

// pauseNextHolder pauses a standby twice, hands production to it, and waits for a share of a slot.
func pauseNextHolder(b *box.Box, share float64) *drill.Member {
	t := b.T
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
	time.Sleep(time.Duration(share * float64(chain.SlotMillis*time.Millisecond)))
	return victim
}

// pauseStandby pauses the member that neither holds the lease nor leads, and waits for a share of 3 s.
func pauseStandby(b *box.Box, share float64) *drill.Member {
	time.Sleep(5 * time.Second) // the holder's lease is short again after the last failover
	roles := b.AwaitOverview("a holder that does not lead", apart)
	standby := b.Other(roles.Holder(), roles.Leader)
	b.First = drill.SlotNow()
	box.Must(b.T, b.Freeze(standby, drill.All))
	time.Sleep(2 * time.Second)
	box.Must(b.T, b.Thaw(standby, drill.All))
	time.Sleep(time.Duration(share * float64(3*time.Second)))
	return b.Get(roles.Holder())
}

// killAndRestart returns the slots that were missed from b.First until the member is back.
func killAndRestart(b *box.Box, victim *drill.Member) []uint64 {
	t := b.T
	box.Must(t, b.KillMember(t.Context(), victim))
	time.Sleep(faultLength)
	box.Must(t, b.StartMember(victim))
	box.Must(t, b.Settle(t.Context()))
	return b.CheckSlots(true).MissedSlots
}

// While a manager stands still, its node's requests pile up in the gate's socket, which the simulation does not model.
func TestTheOnlyNodeSignsAgainAfterItsManagerStalled(t *testing.T) {
	t.Parallel()
	b := box.New(t, built, drill.Options{
		Managers: 1, Witnesses: 2, Producers: 3, Nodeos: os.Getenv("ROUNDTABLE_TEST_NODEOS"),
	})
	b.Up()
	holder := b.Get(b.View().Holder())
	const round = 3 * chain.WindowSlots
	box.Must(t, b.Freeze(holder, drill.Manager))
	box.AwaitSlot(drill.SlotNow() + round)
	box.Must(t, b.Thaw(holder, drill.Manager))

	b.First = drill.SlotNow() + 20
	box.AwaitSlot(b.First + round + 4)
	b.CheckSlots(false)
}
