package health

import "roundtable/chain"

// Timeline lets members detect that one of them was restored from a VM snapshot; package timeline explains how.
type Timeline struct {
	// First and Last bound the part of the sender's current run that is on disk; 0 without a finalizer key.
	First chain.Slot `json:"f,omitempty"`
	Last  chain.Slot `json:"l,omitempty"`

	Peer    string     `json:"p,omitempty"` // one of the other members
	PeerRan chain.Slot `json:"e,omitempty"` // when Peer's previous run ended, as Peer reported to the sender
}

// MayTakeVote reports whether the member's safety.dat allows its key to become the active one.
func (f Finality) MayTakeVote() bool { return !f.WentBack && !f.AwaitsFinal }
