package slotloss

import "roundtable/chain"

// These interfaces are optional, because adding methods to package control's published interfaces would break
// compatibility. Without them, a missed slot is logged in less detail.

// Signer is a control.Gate that remembers what it has signed.
type Signer interface {
	// GaveSignature reports whether this process issued a signature for a slot; known is false if it no longer
	// remembers.
	GaveSignature(chain.Slot) (gave, known bool)
}

// Receiver is a control.Node that knows when blocks reached it.
type Receiver interface {
	Arrivals() *Arrivals
}
