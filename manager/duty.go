package manager

import "roundtable/node/local"

// duty returns what the raft log requires of this member, and a channel that is closed at the next change.
func (m *manager) duty() (local.Duty, <-chan struct{}) {
	s, changed := m.cluster.View()
	id := m.cfg.Manager.ID
	_, inHandoff := s.HandoffOf(id)
	needed := m.control.Holds(s.Lease) || inHandoff || s.IsStoppedOrPaused(id, m.clock.Now().UnixMilli())
	// Until this process has rejoined, its state may be older than the maintenance for which the node was halted.
	rejoined := s.Members[id].Incarnation == m.incarnation
	return local.Duty{Maintenance: s.Members[id].Maintenance || !rejoined, Needed: needed}, changed
}
