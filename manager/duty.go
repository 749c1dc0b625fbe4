package manager

import "roundtable/manager/localnode"

// duty returns what the log says of this member, and a channel that is closed at the next change.
func (m *manager) duty() (localnode.Duty, <-chan struct{}) {
	s, changed := m.cluster.View()
	id := m.cfg.Manager.ID
	_, moves := s.HandoffOf(id)
	_, works := s.Working(id)
	_, writes := s.Halted(id)
	writes = writes || s.Standstill.Member == id && s.Standstill.Active(m.opts.Now().UnixMilli())
	return localnode.Duty{Maintenance: s.Members[id].Maintenance, Needed: m.control.Holds(s.Lease) || moves || works || writes}, changed
}
