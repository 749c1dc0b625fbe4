package clustertest

// Mend is the old name of Reconnect.
//
// Deprecated: use Reconnect.
func (h *Hub) Mend(from, to string) { h.Reconnect(from, to) }
