package sim_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"roundtable/fsm"
	"roundtable/internal/clock"
	"roundtable/jobs/runner"
)

// payingJobs are the actions of a schedule with Jobs. The contract of "claim" refuses only an immediate repeat, so a
// second claim for one due time is possible, and harmless. All others are transfers.
var payingJobs = []fsm.JobSpec{
	{ID: "wage", When: fsm.JobSchedule{Every: 15_000}},
	{ID: "claim", When: fsm.JobSchedule{Every: 10_000}, CatchUp: true},
	{ID: "share", When: fsm.JobSchedule{Follows: "claim"}},
	{ID: "tip", When: fsm.JobSchedule{Follows: "share"}},
}

// payment is a transaction that has taken effect.
type payment struct {
	job, tx string
	due     int64 // Unix ms: of the scheduled firing that it goes back to
	at      int64 // Unix ms
}

// payments is the chain's ledger, which outlives the hosts. Each payment has its own block, counted from 1.
type payments struct {
	mu     sync.Mutex
	blocks []payment
	signed int
}

func (p *payments) all() []payment {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.blocks)
}

// dueOf returns the due time that a job's firing pays for.
func (p *payments) dueOf(j fsm.Job) int64 {
	if j.Spec.When.Follows != "" {
		return p.all()[j.Firing.Trigger.Block-1].due
	}
	return j.Firing.Trigger.At
}

func (p *payments) sign() fsm.Transaction {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.signed++
	return fsm.Transaction{ID: fmt.Sprintf("%064x", p.signed), Expires: time.Now().Add(20 * time.Second).UnixMilli()}
}

// send returns the block that has a transaction, or 0 if it has expired without effect.
func (p *payments) send(j fsm.Job, tx fsm.Transaction) uint32 {
	sent := payment{j.Spec.ID, tx.ID, p.dueOf(j), time.Now().UnixMilli()}
	p.mu.Lock()
	defer p.mu.Unlock()
	i := slices.IndexFunc(p.blocks, func(b payment) bool { return b.tx == tx.ID })
	if i < 0 && sent.at <= tx.Expires {
		i, p.blocks = len(p.blocks), append(p.blocks, sent)
	}
	return uint32(i + 1)
}

// checkPaidOnce reports each transfer that repeats another.
func (p *payments) checkPaidOnce() (errs error) {
	blocks := p.all()
	for i, b := range blocks {
		same := func(other payment) bool { return other.job == b.job && other.due == b.due }
		if first := slices.IndexFunc(blocks, same); first != i && b.job != "claim" {
			errs = errors.Join(errs, fmt.Errorf("paid twice: got %s for %d at %d and at %d, want one payment",
				b.job, b.due, blocks[first].at, b.at))
		}
	}
	return errs
}

// payer models the executor of actions, which needs a nodeos. The planner, the runner and the state are the real ones.
type payer struct {
	ledger     *payments
	cluster    group
	noBlockLog bool
}

func (p payer) Execute(ctx context.Context, a runner.Attempt) runner.Result {
	result, err := p.pay(ctx, a.Job, a.Work.Attempt)
	if err != nil {
		return runner.Failed(err)
	}
	return result
}

func (p payer) pay(ctx context.Context, j fsm.Job, attempt uint64) (runner.Result, error) {
	id, tx := j.Spec.ID, j.Firing.Tx
	if tx == nil && j.NeedsProof() {
		absent, err := p.isAbsent(ctx, j)
		if err != nil || !absent && id != "claim" {
			return runner.Result{End: fsm.EndInDoubt, Text: "the blocks do not rule the action out"}, err
		}
		if _, err := p.cluster.Propose(ctx, fsm.AllowSigning{ID: id, Attempt: attempt, Unproven: !absent}, ""); err != nil {
			return runner.Result{}, err
		}
	}
	if tx == nil {
		tx = new(p.ledger.sign())
		if _, err := p.cluster.Propose(ctx, fsm.CommitTransaction{ID: id, Attempt: attempt, Tx: *tx}, ""); err != nil {
			return runner.Result{}, err
		}
	}
	if block := p.ledger.send(j, *tx); block != 0 {
		return runner.Result{End: fsm.EndFinal, Block: block}, clock.Sleep(ctx, time.Second)
	}
	expire := fsm.ExpireTransaction{ID: id, Attempt: attempt, Tx: tx.ID, Searched: time.Now().UnixMilli()}
	_, err := p.cluster.Propose(ctx, expire, "")
	return runner.Failed(errors.New("its transaction has expired")), err
}

// isAbsent reports whether the blocks of a firing's span show that the job has paid nothing that the log lacks.
func (p payer) isAbsent(ctx context.Context, j fsm.Job) (bool, error) {
	state, _ := p.cluster.View()
	span := state.LogGapOf(j)
	unknown := func(b payment) bool {
		return b.job == j.Spec.ID && b.at >= span.Since && b.at <= span.Until && !state.HasTransaction(b.tx)
	}
	if p.noBlockLog || slices.ContainsFunc(p.ledger.all(), unknown) {
		return false, nil
	}
	err := clock.Sleep(ctx, time.Until(time.UnixMilli(span.Until)))
	return !slices.ContainsFunc(p.ledger.all(), unknown), err
}

// addPayingJobs adds the schedule's jobs to a settled cluster.
func (w *world) addPayingJobs() error {
	if !w.sched.Jobs {
		return nil
	}
	for _, spec := range payingJobs {
		spec.Kind, spec.Holder, spec.Timeout, spec.Backoff, spec.Retries = fsm.JobAction, true, 600_000, 1000, 8
		spec.Action = fsm.ActionSpec{Account: "token", Name: spec.ID, Actor: producer, Permission: "jobs", Data: "{}"}
		put := fsm.PutJob{Spec: spec, Due: time.Now().Add(2 * time.Second).UnixMilli()}
		if _, err := w.leader().cluster.Propose(w.nodes, put, ""); err != nil {
			return err
		}
	}
	return nil
}

// awaitPayments waits until each job has paid after a time. No operator helps: a follower may ask for one instead of
// paying, but a periodic job must go on.
func (w *world) awaitPayments(after time.Time) error {
	if !w.sched.Jobs {
		return nil
	}
	deadline := time.Now().Add(2 * time.Minute)
	for _, spec := range payingJobs {
		paid := func(b payment) bool { return b.job == spec.ID && b.at > after.UnixMilli() }
		for !slices.ContainsFunc(w.payments.all(), paid) {
			j := w.newest().Jobs[spec.ID]
			if spec.When.Follows != "" && j.InDoubt() {
				return nil // the remaining jobs follow this one
			}
			if time.Now().After(deadline) {
				return fmt.Errorf("got no payment of %s in two minutes, want one: %+v, firing %+v", spec.ID, j, j.Firing)
			}
			if err := w.pass(time.Second); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkNoOutage complains if the jobs were marked for an outage after a time, in Unix ms.
func (w *world) checkNoOutage(after int64) error {
	if got := w.newest().Unrecorded; got.Until > after {
		return fmt.Errorf("got the outage %+v, want none while a majority keeps running", got)
	}
	return nil
}
