package health

import "roundtable/chain"

// Timeline lets members detect that one of them was restored from a VM snapshot; control.Timeline explains how.
type Timeline struct {
	// First and Last bound the sender's current run (period of uptime) as saved on disk; 0 without a finalizer key.
	First chain.Slot `json:"f,omitempty"`
	Last  chain.Slot `json:"l,omitempty"`

	Peer    string     `json:"p,omitempty"` // one of the other members
	PeerRan chain.Slot `json:"e,omitempty"` // when Peer's previous run ended, as Peer reported to the sender
}

// MayTakeVote reports whether the node's vote record (safety.dat) lets its finalizer key become active.
func (f Finality) MayTakeVote() bool { return !f.WentBack && !f.AwaitsFinal }
