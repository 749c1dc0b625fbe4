package health

import "roundtable/chain"

// Isolation says that a member's node has no recent blocks from more than a third of the chain's producers. It is zero
// while the node follows the chain.
type Isolation struct {
	Since  chain.Slot `json:"s"` // the start of the first window without blocks
	Absent int        `json:"a"` // producers without a block in the last round
}

// OutsideView is what the chain APIs outside the cluster have reported to a member. It is zero if none gave a usable
// answer. It may be used only in messages, never in decisions.
type OutsideView struct {
	Running bool `json:"r,omitempty"` // an API has a recent head
	Halted  bool `json:"h,omitempty"` // every API that answers has an old head
	// Confirmed is the slot of the newest block that both our nodes and an API have.
	Confirmed chain.Slot `json:"c,omitempty"`
}
