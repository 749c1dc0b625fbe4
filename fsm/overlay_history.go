package fsm

// OverlayHistorySince is the entry version that introduced State.Overlays.
const OverlayHistorySince = 13

// MaxOverlays bounds State.Overlays.
const MaxOverlays = 10

// OverlayVersion is a text that Cluster.Overlay has had.
type OverlayVersion struct {
	Revision uint64 `json:"revision"` // its Cluster.OverlayRevision
	Text     string `json:"text"`
	At       int64  `json:"at,omitempty"` // Unix ms; 0 if it was set before the state kept versions
	Actor    string `json:"actor,omitempty"`
}

// OverlayVersions returns the known versions of the overlay, oldest first. The last is the current one.
func (s *State) OverlayVersions() []OverlayVersion {
	current := OverlayVersion{Revision: s.Cluster.OverlayRevision, Text: s.Cluster.Overlay}
	if n := len(s.Overlays); n > 0 && s.Overlays[n-1].Revision == current.Revision {
		return s.Overlays
	}
	return appendBounded(s.Overlays, current, MaxOverlays)
}

// rememberOverlay records a change of the overlay, before it is made. A cluster that may write this version has
// done so by now, with PatchCluster.ReplacesOverlay.
func (s *State) rememberOverlay(e Entry, text string) {
	if s.Level >= OverlayHistorySince {
		next := OverlayVersion{Revision: e.Index, Text: text, At: e.At, Actor: clip(e.Actor)}
		s.Overlays = appendBounded(s.OverlayVersions(), next, MaxOverlays)
	}
}
