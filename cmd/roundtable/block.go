package main

import (
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"roundtable/api/client"
	"roundtable/cmd/roundtable/internal/exit"
	"roundtable/cmd/roundtable/internal/view"
)

func blockCommand() *cobra.Command {
	return remote(&cobra.Command{
		Use: "block NUMBER|TIME", Short: "Find the block at a time, or the time of a block", Args: cobra.ExactArgs(1),
		Long: `Looks up a block by number or by time on a member's node. For a time, it shows the last block at or
before that time, and says if the slot was missed. A time without a zone is UTC, and a date without
a time means midnight.`,
		Example: "roundtable block 2026-01-02T15:04:05Z\nroundtable block 2026-01-02\nroundtable block 123456",
	}, func(cmd *cobra.Command, args []string, con *console, cl *client.Client) error {
		if strings.Trim(args[0], "0123456789") != "" {
			return get(cmd.Context(), con, bind(cl.BlockAt, args[0]), view.BlockLookup)
		}
		num, err := strconv.ParseUint(args[0], 10, 32)
		if err != nil || num == 0 {
			return exit.Usagef("give a number from 1 to 4294967295, or a time such as 2026-01-02T15:04:05Z",
				"%.32q is not a block number", args[0])
		}
		return get(cmd.Context(), con, bind(cl.Block, uint32(num)), view.BlockLookup)
	})
}
