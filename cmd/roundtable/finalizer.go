package main

import (
	"net/http"
	"strings"

	"github.com/spf13/cobra"

	"roundtable/api"
)

func (a *app) finalizerCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "finalizer", Short: "Manage the local node's finalizer keys", Args: only(), Example: "roundtable finalizer reset",
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(a.finalizerResetCommand())
	return cmd
}

func (a *app) finalizerResetCommand() *cobra.Command {
	return a.mayAsk(a.asks(&cobra.Command{
		Use: "reset", Short: "Let the local node vote despite a lost voting record", Args: cobra.NoArgs,
		Long: `A node whose finalizers/safety.dat is missing or outdated is not started, because it could cast
conflicting votes. Put the file back or give the node a new key, and it starts automatically. This
command overrides the check. Use it only if earlier votes no longer matter, such as after a chain
reset. Run it on that host.`,
		Example: "roundtable finalizer reset\nroundtable finalizer reset --yes",
		RunE: func(cmd *cobra.Command, _ []string) error {
			err := a.confirm("let the node vote without the record of its votes", func() (string, error) {
				return "A node that votes against itself can help to finalize two chains. Is it certain that the former votes of its key do not matter?", nil
			})
			if err != nil {
				return err
			}
			var v api.FinalizerReset
			return a.change(cmd.Context(), http.MethodPost, "/v1/finalizer/reset", nil, &v, func(w *printer) {
				if len(v.Keys) == 0 {
					w.line("Nothing is lost: the record of this node's votes is there.")
					return
				}
				w.line("The node starts, and may vote with %s.", strings.Join(v.Keys, ", "))
			})
		},
	}))
}
