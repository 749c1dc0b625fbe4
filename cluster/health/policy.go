package health

import "roundtable/chain"

// FinalizerPolicy describes this cluster's keys in the chain's active and pending finalizer policies, as a member's node sees
// them. It names members rather than keys, to keep reports small.
type FinalizerPolicy struct {
	Savanna bool `json:"s,omitempty"` // the chain has instant finality; without it there are no policies
	// Members maps each member with a key in a policy to the newest block it voted for; 0 if no vote was seen.
	Members map[string]chain.Slot `json:"m,omitempty"`
	Voted   chain.Slot            `json:"v,omitempty"` // the same for Finality.Key, which need not be a member's key
}
