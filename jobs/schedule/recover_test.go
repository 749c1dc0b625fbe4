package schedule_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/chain"
	"roundtable/fsm"
	"roundtable/internal/clock"
	"roundtable/jobs/runner"
)

const maxSkew = 5 * time.Second

// payments returns an action for each kind of schedule, and a command that one of them follows.
func payments() []fsm.JobSpec {
	report := periodic
	report.ID, report.When, report.CatchUp = "report", fsm.JobSchedule{Every: 50_000}, true
	all := []fsm.JobSpec{report}
	for id, when := range map[string]fsm.JobSchedule{
		"every": {Every: 45_000}, "cron": {Cron: "* * * * *"}, "after": {After: 300_000}, "blocks": {Blocks: 90},
		"once": {AtBlock: 170}, "manual": {}, "follower": {Follows: report.ID},
	} {
		spec := transfer
		spec.ID, spec.When, spec.CatchUp = id, when, id == "cron" || id == "blocks"
		all = append(all, spec)
	}
	slices.SortFunc(all, func(a, b fsm.JobSpec) int { return slices.Compare([]byte(a.ID), []byte(b.ID)) })
	return all
}

// ledger is a chain that remembers what each payment was for, whatever the log has forgotten. The world's lock guards
// it.
type ledger struct {
	*world
	paid     map[string]time.Time // by occasion
	included map[string]bool      // by transaction
	restored map[string]int64     // by member: Unix ms, from when its node has blocks
	signed   int
	settled  int

	searches bool      // attempts look for a proof in the blocks
	blocks   []payment // oldest first
	proven   int
}

type payment struct {
	job, tx string
	at      int64 // Unix ms
}

// occasion names what a firing pays for.
func occasion(j fsm.Job) string {
	switch t := j.Firing.Trigger; {
	case j.Spec.When.After != 0:
		return j.Spec.ID
	case t.Block != 0:
		return fmt.Sprint(j.Spec.ID, " for block ", t.Block)
	default:
		return fmt.Sprint(j.Spec.ID, " for ", t.At)
	}
}

// isPaid reports whether the chain has a payment for the job's firing. One of "after" counts for its period.
func (l *ledger) isPaid(j fsm.Job) bool {
	at, paid := l.paid[occasion(j)]
	period := time.Duration(j.Spec.When.After) * time.Millisecond
	return paid && (period == 0 || time.Since(at) < period-2*maxSkew)
}

func (l *ledger) execute(ctx context.Context, p *process, a runner.Attempt) runner.Result {
	if a.Job.Spec.Kind == fsm.JobCommand { // its follower learns the due time from the block
		return runner.Result{End: fsm.EndFinal, Block: uint32(a.Job.Firing.Trigger.At-l.born.UnixMilli()) / 10_000}
	}
	if a.Job.NeedsProof() && a.Job.Firing.Tx == nil {
		if proven, err := l.prove(ctx, p, a); err != nil {
			return runner.Failed(err)
		} else if !proven {
			return runner.Result{End: fsm.EndInDoubt, Text: "the blocks do not rule the action out"}
		}
	}
	if err := l.pay(ctx, p, a); err != nil {
		return runner.Failed(err)
	}
	return runner.Result{End: fsm.EndFinal, Block: l.lib()}
}

// prove clears a firing if its span has no payment of the job that the log lacks.
func (l *ledger) prove(ctx context.Context, p *process, a runner.Attempt) (proven bool, err error) {
	if !l.searches {
		return false, nil
	}
	state, _ := p.View()
	span := state.LogGapOf(a.Job)
	if err := clock.Sleep(ctx, time.Until(time.UnixMilli(span.Until))); err != nil {
		return false, err
	}
	l.locked(func() {
		proven = !slices.ContainsFunc(l.blocks, func(b payment) bool {
			return b.job == a.Work.Job && b.at >= span.Since && b.at <= span.Until && !state.HasTransaction(b.tx)
		})
	})
	if !proven {
		return false, nil
	}
	if _, err = p.Propose(ctx, fsm.AllowSigning{ID: a.Work.Job, Attempt: a.Work.Attempt}, ""); err == nil {
		l.locked(func() { l.proven++ })
	}
	return true, err
}

func (l *ledger) pay(ctx context.Context, p *process, a runner.Attempt) error {
	const lifetime = 5000
	tx := a.Job.Firing.Tx
	if tx == nil {
		tx = &fsm.Transaction{Expires: time.Now().UnixMilli() + lifetime}
		l.locked(func() { l.signed++; tx.ID = fmt.Sprintf("%064x", l.signed) })
		if _, err := p.Propose(ctx, fsm.CommitTransaction{ID: a.Work.Job, Attempt: a.Work.Attempt, Tx: *tx}, ""); err != nil {
			return err
		}
	}
	l.locked(func() {
		if l.included[tx.ID] || time.Now().UnixMilli() > tx.Expires || l.roll(4, "send", a.Work.Job) == 0 {
			return
		}
		if l.isPaid(a.Job) {
			l.Errorf("paid twice: %s", occasion(a.Job))
		}
		l.included[tx.ID], l.paid[occasion(a.Job)] = true, time.Now()
		l.blocks = append(l.blocks, payment{a.Work.Job, tx.ID, time.Now().UnixMilli()})
	})
	if err := clock.Sleep(ctx, 6*time.Second); err != nil {
		return err
	}
	var found, hasBlocks bool
	l.locked(func() { found, hasBlocks = l.included[tx.ID], l.restored[p.id] <= tx.Expires-lifetime })
	switch {
	case !hasBlocks:
		return errors.New("its node lacks the blocks")
	case found:
		return nil
	}
	expire := fsm.ExpireTransaction{ID: a.Work.Job, Attempt: a.Work.Attempt, Tx: tx.ID, Searched: time.Now().UnixMilli()}
	_, err := p.Propose(ctx, expire, "")
	return fmt.Errorf("no block has it: %w", err)
}

// settle is an operator who looks at the chain, for each firing that no member can decide.
func (l *ledger) settle() {
	for _, spec := range payments() {
		j, done, undecidable := l.job(spec.ID), false, false
		if !j.OutcomeUnknown() {
			continue
		}
		l.locked(func() {
			tx := j.Firing.Tx
			hasBlocks := func(id string) bool { return l.restored[id] <= tx.Expires-5000 }
			done, undecidable = l.isPaid(j), tx == nil || !slices.ContainsFunc(members, hasBlocks)
		})
		if undecidable {
			command := fsm.SettleFiring{ID: spec.ID, Firing: j.NextFiring(), Done: done}
			if _, err := l.append(fsm.Entry{At: time.Now().UnixMilli(), By: "c", Command: command}); err == nil {
				l.settled++
			}
		}
	}
}

// recoverFrom lets the others go on without a member for a while, and then continues from its old state.
func (l *ledger) recoverFrom(survivor string, rng *rand.Rand) {
	lost := slices.DeleteFunc(slices.Clone(members), func(id string) bool { return id == survivor })
	l.cutOff(survivor, true)
	l.lead(lost[0])
	time.Sleep(time.Duration(rng.IntN(90_000)) * time.Millisecond)
	l.end()
	now := time.Now().UnixMilli()
	l.state = l.processes[survivor].view.Recovered(fsm.Recovery{
		By: survivor, Lost: lost, At: now, Beyond: chain.SlotAt(now) + fsm.MaxLease,
	})
	for _, id := range append([]string{survivor}, lost...) {
		l.start(id)
	}
	for _, spec := range payments() {
		l.add(spec)
	}
	l.lead(survivor)
}

// startLedger starts the members and the payments.
func startLedger(w *world, rng *rand.Rand, searches bool) *ledger {
	l := &ledger{world: w, searches: searches, paid: map[string]time.Time{}, included: map[string]bool{},
		restored: map[string]int64{}}
	l.world.execute = l.execute
	skew := maxSkew
	if searches { // a span allows for clocks that are 2 s ahead of the chain
		skew = 4 * time.Second
	}
	for _, id := range members {
		l.skew[id] = time.Duration(rng.Int64N(int64(skew))) - skew/2
		l.start(id)
	}
	for _, spec := range payments() {
		l.add(spec)
	}
	l.lead("a")
	return l
}

func (l *ledger) request() {
	time.Sleep(time.Millisecond) // the time tells requests apart
	// The queue may be full.
	_, _ = l.append(fsm.Entry{At: time.Now().UnixMilli(), By: "a", Command: fsm.QueueJob{ID: "manual"}})
}

func runRecoverySeed(t *testing.T, seed uint64, dir string) (settled int) {
	rng := rand.New(rand.NewPCG(seed, 1))
	l := startLedger(newWorld(t, seed, dir), rng, false)
	for range 6 {
		l.request()
		time.Sleep(time.Duration(rng.IntN(3000)) * time.Millisecond)
		switch member := members[rng.IntN(3)]; rng.IntN(3) {
		case 0:
			l.recoverFrom(member, rng)
		case 1: // one node or two are restored from a snapshot
			l.locked(func() {
				l.restored[member], l.restored[members[rng.IntN(3)]] = time.Now().UnixMilli(), time.Now().UnixMilli()
			})
		}
		l.disturb(rng)
		l.settle()
	}
	l.awaitPayments()
	return l.settled
}

// awaitPayments waits until each periodic job has paid again, and ends the world.
func (l *ledger) awaitPayments() {
	l.locked(func() { l.lossy = false })
	for _, id := range []string{"every", "cron", "blocks", "follower"} {
		for healed, done := time.Now(), l.job(id).Counts.Done; l.job(id).Counts.Done == done; time.Sleep(time.Second) {
			if l.settle(); time.Since(healed) > 10*time.Minute {
				l.Errorf("%s does not recover: %+v, firing %+v", id, l.job(id), l.job(id).Firing)
				break
			}
		}
	}
	l.end()
}

// TestSeedsWithRecoveries adds to the faults of TestSeeds recoveries from a stale survivor, nodes that are restored
// from a snapshot, and clocks that differ. No occasion may be paid twice.
func TestSeedsWithRecoveries(t *testing.T) {
	seeds, dir, settled := uint64(300), t.TempDir(), 0
	if testing.Short() {
		seeds = 20
	}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { settled += runRecoverySeed(t, seed, dir) })
		})
	}
	if settled == 0 {
		t.Error("no firing had to be settled")
	}
}
