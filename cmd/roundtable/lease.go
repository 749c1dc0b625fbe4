package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"roundtable/api"
)

func (a *app) leaseCommand() *cobra.Command {
	return a.asks(&cobra.Command{
		Use: "lease", Short: "Show who may sign, until which slot, why, and possible successors", Args: only("show"), Example: "roundtable lease",
		RunE: func(cmd *cobra.Command, _ []string) error {
			var l api.Lease
			return a.get(cmd.Context(), "/cluster/lease", &l, func(w *printer) { printLease(w, l) })
		},
	})
}

// shownLeases is how many earlier leases the table shows.
const shownLeases = 8

func printLease(w *printer, l api.Lease) {
	w.para("", "lease     ", leaseLine(l))
	if l.Epoch > 0 {
		w.para("", "granted   ", fmt.Sprintf("from slot %d (%s); now is slot %d", l.First, moment(l.FirstAt), l.Slot))
	}
	w.line("")
	rows := [][]any{}
	for i, c := range l.Candidates {
		rows = append(rows, []any{i + 1, c.Member, good(c.Fit), dash(c.Reason)})
	}
	w.table([]string{"#", "candidate", "fit", "reason"}, rows)
	if len(l.Past) == 0 {
		return
	}
	w.line("")
	rows = [][]any{}
	for _, p := range l.Past[:min(len(l.Past), shownLeases)] {
		end := "used up"
		if p.Released {
			end = "released"
		}
		rows = append(rows, []any{p.Epoch, p.Holder, p.First, p.Last, moment(p.FirstAt), end})
	}
	w.table([]string{"epoch", "holder", "first", "last", "from", "end"}, rows)
}

func leaseLine(l api.Lease) string {
	switch {
	case l.Epoch == 0:
		return "none yet: " + l.Reason
	case l.Released:
		return fmt.Sprintf("epoch %d, released by %s at slot %d: %s", l.Epoch, l.Holder, l.Last, l.Reason)
	case l.SlotsLeft < 0:
		return fmt.Sprintf("epoch %d, of %s, ended with slot %d, %s ago: %s", l.Epoch, l.Holder, l.Last, count(int(-l.SlotsLeft), "slot"), l.Reason)
	}
	return fmt.Sprintf("epoch %d, %s may sign up to slot %d (%s), %s from now: %s", l.Epoch, l.Holder, l.Last, clockTime(l.LastAt), count(int(l.SlotsLeft), "slot"), l.Reason)
}
