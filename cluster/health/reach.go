package health

// Reach is what a member can do for the cluster if another host dies.
type Reach struct {
	Unreached []string `json:"u,omitempty"` // the members that it cannot reach by raft or does not hear by gossip
	// CAKey says whether it can sign certificates; nil if it does not get its own from the cluster.
	CAKey *bool `json:"k,omitempty"`

	// Node identifies the address that its node gives to p2p peers, so that the other members recognize it among theirs.
	Node  uint32 `json:"n,omitempty"`
	Links *Links `json:"l,omitempty"` // nil: unknown
}

// Links are the p2p connections over which a member's node exchanges blocks.
type Links struct {
	Members []string `json:"m,omitempty"` // those whose nodes it is connected to
	Hosts   []string `json:"h,omitempty"` // the other members on whose hosts it has an outside peer
	Outside []uint32 `json:"o,omitempty"` // identifies up to two of the remaining peers
}
