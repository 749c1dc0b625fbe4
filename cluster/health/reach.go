package health

import "roundtable/cluster/sharedconf"

// Connectivity describes a member's connectivity, and what it could provide if another host fails.
type Connectivity struct {
	Unreached []string `json:"u,omitempty"` // the members that it cannot reach by raft or gets no gossip from
	// CAKey says whether the member can sign certificates; nil if its own certificate does not come from the cluster.
	CAKey *bool `json:"k,omitempty"`

	// Node identifies its node's advertised p2p address, so that other members can recognize it among their peers.
	Node  uint32 `json:"n,omitempty"`
	Links *Links `json:"l,omitempty"` // nil: unknown
	// Configured has its node's p2p-peer-address entries. Their states hold only along with Links. nil: it has no node,
	// or its release predates this field.
	Configured []PeerGroup `json:"pg,omitzero"`

	// Settings is derived from secrets, so it must never reach the API or a log. It is nil if unknown.
	Settings *sharedconf.Summary `json:"s,omitempty"`
}

// Links are the p2p connections over which a member's node exchanges blocks. If it has an outgoing connection to an
// outside peer, Hosts and Outside omit incoming peers, which may get their blocks only from us.
type Links struct {
	Members []string `json:"m,omitempty"` // the members whose nodes it is connected to
	Hosts   []string `json:"h,omitempty"` // the other members on whose hosts it has an outside peer
	Outside []uint32 `json:"o,omitempty"` // IDs of up to two of its other peers

	Incoming bool `json:"i,omitempty"` // all of its outside peers are inbound
	// Unanswered is set along with Incoming if the node dials outside peers, or used to, but none answers.
	Unanswered bool `json:"u,omitempty"`
	// Misdialed is an unresponsive peer address that replaced a working one in the node's configuration. It is cleared
	// once a new address answers.
	Misdialed string `json:"d,omitempty"`

	Full int `json:"f,omitempty"` // its max-clients, if it has recently had that many incoming peers
}

// PeerGroup has a node's configured p2p peers that are in one state. It converts to wire.PeerGroup.
type PeerGroup struct {
	State     string   `json:"s"`
	Addresses []string `json:"a"`
	Omitted   int      `json:"o,omitempty"`
}
