package main

import (
	"slices"

	"roundtable/api/wire"
	"roundtable/cluster/hostloss"
	"roundtable/cmd/roundtable/term"
	"roundtable/internal/instance"
)

// warnIfNoCAKey warns if no member can currently admit the invited host. This is not an error, because an operator who
// keeps the CA key offline installs it only for the join.
func warnIfNoCAKey(w *term.Printer, o wire.Overview, invited, home string) {
	last := hostloss.LastWithCAKey(o)
	var reason string
	switch {
	case hostloss.NobodyHasCAKey(o):
		reason = "no member has the CA key"
	case slices.ContainsFunc(o.Members, func(m wire.Member) bool { return m.ID == last && !m.Alive }):
		reason = last + " has the CA key, but is not alive, and no running member is known to have it"
	default:
		return
	}
	w.Line("")
	w.Para(term.Yellow, "warning: ", invited+" cannot join yet: "+reason+". If every copy is lost, replace the CA "+
		"(see security.md#ca in the manual), and invite "+invited+" again. Otherwise install your copy on a live member:")
	w.Raw("    ", "roundtable home put ca.key tls/"+instance.Flag(home))
}
