package drill

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"roundtable/clock"
	"roundtable/internal/feature/excuse"
)

// The limits assume a steady state: the holder is not the raft leader [L14], and has a successor and thus a one-slot
// reserve [L12]. A healthy cluster on a quiet machine reaches that state by itself, so the drill waits for it before a
// fault, and fails otherwise.

const (
	// restReserve is the reserve of a holder with a fit standby.
	restReserve = 500 * time.Millisecond
	// restTime is how long the drill waits for the roles to separate and for a fit standby.
	restTime = 45 * time.Second
	// restAttempts is how many times a fault is postponed because the cluster is no longer steady when it is due.
	restAttempts = 3

	// overloadedTime replaces restTime on an overloaded machine.
	overloadedTime = 10 * time.Second
)

// atRest returns an error unless the cluster is known to be steady.
func (v View) atRest() error {
	switch {
	case v.Holder == "" || v.Leader == "":
		return errors.New("the holder or the leader is unknown")
	case v.Holder == v.Leader:
		return fmt.Errorf("the holder %s is also the raft leader", v.Holder)
	case v.reserve.Ms == nil:
		return errors.New("the holder's reserve is unknown")
	case *v.reserve.Ms > restReserve.Milliseconds():
		return fmt.Errorf("the holder's reserve is %d ms", *v.reserve.Ms)
	}
	return nil
}

func (d *drill) checkRest(ctx context.Context) error {
	v, err := d.look(ctx)
	if err != nil {
		return err
	}
	return v.atRest()
}

// awaitFault calls awaitMoment, which waits for the next suitable moment for a fault. If the fault's limits assume a
// steady state, it also waits for that. It returns restless if stalls of the machine prevented it: the fault then goes
// ahead, but cannot be held to its limit.
func (d *drill) awaitFault(
	ctx context.Context, l *limits, awaitMoment func(context.Context) error,
) (restless bool, err error) {
	if d.system != (roundtableSystem{}) || !l.needRest(d.opts) {
		return false, awaitMoment(ctx)
	}
	return d.awaitMomentAtRest(ctx, awaitMoment)
}

func (d *drill) awaitMomentAtRest(
	ctx context.Context, awaitMoment func(context.Context) error,
) (restless bool, err error) {
	began := time.Now()
	var unrest error
	for range restAttempts {
		if unrest = d.awaitRest(ctx); unrest != nil {
			break
		}
		if err := awaitMoment(ctx); err != nil {
			return false, err
		}
		if unrest = d.checkRest(ctx); unrest == nil {
			return false, nil
		}
	}
	if err := ctx.Err(); err != nil {
		return false, err
	}
	if waited := (excuse.Period{From: began, To: time.Now()}); !preventsRest(d.stalls(), waited) {
		return false, fmt.Errorf("the cluster did not come to rest in %s, although this machine was quiet: %w",
			waited.To.Sub(began).Round(time.Second), unrest)
	}
	return true, awaitMoment(ctx)
}

// awaitRest waits up to restTime until the cluster is steady. On an overloaded machine it gives up after
// overloadedTime.
func (d *drill) awaitRest(ctx context.Context) error {
	for began := time.Now(); ; {
		unrest := d.checkRest(ctx)
		waited := excuse.Period{From: began, To: time.Now()}
		length := waited.To.Sub(began)
		if unrest == nil || length >= restTime || length >= overloadedTime && overloaded(d.stalls(), waited) {
			return unrest
		}
		if err := clock.Sleep(ctx, settlePoll); err != nil {
			return err
		}
	}
}

// preventsRest reports whether stalls explain why a cluster did not become steady: the machine was overloaded during
// the wait, or one stall was long enough to move a role.
func preventsRest(stalls []excuse.Stall, waited excuse.Period) bool {
	return overloaded(stalls, waited) || slices.ContainsFunc(stalls, func(s excuse.Stall) bool {
		return s.To.After(waited.From) && s.To.Sub(s.From) >= restReserve
	})
}

func overloaded(stalls []excuse.Stall, p excuse.Period) bool {
	return excuse.TimeCoverage(p, stalls).Overloaded()
}

// stalls returns the machine's stalls so far.
func (d *drill) stalls() []excuse.Stall {
	if d.machine == nil {
		return nil
	}
	return excuse.Stalls(d.machine.Since(time.Time{}))
}

// noteLease records the holder's reserve and role in an event, for the report. It returns the holder, or "" if that is
// unknown.
func (d *drill) noteLease(ctx context.Context, e *Event) string {
	v, err := d.look(ctx)
	if err != nil {
		return ""
	}
	e.HolderLed, e.ReserveMs = v.Leader == v.Holder && d.system == (roundtableSystem{}), v.reserve.Ms
	return v.Holder
}

// restartManager stops a member gracefully, starts it again, and waits until the cluster has settled.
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
		return fmt.Errorf("after the restart of %s: %w", m.ID, err)
	}
	return nil
}
