package main

import (
	"context"
	"net/http"
	"strings"

	"github.com/spf13/cobra"

	"roundtable/api"
)

func (a *app) takeoverCommand() *cobra.Command {
	return a.mayAsk(a.asks(&cobra.Command{
		Use: "takeover", Short: "Take over production from a node outside the cluster", Args: cobra.NoArgs,
		Long: `While the chain has new blocks of the account that this cluster did not sign, no member produces:
two nodes would sign the same slots. Stop the other node, or pause its production, in the gap after
its window; then this command starts production here at once. Without it the cluster waits for a
whole round of the schedule without such a block.

A cluster that was down and restarts without one of its members also waits for this command. Make
sure first that nobody ran "roundtable recover" on that member.`,
		Example: "roundtable takeover\nroundtable takeover --yes",
		RunE: func(cmd *cobra.Command, _ []string) error {
			err := a.confirm("take production over", func() (string, error) { return a.otherNode(cmd.Context()) })
			if err != nil {
				return err
			}
			var v api.TakenOver
			return a.change(cmd.Context(), http.MethodPost, "/cluster/takeover", map[string]any{}, &v, func(w *printer) {
				w.line("%s produces from slot %d (%s) on", v.Lease.Holder, v.Lease.First, v.Lease.FirstAt)
			})
		},
	}))
}

// otherNode is the question whether the other node is stopped, with what the cluster knows of it.
func (a *app) otherNode(ctx context.Context) (string, error) {
	var l api.Lease
	if _, err := a.call(ctx, http.MethodGet, "/cluster/lease", nil, &l); err != nil {
		return "", err
	}
	seen, _, _ := strings.Cut(l.Reason, "; ") // the rest recommends this command
	a.err.line("%s", seen)
	if strings.Contains(seen, "roundtable recover") {
		return "If it was, slots are signed twice. Are you sure that it was not?", nil
	}
	return "If the other node still runs, slots are signed twice. Is it stopped?", nil
}
