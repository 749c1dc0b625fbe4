package main

import (
	"github.com/spf13/cobra"

	"roundtable/api/client"
	"roundtable/cmd/roundtable/view"
)

func readerStatusCommand() *cobra.Command {
	return remote(&cobra.Command{
		Use: "status", Short: "Show each reader's blocks, uploads, gaps and clients", Args: cobra.NoArgs,
		Long: "Shows each reader's blocks, uploads, gaps and clients. You can ask any member, which then asks the " +
			"readers. A reader that does not respond is shown as unknown.",
		Example: "roundtable reader status\nroundtable reader status --output json",
	}, func(cmd *cobra.Command, _ []string, con *console, cl *client.Client) error {
		return get(cmd.Context(), con, cl.Readers, view.Readers)
	})
}
