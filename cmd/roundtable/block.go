package main

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/view"
)

func blockCommand() *cobra.Command {
	var estimate bool
	cmd := remote(&cobra.Command{
		Use: "block NUMBER|TIME", Short: "Find the block at a time, or the time of a block", Args: cobra.ExactArgs(1),
		Long: `Looks up a block by number or by time on a member's node. For a time, it shows the last block at or
before that time, and says if the slot was missed. A time without a zone is UTC, and a date without
a time means midnight. For a future time, it estimates the number, but exits with 1, since that
block does not exist yet. With --estimate, it prints the estimate as its result, and exits with 0.`,
		Example: "roundtable block 2026-01-02T15:04:05Z\nroundtable block 2026-01-02\nroundtable block 123456\n" +
			"roundtable block --estimate 2030-01-01",
	}, func(cmd *cobra.Command, args []string, con *console, cl *client.Client) error {
		if strings.Trim(args[0], "0123456789") != "" {
			if estimate {
				return get(cmd.Context(), con, blockOrEstimate(cl, args[0]), view.BlockLookup)
			}
			return get(cmd.Context(), con, bind(cl.BlockAt, args[0]), view.BlockLookup)
		}
		num, err := strconv.ParseUint(args[0], 10, 32)
		if err != nil || num == 0 {
			return exit.Usagef("give a number from 1 to 4294967295, or a time such as 2026-01-02T15:04:05Z",
				"%.32q is not a block number", args[0])
		}
		return get(cmd.Context(), con, bind(cl.Block, uint32(num)), view.BlockLookup)
	})
	cmd.Flags().BoolVar(&estimate, "estimate", false, "for a future time, accept an estimated block number as the result")
	return cmd
}

// blockOrEstimate is like Client.BlockAt, but accepts an estimate for a block that does not exist yet.
func blockOrEstimate(cl *client.Client, at string) request[wire.BlockLookup] {
	return func(ctx context.Context, opts ...client.Option) (found wire.BlockLookup, err error) {
		resp, err := cl.Do(ctx, http.MethodGet, "/cluster/blocks?estimate=true&at="+url.QueryEscape(at), nil, opts...)
		if err != nil {
			return found, err
		}
		if err := resp.Err(); err != nil {
			return found, err
		}
		err = resp.Decode(&found)
		return found, err
	}
}
