package schedule

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"roundtable/fsm"
)

func txID(n uint64) string { return fmt.Sprintf("%064x", n) }

// TestThirtyDaysOfRewards claims from a contract that wants more than 24 hours between two claims. Nodes are slow,
// their clocks differ, and a block takes up to three minutes to become irreversible.
func TestThirtyDaysOfRewards(t *testing.T) {
	const day = 24 * time.Hour
	for seed := range uint64(20) {
		rng := rand.New(rand.NewPCG(seed, 0))
		upTo := func(most time.Duration) time.Duration { return time.Duration(rng.Int64N(int64(most))) }
		b := newBench(t, fsm.JobSchedule{After: (day + time.Second).Milliseconds()}, byAction)
		claimed := b.now.Add(-day + upTo(time.Hour)) // by hand, before the job was added
		for began := b.now; b.now.Sub(began) < 30*day; {
			if d := b.settle(); b.job().Firing.Running() == 0 {
				b.pass(time.UnixMilli(d.at).Sub(b.now) + upTo(5*time.Second))
				continue
			}
			b.pass(upTo(5 * time.Second))
			block, a := b.now.Add(-upTo(8*time.Second)), b.attempt().ID
			if block.Sub(claimed) <= day {
				b.end(fsm.EndLater)
				continue
			}
			if late := block.Sub(claimed) - day; late > time.Minute {
				t.Fatalf("seed %d: claimed %s after it became possible", seed, late)
			}
			claimed = block
			b.apply("b", fsm.CommitTransaction{ID: "j", Attempt: a, Tx: fsm.Transaction{ID: txID(a)}})
			b.pass(upTo(3 * time.Minute))
			b.apply("b", fsm.ReportAttempt{
				ID: "j", Attempt: a, Order: 1, End: fsm.EndFinal, Block: 1, BlockTime: block.UnixMilli(),
			})
		}
		if b.counted(fsm.JobCounts{Done: 30}); b.job().Alarmed != 0 {
			t.Fatalf("seed %d raised an alarm", seed)
		}
	}
}
