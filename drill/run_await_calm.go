package drill

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"roundtable/drill/stall"
	"roundtable/internal/clock"
)

// The missed-slot limits assume a steady state: the holder is not the raft leader [L14], and it has a fit standby and
// thus a one-slot reserve [L12]. A healthy cluster on a quiet machine reaches that state by itself, so the drill waits
// for it before a fault, and fails if it is never reached.

const (
	// steadyReserve is the reserve of a holder with a fit standby.
	steadyReserve = 500 * time.Millisecond
	// steadyTimeout is how long the drill waits for the holder and the leader to be different members, and for a fit
	// standby.
	steadyTimeout = 45 * time.Second
	// maxSteadyAttempts limits how often a fault is postponed because the cluster is no longer steady when the fault is
	// due.
	maxSteadyAttempts = 3

	// overloadedTimeout replaces steadyTimeout on an overloaded machine.
	overloadedTimeout = 10 * time.Second
)

// checkSteady returns an error unless the cluster is known to be steady.
func (v View) checkSteady() error {
	switch {
	case v.Holder == "" || v.Leader == "":
		return errors.New("the holder or the leader is unknown")
	case v.Holder == v.Leader:
		return fmt.Errorf("the holder %s is also the raft leader", v.Holder)
	case v.reserve.Ms == nil:
		return errors.New("the holder's reserve is unknown")
	case *v.reserve.Ms > steadyReserve.Milliseconds():
		return fmt.Errorf("the holder's reserve is %d ms", *v.reserve.Ms)
	}
	return nil
}

func (d *drill) checkSteadyNow(ctx context.Context) error {
	v, err := d.currentView(ctx)
	if err != nil {
		return err
	}
	return v.checkSteady()
}

// awaitFault calls awaitMoment, which waits for the next suitable moment for a fault. If the fault's limits assume a
// steady state, awaitFault also waits for that state. It sets unsteady if machine stalls prevented a steady state: the
// fault is then injected anyway, but its limit is not enforced.
func (d *drill) awaitFault(
	ctx context.Context, l *limits, awaitMoment func(context.Context) error,
) (unsteady bool, err error) {
	if d.system != (roundtableSystem{}) || !l.assumesSteadyState(d.opts) {
		return false, awaitMoment(ctx)
	}
	return d.awaitSteadyMoment(ctx, awaitMoment)
}

func (d *drill) awaitSteadyMoment(
	ctx context.Context, awaitMoment func(context.Context) error,
) (unsteady bool, err error) {
	began := time.Now()
	var notSteady error
	for range maxSteadyAttempts {
		notSteady = d.awaitSteady(ctx)
		if notSteady != nil {
			break
		}
		if err := awaitMoment(ctx); err != nil {
			return false, err
		}
		notSteady = d.checkSteadyNow(ctx)
		if notSteady == nil {
			return false, nil
		}
	}
	if err := ctx.Err(); err != nil {
		return false, err
	}
	if waited := (stall.Period{From: began, To: time.Now()}); !preventsSteady(d.stalls(), waited) {
		return false, fmt.Errorf("the cluster did not become steady within %s, although this machine was quiet: %w",
			waited.To.Sub(began).Round(time.Second), notSteady)
	}
	return true, awaitMoment(ctx)
}

// awaitSteady waits up to steadyTimeout until the cluster is steady. On an overloaded machine it gives up after
// overloadedTimeout.
func (d *drill) awaitSteady(ctx context.Context) error {
	for began := time.Now(); ; {
		notSteady := d.checkSteadyNow(ctx)
		waited := stall.Period{From: began, To: time.Now()}
		length := waited.To.Sub(began)
		if notSteady == nil || length >= steadyTimeout ||
			(length >= overloadedTimeout && overloaded(d.stalls(), waited)) {
			return notSteady
		}
		if err := clock.Sleep(ctx, settlePollInterval); err != nil {
			return err
		}
	}
}

// preventsSteady reports whether stalls explain why a cluster did not become steady: the machine was overloaded during
// the wait, or one stall was long enough to change the holder or the leader.
func preventsSteady(stalls []stall.Stall, waited stall.Period) bool {
	return overloaded(stalls, waited) || slices.ContainsFunc(stalls, func(s stall.Stall) bool {
		return s.To.After(waited.From) && s.To.Sub(s.From) >= steadyReserve
	})
}

func overloaded(stalls []stall.Stall, p stall.Period) bool {
	return stall.TimeCoverage(p, stalls).Overloaded()
}

func (d *drill) stalls() []stall.Stall {
	if d.machine == nil {
		return nil
	}
	return d.machine.Since(time.Time{})
}

// recordLease records the holder's reserve and role in an event, for the report. It returns the holder, or "" if that
// is unknown.
func (d *drill) recordLease(ctx context.Context, e *Event) string {
	v, err := d.currentView(ctx)
	if err != nil {
		return ""
	}
	e.HolderLed = v.Leader == v.Holder && d.system == (roundtableSystem{})
	e.ReserveMs = v.reserve.Ms
	return v.Holder
}

// restartManager stops a member gracefully, starts it again, and waits until the cluster has settled.
func (d *drill) restartManager(ctx context.Context, m *Member) error {
	stop, cancel := context.WithTimeout(ctx, closeTimeout)
	defer cancel()
	if err := d.StopManager(stop, m); err != nil {
		return fmt.Errorf("stop %s: %w", m.ID, err)
	}
	if err := d.StartMember(m); err != nil {
		return err
	}
	if err := d.settle(ctx); err != nil {
		return fmt.Errorf("after the restart of %s: %w", m.ID, err)
	}
	return nil
}
