package operations

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"roundtable/chain"
	"roundtable/cluster/control"
	"roundtable/fsm"
	"roundtable/internal/backoff"
	"roundtable/internal/clock"
	"roundtable/internal/logkey"
	"roundtable/internal/stuck"
)

const (
	lockRenewInterval = 4 * time.Second
	// caughtUpPeriod is how long a node must have followed the chain again before its turn ends.
	caughtUpPeriod = 2 * time.Second
	// takeBackAttempts allows enough handoff attempts to outlast a brief stall or another producer's missed window.
	takeBackAttempts = 5
)

// requestView returns the planView for checking an operator's request.
func (m *Coordinator) requestView(s *fsm.State, o fsm.Operation) *planView {
	p := m.planView(s, o)
	p.requested = true
	return p
}

func (m *Coordinator) planView(s *fsm.State, o fsm.Operation) *planView {
	return new(newPlanView(planInput{state: s, op: o, peers: m.cluster.Peers(), at: m.now()}))
}

// takeSnapshots takes this member's local chain snapshots until ctx is canceled.
func (m *Coordinator) takeSnapshots(ctx context.Context) {
	delays := backoff.Backoff{First: 5 * time.Second, Max: 10 * time.Minute}
	for control.Sleep(ctx, clock.NextTick(time.Second)) {
		s, _ := m.cluster.View()
		own := m.backups.LocalSnapshots()
		var plan snapshotPlan
		var err error
		switch t := s.SnapshotPause; {
		case s.Members[m.id].Incarnation != m.incarnation || m.clockOff():
		case t.Member == m.id && t.Active(m.now().UnixMilli()): // an earlier manager process started this turn
			err = m.withSnapshotLock(ctx, t.Long, func(*snapshotLock) error { m.awaitCaughtUp(ctx, caughtUpPeriod); return nil })
		case snapshotDue(own, m.now()):
			plan = m.planView(s, fsm.Operation{}).planSnapshot(m.id, own)
			if plan.now {
				err = m.takeSnapshot(ctx, plan)
			} else if plan.blocked != "" && !acceptsUncoveredPause(s.Members[m.id], own) && m.isIrreplaceable(s) {
				plan.blocked += "; " + snapshotConsentHint(s.Members[m.id])
			}
		default:
			delays.Reset()
		}
		m.snapshotWait.Store(plan.blocked)
		if err != nil && !control.OnlyRefusals(err) && ctx.Err() == nil {
			m.snapshotWait.Store(err.Error())
			m.log.Warn("no local chain snapshot: after a power loss the node restarts from an older one, "+
				"or needs a manual restore", logkey.Err, err)
			control.Sleep(ctx, min(max(delays.Next(), own.Takes), own.Every))
		}
	}
}

func (m *Coordinator) takeSnapshot(ctx context.Context, plan snapshotPlan) error {
	m.snapshotWait.Store("")
	if plan.skipLock {
		return m.backups.WriteSnapshot(ctx)
	}
	return m.withSnapshotLock(ctx, false, func(t *snapshotLock) error { return t.snapshot(ctx, plan) })
}

// SnapshotReason returns why this member's local chain snapshot is delayed, or "".
func (m *Coordinator) SnapshotReason() string { return m.snapshotWait.Load() }

// snapshotLock is this member's exclusive, expiring right to halt its node.
type snapshotLock struct {
	*Coordinator
	proposing chan struct{} // a lock that orders proposals; a mutex would stall simulated time in tests
	halted    bool
}

// withSnapshotLock takes a turn and renews it until work returns. If ctx is canceled, the next manager process finishes the turn.
func (m *Coordinator) withSnapshotLock(ctx context.Context, halted bool, work func(*snapshotLock) error) error {
	select {
	case m.turnLock <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { <-m.turnLock }()
	t := &snapshotLock{Coordinator: m, proposing: make(chan struct{}, 1)}
	if err := t.setHalted(ctx, halted); err != nil {
		return err
	}
	working, done := context.WithCancel(ctx)
	var renewing sync.WaitGroup
	renewing.Go(func() {
		for control.Sleep(working, lockRenewInterval) {
			t.proposing <- struct{}{}
			_ = t.propose(ctx, fsm.SetSnapshotPause{Long: t.halted}) // a snapshot in progress cannot be aborted
			<-t.proposing
		}
	})
	err := work(t)
	done()
	renewing.Wait()
	if ctx.Err() == nil {
		_ = t.propose(ctx, fsm.SetSnapshotPause{End: true}) // if this fails, the turn expires
	}
	return err
}

func (t *snapshotLock) propose(ctx context.Context, c fsm.SetSnapshotPause) error {
	if s, _ := t.cluster.View(); s.Unconfirmed(t.id) {
		return nil
	}
	return control.Propose(ctx, t.cluster, c, "")
}

func (t *snapshotLock) setHalted(ctx context.Context, halted bool) error {
	t.proposing <- struct{}{}
	defer func() { <-t.proposing }()
	t.halted = halted
	return t.propose(ctx, fsm.SetSnapshotPause{Long: halted})
}

// snapshot writes a local chain snapshot. If plan.handoff is set, that member produces meanwhile.
func (t *snapshotLock) snapshot(ctx context.Context, plan snapshotPlan) error {
	deputy := plan.handoff
	// A lone node has nobody to hand over to.
	slow := t.backups.LocalSnapshots().Takes >= briefSnapshotLimit && !plan.onlyNode
	if slow {
		// Switch the finalizer key first, so that production is not moved for nothing if that fails.
		if err := t.transferKey(ctx, true); err != nil {
			return err
		}
	}
	if deputy != "" {
		if err := t.handOver(ctx, deputy); err != nil {
			return err
		}
	}
	s, _ := t.cluster.View()
	if slow && !t.lease.Holds(s.Lease) { // refused if this member has been granted the lease meanwhile
		if err := t.setHalted(ctx, true); err != nil {
			return err
		}
	}
	err := t.backups.WriteSnapshot(ctx)
	t.awaitCaughtUp(ctx, caughtUpPeriod)
	if deputy != "" && ctx.Err() == nil {
		if err := t.takeBack(ctx, s.Lease.Epoch); err != nil {
			t.log.Info("production stays where it went for a chain snapshot", logkey.Peer, deputy, logkey.Reason, err)
		}
	}
	return err
}

// takeBack returns production to this member, since an operator may have chosen it as the holder. It does nothing if
// the lease has moved since epoch, or a backup needs this member as a standby.
func (t *snapshotLock) takeBack(ctx context.Context, epoch uint64) error {
	if err := t.setHalted(ctx, false); err != nil {
		return err
	}
	for attempt := 1; ; attempt++ {
		s, _ := t.cluster.View()
		if s.Lease.Epoch != epoch || s.Cluster.Maintenance {
			return nil
		}
		for _, o := range s.RunningOperations() {
			if o.Kind == fsm.KindBackup && o.Task.Member == t.id {
				return fmt.Errorf("backup %d needs this member as a standby", o.ID)
			}
		}
		err := errors.New("this member is not a fit standby")
		if slices.Contains(t.planView(s, fsm.Operation{}).standbys(""), t.id) {
			err = t.handOver(ctx, t.id)
		}
		if err == nil || attempt == takeBackAttempts || !control.Sleep(ctx, caughtUpPeriod) {
			return err
		}
	}
}

// handOver moves production between two windows, and waits for the outcome.
func (t *snapshotLock) handOver(ctx context.Context, to string) error {
	ctx, cancel := context.WithTimeout(ctx, handOverTimeout)
	defer cancel()
	t.log.Info("moving production for a chain snapshot", logkey.Peer, to)
	id, err := t.cluster.Propose(ctx, control.NewHandoff(to, plannerHandoffTiming, 0, t.now()), "")
	for ; err == nil; err = clock.Sleep(ctx, stopPollInterval) {
		s, _ := t.cluster.View()
		switch o, _ := s.Operation(id); o.Outcome {
		case fsm.Running:
		case fsm.Done:
			return nil
		default:
			return fmt.Errorf("handoff %d to %s %s: %s", id, to, o.Outcome, o.Reason)
		}
	}
	return err
}

// withNodeStallTimeout returns a context that is canceled when the node has made no progress for the given duration.
func (m *Coordinator) withNodeStallTimeout(
	ctx context.Context, limit time.Duration,
) (context.Context, context.CancelFunc) {
	idle := func() time.Duration { return m.now().Sub(m.node.View().WorkedAt) }
	return stuck.WithHangTimeout(ctx, limit, context.DeadlineExceeded, idle)
}

// awaitCaughtUp waits after a chain snapshot until the node has kept up with the others for the given duration, or
// clearly will not catch up.
func (m *Coordinator) awaitCaughtUp(ctx context.Context, steady time.Duration) {
	ctx, cancel := m.withNodeStallTimeout(ctx, m.limit(0))
	defer cancel()
	for since := time.Now(); ctx.Err() == nil; control.Sleep(ctx, stopPollInterval) {
		switch n := m.node.View(); {
		case n.State != "running":
			return
		case !n.Healthy || n.Head.Slot+2 < min(m.bestOtherHead(), chain.SlotAt(m.now().UnixMilli())):
			since = time.Now()
		case time.Since(since) >= steady:
			return
		}
	}
}
