package manager

import (
	"context"
	"slices"
	"sync"
	"time"

	"roundtable/clock"
	"roundtable/cluster/control"
)

// stopDelay is how long the node goes on before it stops, while this member says that it is not ready. Where production is not certain to be
// elsewhere, nothing is delayed: slots may be waiting for the node's next start.
func (m *manager) stopDelay() time.Duration {
	if !m.mayDelay.Load() {
		return 0
	}
	if s, _ := m.cluster.View(); !s.Lease.Open() || m.control.Holds(s.Lease) {
		return 0
	}
	return m.config().Manager.StopDelay.D()
}

// leave tells load balancers that this manager stops, and gives them manager.stop_delay. Production is handed over at once.
func (m *manager) leave(ctx context.Context, stopping func()) error {
	delay := m.config().Manager.StopDelay.D()
	if delay <= 0 || m.local == nil {
		m.mayDelay.Store(false)
		return nil
	}
	told := time.Now()
	m.leaving.Store(true)
	stopping()
	bounded, cancel := context.WithTimeout(ctx, closeLease)
	defer cancel()
	err := m.control.StepAside(bounded)
	delay = m.stopDelay()
	m.mayDelay.Store(false)
	_ = clock.Sleep(ctx, delay-time.Since(told))
	return err
}

// passKey returns two steps of a stop: one before the lease is given up, and one after. In one of them the node keeps voting
// until the active finalizer key has moved to another member. The handoff is more urgent, so that is normally the second.
// But if no member is going to produce afterwards, the new key may need our blocks, and waiting for it would cost slots.
func (m *manager) passKey() (before, after func(context.Context) error) {
	var once sync.Once
	after = func(ctx context.Context) error {
		once.Do(func() { m.passOwnKey(ctx) })
		return nil
	}
	before = func(ctx context.Context) error {
		s, _ := m.cluster.View()
		standby := func(c control.Candidate) bool { return c.Fit && c.ID != s.Lease.Holder }
		if m.control.Holds(s.Lease) && (s.Cluster.Maintenance || !slices.ContainsFunc(m.control.Candidates(), standby)) {
			return after(ctx)
		}
		return nil
	}
	return before, after
}
