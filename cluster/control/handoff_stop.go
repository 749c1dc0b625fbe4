package control

import (
	"context"
	"errors"
	"time"

	"roundtable/fsm"
)

// A member that stops must neither take the lease with it, nor get it after it has gone. So it first waits until the
// others know that it is unfit, and until whatever they decided before has arrived. From then on the lease cannot come
// to it. If it has the lease at that point, it passes it on.

// reportPropagationDelay is how long a report takes to reach the others, plus a margin: gossip sends at most four
// reports per second.
const reportPropagationDelay = 400 * time.Millisecond

var errNoLeader = errors.New("there is no leader")

// GiveUpLease gives up production before this manager stops. It hands off to the best standby, and to the next one if
// that fails. If none is left, it releases the lease, so that the others need not wait for it to expire. It returns
// when this member neither holds the lease nor can get it, or when ctx ends. The node may then be stopped.
func (m *Manager) GiveUpLease(ctx context.Context) error {
	if !m.stopping.Swap(true) {
		m.announceStop(ctx)
	}
	tried := map[string]bool{}
	for {
		err := Recheck(ctx, Fresh, func() error { return m.ensureHandoff(ctx, tried) })
		s, _ := m.cluster.View()
		switch {
		case !m.Holds(s.Lease):
			return nil
		case err != nil:
			m.log.Warn("handoff before the stop failed", "err", err)
			return m.Release(context.WithoutCancel(ctx), s.Lease, fsm.ReleaseStop, "the manager is stopping and there is no fit standby")
		case !Sleep(ctx, HoldWait):
			return errors.Join(ctx.Err(), m.Release(context.WithoutCancel(ctx), s.Lease, fsm.ReleaseStop, "the manager is stopping"))
		}
	}
}

// announceStop reports that this member is stopping, and waits for any grant or transfer that was decided without that
// report. A handoff before its stop step is no reason to wait, since the holder checks the target last.
func (m *Manager) announceStop(ctx context.Context) {
	s, _ := m.cluster.View()
	m.cluster.Publish(m.report(s))
	if m.first.NoProducer {
		return
	}
	Sleep(ctx, reportPropagationDelay)
	ctx, cancel := context.WithTimeout(ctx, Fresh)
	defer cancel()
	if leader, _ := m.cluster.Leader(); leader != "" {
		_ = m.cluster.Barrier(ctx) // if it fails, so would a grant
	}
	for {
		s, _ = m.cluster.View()
		o, _ := s.HandoffOf(m.id)
		if o.Current().Name != fsm.StepStop || !Sleep(ctx, HoldWait) {
			return
		}
	}
}

// ensureHandoff starts a handoff if this member holds the lease, and none is running. Its target is the best standby
// that is not in tried, to which it is added.
func (m *Manager) ensureHandoff(ctx context.Context, tried map[string]bool) error {
	s, _ := m.cluster.View()
	leader, _ := m.cluster.Leader()
	running, parent := handoffInProgress(s)
	switch {
	case !m.Holds(s.Lease):
		return nil
	case leader == "":
		return errNoLeader
	case running:
		return nil
	}
	to, err := bestStandby(s, m.cluster.Peers(), tried, m.now())
	if err != nil {
		return err
	}
	_, err = m.startHandoff(ctx, to, "now", parent, "")
	tried[to] = err == nil
	return err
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
