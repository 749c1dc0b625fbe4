package wire

// ClusterVersion is the response to GET /cluster/version: the state of an upgrade of Roundtable itself.
type ClusterVersion struct {
	InUse  uint32 `json:"in_use"` // the raft log's entry format version; members may run any binary that supports it
	Newest uint32 `json:"newest"` // the highest entry version that the responding member supports
	// Finalized is false while InUse is below Newest, so that members can still be downgraded.
	Finalized bool `json:"finalized"`
	// Ready is true if the upgrade is not finalized, and every member is alive and supports Newest.
	Ready       bool            `json:"ready"`
	Unavailable []string        `json:"unavailable"` // features that are unavailable until the upgrade is finalized
	Members     []MemberProgram `json:"members"`
}

// MemberProgram describes the Roundtable binary that a member runs.
type MemberProgram struct {
	ID           string `json:"id"`
	Version      string `json:"version"`                 // of Roundtable, as last recorded
	EntryVersion uint32 `json:"entry_version,omitempty"` // highest supported entry version; omitted if unknown
	Obstacle     string `json:"obstacle,omitempty"`      // why this member prevents finalization
}

// Finalized is the response to POST /cluster/version/finalize.
type Finalized struct {
	Changed bool           `json:"changed"` // false if there was nothing to finalize
	Version ClusterVersion `json:"version"` // the resulting state
}
