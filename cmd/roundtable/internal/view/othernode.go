package view

import (
	"fmt"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/internal/term"
)

// OtherNode prints when a node outside the cluster last signed and voted. other is nil for older managers.
func OtherNode(w *term.Printer, other *wire.OtherNode) {
	signed := "unknown: this manager is too old to tell"
	voted := "unknown"
	if other != nil {
		signed = "unknown: no block from it was seen in the last round"
		voted = "unknown: no vote was seen from a key outside the cluster"
		if at := other.SignedAt; at != "" {
			signed = fmt.Sprintf("%s (block %d at %s)", Relative(at, w.Now()), other.Block, Clock(at))
		}
		if at := other.VotedAt; at != "" {
			voted = fmt.Sprintf("%s (at %s)", Relative(at, w.Now()), Clock(at))
		}
	}
	const label = 13
	w.Line("the other node")
	w.Field(label, "last signed", signed)
	w.Field(label, "last voted", voted)
}
