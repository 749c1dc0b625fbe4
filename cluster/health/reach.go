package health

import "roundtable/internal/feature/sharedconf"

// Reach is what a member can do for the cluster if another host dies.
type Reach struct {
	Unreached []string `json:"u,omitempty"` // the members that it cannot reach by raft or does not hear by gossip
	// CAKey says whether it can sign certificates; nil if it does not get its own from the cluster.
	CAKey *bool `json:"k,omitempty"`

	// Node identifies the address that its node gives to p2p peers, so that the other members recognize it among theirs.
	Node  uint32 `json:"n,omitempty"`
	Links *Links `json:"l,omitempty"` // nil: unknown

	// Settings is derived from secrets, so it must never reach the API or a log. nil: unknown, or its program is older.
	Settings *sharedconf.Summary `json:"s,omitempty"`
}

// Links are the p2p connections over which a member's node exchanges blocks. If it has dialed an outside peer, Hosts
// and Outside leave out those that have dialed in, which may get their blocks only from us. Older programs list all.
type Links struct {
	Members []string `json:"m,omitempty"` // those whose nodes it is connected to
	Hosts   []string `json:"h,omitempty"` // the other members on whose hosts it has an outside peer
	Outside []uint32 `json:"o,omitempty"` // identifies up to two of the remaining peers

	Incoming bool `json:"i,omitempty"` // all of its outside peers have dialed in
	// Unanswered is set with Incoming unless the node only accepts connections: it dials outside peers, or used to.
	Unanswered bool `json:"u,omitempty"`
	// Misdialed is an address that has replaced a working peer in its configuration, while no new address answers.
	Misdialed string `json:"d,omitempty"`

	Full int `json:"f,omitempty"` // its max-clients, if it has recently had that many incoming peers
}
