package view

import (
	"cmp"
	"fmt"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/term"
)

var verdictStyles = map[string]term.Style{
	wire.VerdictOut: term.Red, wire.VerdictUnknown: term.Yellow, wire.VerdictProducing: term.ThinGreen,
}

// printProduction prints the answer to whether we produce, which an older manager omits.
func printProduction(w *term.Printer, p wire.Production) {
	text := cmp.Or(p.Text, "Production unknown: this member's manager is too old to say.")
	switch {
	case p.Since != "":
		text += fmt.Sprintf(" %s missed since %s.", Plural(p.Missed, "slot"), DateTime(p.Since))
	case p.Missed > 0:
		text += fmt.Sprintf(" At least %s missed.", Plural(p.Missed, "slot"))
	}
	w.Para(verdictStyles[p.Verdict], "", text)
}
