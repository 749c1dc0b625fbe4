package control

import (
	"context"
	"errors"
	"time"

	"roundtable/fsm"
)

// GiveUpLease gives up production before this manager stops. It hands off to the best standby. If there is none or the
// handoff fails, it releases the lease, so that the others need not wait for it to expire. It returns when this
// member no longer holds the lease, or with ctx's error. The node may then be stopped.
func (m *Manager) GiveUpLease(ctx context.Context) error {
	asked := false
	m.stopping.Store(true)
	s, _ := m.cluster.View()
	m.cluster.Publish(m.report(s))
	for {
		s, changed := m.cluster.View()
		l := s.Lease
		if m.node == nil || !m.Holds(l) {
			return nil
		}
		running, parent := handoffInProgress(s)
		switch {
		case running: // a handoff is running, possibly the one we need
		case asked:
			return m.releaseOnStop(ctx, l, "the manager is stopping")
		default:
			asked = true
			if _, err := m.startHandoff(ctx, "", "now", parent, ""); errors.Is(err, fsm.ErrBusy) || errors.Is(err, fsm.ErrEnded) {
				asked = false // another handoff started first, or the parent operation ended: retry at the next change
			} else if err != nil {
				m.log.Warn("handoff before the stop failed", "err", err)
				return m.releaseOnStop(ctx, l, "the manager is stopping and there is no fit standby")
			} else {
				continue
			}
		}
		select {
		case <-ctx.Done():
			return errors.Join(ctx.Err(), m.Release(context.WithoutCancel(ctx), l, "the manager is stopping"))
		case <-changed:
		}
	}
}

// handoffInProgress reports whether a handoff is running, and the rolling operation that a new handoff would belong to.
// A handoff does not wait for that operation to finish.
func handoffInProgress(s *fsm.State) (handoff bool, parent uint64) {
	for _, o := range s.RunningOperations() {
		switch {
		case o.Handoff != nil:
			handoff = true
		case o.Disruptive():
			parent = o.ID
		}
	}
	return handoff, parent
}

// reportPropagationDelay is how long a report takes to reach the others, plus a margin: gossip sends at most four
// reports per second.
const reportPropagationDelay = 400 * time.Millisecond

// releaseOnStop releases the lease of a stopping member after the others have received its report. Otherwise the leader
// might see it as the only fit member and grant it the lease again.
func (m *Manager) releaseOnStop(ctx context.Context, l fsm.Lease, reason string) error {
	Sleep(ctx, reportPropagationDelay)
	return m.Release(context.WithoutCancel(ctx), l, reason) // the release has its own time limit
}
