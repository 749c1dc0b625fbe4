package operations

import (
	"sync"
)

// waitReasons stores why operations or plans are waiting, as last determined while this member was the leader. Safe for
// concurrent use.
type waitReasons[K comparable] struct {
	mu      sync.Mutex
	reasons map[K]string
}

func (w *waitReasons[K]) set(reasons map[K]string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.reasons = reasons
}

func (w *waitReasons[K]) get(key K) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.reasons[key]
}

// OperationReason returns why a rolling or backup operation is waiting. It returns "" if the operation is not waiting
// or this member is not the leader.
func (m *Coordinator) OperationReason(id uint64) string { return reason(m, &m.waiting, id) }

// PlanReason returns why a scheduled plan has not started although it is due, or when it will be retried. It returns
// "" if the reason is unknown or this member is not the leader.
func (m *Coordinator) PlanReason(id string) string { return reason(m, &m.plans, id) }

func reason[K comparable](m *Coordinator, reasons *waitReasons[K], key K) string {
	if !m.cluster.IsLeader() {
		return ""
	}
	return reasons.get(key)
}
