package view

import (
	"cmp"

	"roundtable/api/wire"
	"roundtable/chain/nodeargs"
	"roundtable/cmd/roundtable/term"
)

// Overlays prints the versions of the overlay, newest first, each with what it changed in the one before.
func Overlays(w *term.Printer, all []wire.Overlay) {
	for i, v := range all {
		heading := ""
		if v.At != "" {
			heading = ", " + DateTime(v.At) + " by " + OrDash(v.Actor)
		}
		if i == 0 {
			heading += " (current)"
		}
		w.Line("revision %d%s", v.Revision, heading)
		if i == len(all)-1 {
			w.Raw("    ", cmp.Or(v.Overlay, "(empty)"))
			return
		}
		w.Raw("    ", cmp.Or(nodeargs.Difference(all[i+1].Overlay, v.Overlay).String(), "(no setting changed)"))
	}
}
