package view

import (
	"cmp"
	"slices"
	"strings"

	"roundtable/api/wire"
	"roundtable/cluster/hostloss"
	"roundtable/cmd/roundtable/term"
)

// hostLossLine describes whether the cluster can survive the loss of any single host.
func hostLossLine(losses []wire.HostLoss) string {
	// by severity
	hosts := map[string][]string{}
	first := map[string]wire.Risk{}
	for _, loss := range losses {
		for _, r := range loss.Risks {
			if r.Need == hostloss.Standby { // a sole relay raises no alert, but is still needed
				r.Severity = wire.Warning
			}
			hosts[r.Severity] = slices.Compact(append(hosts[r.Severity], loss.Member))
			first[r.Severity] = cmp.Or(first[r.Severity], r)
		}
	}
	switch {
	case len(hosts[wire.Warning]) > 0:
		return "the cluster cannot spare " + strings.Join(hosts[wire.Warning], " or ")
	case len(hosts[hostloss.Unknown]) > 0:
		return "unknown whether any one host may die: " + first[hostloss.Unknown].Text
	case len(hosts[wire.Info]) > 0:
		return "any one host may die; doctor has notes"
	}
	return "any one host may die"
}

// HostLosses prints a table of how the loss of each host would affect the cluster, followed by the reasons.
func HostLosses(w *term.Printer, losses []wire.HostLoss) {
	cells := map[string]term.Styled{
		"": {Text: "ok"}, wire.Warning: term.Red.Paint("NO"), wire.Info: {Text: "note"}, hostloss.Unknown: {Text: "?"},
	}
	var rows [][]any
	for _, loss := range losses {
		severities := map[string]string{} // by need
		for _, r := range loss.Risks {
			severities[r.Need] = r.Severity
		}
		row := []any{loss.Member}
		for _, need := range hostloss.Needs {
			row = append(row, cells[severities[need]])
		}
		rows = append(rows, row)
	}
	w.Table(append([]string{"without"}, hostloss.Needs...), rows)
	HostLossReasons(w, losses)
}

// HostLossReasons prints what the cluster would lack without each host, grouping hosts with the same reason.
func HostLossReasons(w *term.Printer, losses []wire.HostLoss) {
	var reasons []string
	hosts := map[string][]string{} // by reason
	for _, loss := range losses {
		for _, r := range loss.Risks {
			if hosts[r.Text] == nil {
				reasons = append(reasons, r.Text)
			}
			hosts[r.Text] = append(hosts[r.Text], loss.Member)
		}
	}
	for _, reason := range reasons {
		w.Line("without %s: %s", strings.Join(hosts[reason], " or "), reason)
	}
}
