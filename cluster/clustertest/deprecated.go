package clustertest

// Mend is Reconnect.
//
// Deprecated: use Reconnect.
func (h *Hub) Mend(from, to string) { h.Reconnect(from, to) }
