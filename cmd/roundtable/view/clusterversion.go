package view

import (
	"fmt"
	"strings"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/term"
)

// ClusterVersion prints the state of a Roundtable upgrade and each member's version.
func ClusterVersion(w *term.Printer, v wire.ClusterVersion) {
	if v.Finalized {
		w.Line("nothing to finalize: the cluster uses entry version %d", v.InUse)
	} else {
		w.Para(term.Yellow, "", fmt.Sprintf(
			"not finalized: the cluster uses entry version %d of %d, so members can still be downgraded",
			v.InUse, v.Newest))
		w.Para("", "", "not available until then: "+strings.Join(v.Unavailable, ", "))
	}
	rows := [][]any{}
	for _, m := range v.Members {
		var understands any = "?"
		if m.EntryVersion > 0 {
			understands = m.EntryVersion
		}
		rows = append(rows, []any{m.ID, OrDash(m.Version), understands, OrDash(m.Obstacle)})
	}
	w.Line("")
	w.Table([]string{"member", "version", "understands", "obstacle"}, rows)
	if v.Ready {
		w.Line("")
		w.Line("every member is ready; to finalize: roundtable cluster-version finalize")
	}
}
