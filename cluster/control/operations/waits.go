package operations

import (
	"sync"
)

// waits stores why operations or plans are waiting, based on this member's last decisions as the leader. Safe for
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

// OperationReason returns why a rolling or backup operation is waiting, according to this member as the leader; "" if
// it is not waiting or this member does not lead.
func (m *Coordinator) OperationReason(id uint64) string { return reason(m, &m.waiting, id) }

// PlanReason returns why a due plan is not firing, or when it is retried, according to this member as the leader; "" if
// unknown.
func (m *Coordinator) PlanReason(id string) string { return reason(m, &m.plans, id) }

func reason[K comparable](m *Coordinator, reasons *waits[K], key K) string {
	if !m.cluster.IsLeader() {
		return ""
	}
	return reasons.get(key)
}
