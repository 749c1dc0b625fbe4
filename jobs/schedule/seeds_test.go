package schedule_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/api/wire"
	"roundtable/fsm"
	"roundtable/internal/clock"
	"roundtable/jobs/runner"
)

var (
	periodic = fsm.JobSpec{ID: "periodic", Kind: fsm.JobCommand, HasProgram: true, When: fsm.JobSchedule{Every: 5000},
		Timeout: 60_000, Retries: 2, Backoff: 1000}
	follower = fsm.JobSpec{ID: "follower", Kind: fsm.JobCommand, HasProgram: true, Holder: true,
		Timeout: 60_000, Retries: 2, Backoff: 200, Range: fsm.RangeSpec{From: 90, Piece: 8, Parallel: 1}}
	transfer = fsm.JobSpec{ID: "transfer", Kind: fsm.JobAction, When: fsm.JobSchedule{After: 4000},
		Timeout: 60_000, Retries: 1, Backoff: 500,
		Action: fsm.ActionSpec{Account: "token", Name: "transfer", Actor: "bp", Permission: "pay", Data: "{}"}}
)

// witness does the work of the three jobs, and checks the rules by what it sees. The world's lock guards it.
type witness struct {
	*world
	working  map[string]uint64 // by job: the attempt
	handed   uint32            // the highest block that was worked through
	included map[string]uint64 // by transaction on the chain: its firing
	effects  map[uint64]int    // by firing of transfer
	recorded map[string]uint64 // by job: the last firing with a result
	fired    int64             // the last due time of periodic
}

func (w *witness) execute(ctx context.Context, p *process, a runner.Attempt) runner.Result {
	job := a.Work.Job
	w.locked(func() {
		if other := w.working[job]; other != 0 {
			w.Errorf("%s: attempt %d overlaps %d", job, a.Work.Attempt, other)
		}
		w.working[job] = a.Work.Attempt
	})
	defer w.locked(func() { delete(w.working, job) })
	var err error
	switch job {
	case periodic.ID: // some outlast the leader's patience
		err = clock.Sleep(ctx, []time.Duration{1, 1, 3, 25}[w.roll(4, job)]*time.Second)
	case follower.ID:
		err = w.follow(ctx, a)
	default:
		err = w.send(ctx, p, a)
	}
	if err != nil {
		return runner.Failed(err)
	}
	return runner.Result{End: fsm.EndFinal, Block: w.lib()}
}

func (w *witness) follow(ctx context.Context, a runner.Attempt) error {
	for block := a.Work.From; block <= a.Work.To; block++ {
		if err := clock.Sleep(ctx, 200*time.Millisecond); err != nil {
			return err
		}
		if w.roll(25, "follow") == 0 {
			return fmt.Errorf("block %d failed", block)
		}
		w.locked(func() {
			if block > w.handed+1 || block > w.lib() {
				w.Errorf("block %d follows %d, and %d is irreversible", block, w.handed, w.lib())
			}
			w.handed = max(w.handed, block)
		})
		if err := a.Report(wire.WorkReport{Cursor: block}); err != nil {
			return err
		}
	}
	return nil
}

// send signs unless the firing has a transaction, and sends that to a chain which takes each one once, or loses it.
func (w *witness) send(ctx context.Context, p *process, a runner.Attempt) error {
	tx := a.Job.Firing.Tx
	if tx == nil {
		tx = &fsm.Transaction{ID: fmt.Sprintf("%064x", a.Work.Attempt), Expires: time.Now().UnixMilli() + 5000}
		commit := fsm.CommitTransaction{ID: transfer.ID, Attempt: a.Work.Attempt, Tx: *tx}
		if _, err := p.Propose(ctx, commit, ""); err != nil {
			return err
		}
	}
	found := false
	w.locked(func() {
		if w.included[tx.ID] == 0 && time.Now().UnixMilli() <= tx.Expires && w.roll(4, "send") > 0 {
			w.included[tx.ID] = a.Work.Firing
			w.effects[a.Work.Firing]++
		}
		found = w.included[tx.ID] != 0
	})
	if err := clock.Sleep(ctx, 2*time.Second); err != nil || found {
		return err
	}
	expire := fsm.ExpireTransaction{ID: transfer.ID, Attempt: a.Work.Attempt, Tx: tx.ID, Searched: time.Now().UnixMilli()}
	_, err := p.Propose(ctx, expire, "")
	return fmt.Errorf("no block has it: %w", err)
}

func (w *witness) applied(before, after *fsm.State, e fsm.Entry) {
	if fire, ok := e.Command.(fsm.FireJob); ok && fire.ID == periodic.ID {
		if fire.Due <= w.fired || fire.Due > e.At {
			w.Errorf("the due time %d fired at %d, after %d", fire.Due, e.At, w.fired)
		}
		w.fired = fire.Due
	}
	if cursor := after.Jobs[follower.ID].Cursor; cursor > w.handed || cursor < before.Jobs[follower.ID].Cursor {
		w.Errorf("the cursor went from %d to %d; %d is done", before.Jobs[follower.ID].Cursor, cursor, w.handed)
	}
	for id, j := range after.Jobs {
		was := before.Jobs[id]
		if j.NextFiring() == was.NextFiring() {
			if was.Firing != nil && (j.Firing == nil || j.Firing.Started != was.Firing.Started) {
				w.Errorf("%s: firing %d has gone without a result", id, j.NextFiring())
			}
			continue
		}
		r := j.Results[len(j.Results)-1]
		if w.recorded[id]++; r.Firing != w.recorded[id] {
			w.Errorf("%s: result %d is that of firing %d", id, w.recorded[id], r.Firing)
		}
	}
}

// disturb causes one fault, and heals it.
func (w *world) disturb(rng *rand.Rand) {
	n := rng.IntN(3)
	id, other := members[n], members[(n+1+rng.IntN(2))%3]
	pause := func(most int) { time.Sleep(time.Duration(1+rng.IntN(most*1000)) * time.Millisecond) }
	w.locked(func() { w.lossy = rng.IntN(3) > 0 })
	pause(5)
	w.depose()
	fault := rng.IntN(4)
	if fault == 0 || fault == 1 { // a partition, or a kill
		w.cutOff(id, true)
	}
	if fault == 1 || fault == 2 { // a kill, or an orderly stop
		w.processes[id].stop()
	}
	pause(2)
	w.lead(other)
	if fault != 3 { // or else only the leader has changed
		pause(25)
	}
	if fault == 0 {
		w.cutOff(id, false)
	} else if fault != 3 {
		w.start(id)
	}
}

func runSeed(t *testing.T, seed uint64, dir string) {
	w := &witness{world: newWorld(t, seed, dir), working: map[string]uint64{}, handed: follower.Range.From - 1,
		included: map[string]uint64{}, effects: map[uint64]int{}, recorded: map[string]uint64{}}
	done := map[uint64]bool{}
	w.world.execute = w.execute
	w.world.applied = func(before, after *fsm.State, e fsm.Entry) {
		w.applied(before, after, e)
		for _, r := range after.Jobs[transfer.ID].Results {
			done[r.Firing] = r.Outcome == fsm.JobDone
		}
	}
	for _, id := range members {
		w.start(id)
	}
	for _, spec := range []fsm.JobSpec{periodic, follower, transfer} {
		w.add(spec)
	}
	w.lead("a")
	rng := rand.New(rand.NewPCG(seed, 0))
	for range 4 {
		w.disturb(rng)
	}
	w.locked(func() { w.lossy = false })
	lib, ended, sent := w.lib(), w.job(periodic.ID).Counts.Done, w.job(transfer.ID).Counts.Done
	for healed := time.Now(); w.job(follower.ID).Cursor < lib || w.job(periodic.ID).Counts.Done == ended ||
		w.job(transfer.ID).Counts.Done == sent; time.Sleep(time.Second) {
		if time.Since(healed) > 5*time.Minute {
			t.Errorf("the jobs do not recover: %+v", w.state.Jobs)
			break
		}
	}
	w.end()
	for firing, ok := range done {
		if n := w.effects[firing]; n > 1 || ok != (n == 1) {
			t.Errorf("transfer %d took effect %d times; recorded as done: %t", firing, n, ok)
		}
	}
}

// TestSeeds runs three jobs through changes of the leader, kills, restarts and partitions, while proposals are lost,
// repeated and delayed.
func TestSeeds(t *testing.T) {
	seeds, dir := uint64(1000), t.TempDir()
	if testing.Short() {
		seeds = 40
	}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { synctest.Test(t, func(t *testing.T) { runSeed(t, seed, dir) }) })
	}
}
