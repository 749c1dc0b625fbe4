package slotloss

import "roundtable/chain"

// The interfaces in package control have been released, so these methods cannot be added to them. Without these
// methods, a missed slot is logged with less explanation.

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
