package operations

import (
	"sync"
)

// waits stores why operations or plans are waiting, as last determined while this member was the leader. Safe for
// concurrent use.
type waits[K comparable] struct {
	mu   sync.Mutex
	text map[K]string
}

func (w *waits[K]) set(text map[K]string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.text = text
}

func (w *waits[K]) get(key K) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.text[key]
}

// OperationReason returns why a rolling or backup operation is waiting. It returns "" if the operation is not waiting
// or this member is not the leader.
func (m *Coordinator) OperationReason(id uint64) string { return reason(m, &m.waiting, id) }

// PlanReason returns why a scheduled plan has not started although it is due, or when it will be retried. It returns
// "" if the reason is unknown or this member is not the leader.
func (m *Coordinator) PlanReason(id string) string { return reason(m, &m.plans, id) }

func reason[K comparable](m *Coordinator, reasons *waits[K], key K) string {
	if !m.cluster.IsLeader() {
		return ""
	}
	return reasons.get(key)
}
