package view

import (
	"fmt"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/term"
)

// OtherNode prints when a node outside the cluster last signed and voted. other may be nil.
func OtherNode(w *term.Printer, other *wire.OtherNode) {
	signed := "unknown: no block from it was seen in the last round"
	voted := "unknown: no vote was seen from a key outside the cluster"
	if other != nil && other.SignedAt != "" {
		at := other.SignedAt
		signed = fmt.Sprintf("%s (block %d at %s)", Relative(at, w.Now()), other.Block, Clock(at))
	}
	if other != nil && other.VotedAt != "" {
		voted = fmt.Sprintf("%s (at %s)", Relative(other.VotedAt, w.Now()), Clock(other.VotedAt))
	}
	const label = 13
	w.Line("the other node")
	w.Field(label, "last signed", signed)
	w.Field(label, "last voted", voted)
}
