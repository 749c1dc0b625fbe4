package control

import (
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// The short lease pays off only in a calm cluster. After a stall of any member that the fixed lease would outlast, all
// members use the fixed lease's lengths for a while [L19]. This changes only when entries are proposed.

const (
	shortestStall = 700 * time.Millisecond // more than an election takes
	longestStall  = 3 * time.Second        // a longer delay is an outage, which no lease outlasts
	stallMemory   = 5 * time.Minute        // over two rounds of 21 producers
)

// stalls remembers when this member's last two stalls began.
type stalls struct{ newest, previous time.Time }

// add records a delay. It may be called again while the same delay grows, which may turn it into an outage.
func (s *stalls) add(began, now time.Time) {
	switch delay, known := now.Sub(began), began.Equal(s.newest); {
	case delay > longestStall && known:
		s.newest = s.previous
	case delay >= shortestStall && delay <= longestStall && !known:
		s.newest, s.previous = began, s.newest
	}
}

func (s *stalls) recent(now time.Time) bool { return now.Sub(s.newest) < stallMemory }

// anyUnsteady reports whether a live member has recently stalled.
func anyUnsteady(peers map[string]health.Peer) bool {
	for _, p := range peers {
		if p.Alive && p.Report.Unsteady {
			return true
		}
	}
	return false
}

// longLease reports whether the lease has the lengths of the fixed one.
func (m *Manager) longLease(s *fsm.State) bool {
	return s.FixedLease() || m.unsteady.Load() || anyUnsteady(m.cluster.Peers())
}

// planLongExtend is planExtend for an unsteady cluster. Unlike the fixed lease, it does not take the whole window when
// blocks fill.
func planLongExtend(s *fsm.State, gate GateView, at time.Time) chain.Slot {
	now := slotAt(at)
	fixed := planFixedExtend(s.Cluster.Slots, now, min(gate.Started, now+aheadSlots))
	return max(fixed, planExtend(s, gate, at, reserveLimit(s)-slotTime))
}
