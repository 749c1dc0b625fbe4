package action

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"time"

	"roundtable/fsm"
	"roundtable/internal/clock"
	"roundtable/node/nodeapi"
)

// expiredError means that a transaction can never take effect, and has been removed from the raft log.
type expiredError struct {
	id    string
	cause error // why the node last rejected it, if it did
}

func (e *expiredError) Error() string {
	if e.cause != nil {
		return fmt.Sprintf("transaction %.8s expired without effect: %v", e.id, e.cause)
	}
	return fmt.Sprintf("transaction %.8s expired without effect: no producer put it into a block", e.id)
}

func (e *expiredError) Unwrap() error { return e.cause }

// delivery tracks a transaction that is committed to the raft log.
type delivery struct {
	search
	sent    time.Time
	refusal error // error from the last send
}

// sendUntilFinal resends a transaction from the raft log until it expires or is irreversible, and returns its block.
func (r *run) sendUntilFinal(ctx context.Context, t fsm.Transaction) (inclusion, error) {
	d := &delivery{search: search{node: r.cfg.Node, recent: &r.recent, tx: t, searched: t.LIB}}
	r.log("transaction %s is committed, and expires at %s", t.ID, time.UnixMilli(t.Expires).UTC().Format(time.RFC3339))
	for lastProgress := time.Now(); ; {
		if _, err := r.job(); err != nil {
			return inclusion{}, err
		}
		before := d.searched
		err := r.advance(ctx, d)
		switch {
		case d.found:
			return inclusion{d.searched, d.time}, r.hold(ctx, StepFound)
		case d.expired() && d.firstMissing != 0:
			return inclusion{}, fmt.Errorf("cannot tell whether transaction %.8s took effect: the node of %s lacks block %d",
				t.ID, r.attempt.Member, d.firstMissing)
		case d.expired():
			return inclusion{}, r.expire(ctx, d)
		case d.searched != before:
			lastProgress = time.Now()
			r.progress("transaction %.8s is not irreversible yet", t.ID)
		case err == nil:
			lastProgress = time.Now()
		case time.Since(lastProgress) >= nodeUnusableTimeout:
			return inclusion{}, fmt.Errorf("cannot tell whether transaction %.8s took effect: %w", t.ID, err)
		}
		if err := clock.Sleep(ctx, blockPollInterval); err != nil {
			return inclusion{}, fmt.Errorf("transaction %.8s is neither irreversible nor expired yet: %w", t.ID, err)
		}
	}
}

// advance sends the transaction when a send is due, and searches the new irreversible blocks.
func (r *run) advance(ctx context.Context, d *delivery) error {
	info, err := r.cfg.Node.Info(ctx)
	if err != nil {
		return err
	}
	r.recent.read(ctx, info)
	if info.HeadTime.UnixMilli() < d.tx.Expires && (d.sent.IsZero() || time.Since(d.sent) >= resendInterval) {
		r.send(ctx, d)
		if err := r.hold(ctx, StepSent); err != nil {
			return err
		}
	}
	return d.advanceTo(ctx, info)
}

// send submits the committed bytes. The response is never conclusive: an accepted transaction may be lost in a fork,
// and a rejected one may already have reached another node.
func (r *run) send(ctx context.Context, d *delivery) {
	_, err := r.cfg.Node.SendTransaction(ctx, nodeapi.Transaction{
		Signatures:  append([]string{d.tx.Signature}, d.tx.Cosignatures...),
		Compression: "none", Packed: hex.EncodeToString(d.tx.Packed),
	})
	d.sent = time.Now()
	switch {
	case err == nil:
		d.refusal = nil
		r.log("the node has accepted the transaction")
	case !errors.Is(err, nodeapi.ErrDuplicateTransaction) && !errors.Is(err, nodeapi.ErrExpiredTransaction):
		d.refusal = asRefusal(err)
		r.log("sending the transaction failed: %v", d.refusal)
	}
}

// expire removes an expired, unexecuted transaction from the raft log, then returns an *expiredError.
func (r *run) expire(ctx context.Context, d *delivery) error {
	r.log("the transaction has expired: it is not in blocks %d to %d", d.tx.LIB+1, d.searched)
	cmd := fsm.ExpireTransaction{ID: r.attempt.Work.Job, Attempt: r.attempt.Work.Attempt, Tx: d.tx.ID, Searched: d.time}
	gone := func(f *fsm.Firing) bool { return f.Tx == nil }
	if _, err := r.propose(ctx, cmd, fsm.ErrJobStale, gone); err != nil {
		return err
	}
	return &expiredError{d.tx.ID, d.refusal}
}
