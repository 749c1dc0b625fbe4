package main

import (
	"strings"

	"github.com/spf13/cobra"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/internal/term"
)

func finalizerCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "finalizer", Short: "Manage the local node's finalizer keys", Args: onlyArgs(), Example: "roundtable finalizer reset",
		Long: `Manages the keys with which the local node votes for the finality of blocks.

To finalize an upgrade of Roundtable, see "roundtable cluster-version".`,
		RunE: showHelp,
	}
	cmd.AddCommand(finalizerResetCommand())
	return cmd
}

func finalizerResetCommand() *cobra.Command {
	return withYes(remote(&cobra.Command{
		Use: "reset", Short: "Let the local node vote despite a lost voting record", Args: cobra.NoArgs,
		Long: `The manager does not start a node whose finalizers/safety.dat is missing or outdated, because the
node could cast conflicting votes. If you put the file back or give the node a new finalizer key,
the node starts automatically.

This command overrides that check. Use it only if the earlier votes no longer matter, such as after
a chain reset. Run it on the node's host.`,
		Example: "roundtable finalizer reset\nroundtable finalizer reset --yes",
	}, func(cmd *cobra.Command, _ []string, con *console, cl *client.Client) error {
		err := con.confirm("let the node vote without the record of its votes", func() (string, error) {
			return "A node that votes against itself can help to finalize two chains. " +
				"Are you sure that its key's earlier votes no longer matter?", nil
		})
		if err != nil {
			return err
		}
		return change(cmd.Context(), con, cl.ResetFinalizer, func(w *term.Printer, v wire.FinalizerReset) {
			if len(v.Keys) == 0 {
				w.Line("Nothing to reset: this node's voting record is intact.")
				return
			}
			w.Line("The node starts, and may vote with %s.", strings.Join(v.Keys, ", "))
		})
	}))
}
