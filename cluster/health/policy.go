package health

import "roundtable/chain"

// Policy is what the chain's finalizer policies, active and pending, mean for this cluster, according to a member's node.
// It names members and no keys, since reports are small.
type Policy struct {
	Savanna bool `json:"s,omitempty"` // the chain has instant finality; without it there are no policies
	// Members have a key in a policy. The value is the newest block that it voted for; 0: the node has seen no vote.
	Members map[string]chain.Slot `json:"m,omitempty"`
	Voted   chain.Slot            `json:"v,omitempty"` // the same for Finality.Key, which may be no member's
}
