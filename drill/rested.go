package drill

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// A manager remembers its longest recent delay and keeps that much more of the lease [L12], for a minute at most. A fault
// is measured without the traces of the one before it.

const (
	restedReserve = 150 * time.Millisecond // beyond the two round trips of an extension
	restTime      = 10 * time.Second       // the longest wait for it: on a busy machine the reserve stays long
)

// rested prepares the next run of a scenario with limits. It restarts the manager that the former run held up, which is
// quicker than waiting until it forgets, and waits for a short reserve. former is zero before the first run.
func (d *drill) rested(ctx context.Context, s scenario, former Event) error {
	if s.limits == nil || d.system != (ours{}) || d.opts.FixedLease || d.opts.windowSoon {
		return nil
	}
	v, err := d.look(ctx)
	if err != nil {
		return err
	}
	heldUp := s.limits == holderLost || s.limits == holderDiskHung
	if m, err := d.Member(former.From); err == nil && heldUp && m.ID != v.Holder && m.process.started.Before(former.At) {
		if err := d.restartManager(ctx, m); err != nil {
			return err
		}
	}
	wait, cancel := context.WithTimeout(ctx, restTime)
	defer cancel()
	_ = Poll(wait, settlePoll, func(ctx context.Context) error { // the report has the reserve that each fault met
		v, err := d.look(ctx)
		if err == nil && (v.reserve.Ms == nil || *v.reserve.Ms > (restedReserve+4*d.opts.Latency).Milliseconds()) {
			err = errors.New("the reserve is long")
		}
		return err
	})
	return ctx.Err()
}

// restartManager stops a member in order, starts it again, and waits until the cluster is whole.
func (d *drill) restartManager(ctx context.Context, m *Member) error {
	stop, cancel := context.WithTimeout(ctx, closeTime)
	defer cancel()
	if err := d.StopManager(stop, m); err != nil {
		return fmt.Errorf("stop %s: %w", m.ID, err)
	}
	if err := d.StartMember(m); err != nil {
		return err
	}
	if err := d.settle(ctx); err != nil {
		return fmt.Errorf("%s is back: %w", m.ID, err)
	}
	return nil
}
