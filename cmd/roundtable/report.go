package main

import (
	"context"

	"github.com/spf13/cobra"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/view"
)

func reportCommand() *cobra.Command {
	var period wire.Period
	cmd := remote(&cobra.Command{
		Use: "report", Short: "Show how reliably you produced in a month, and why slots were missed", Args: onlyArgs("show"),
		Long: `Shows the slots that were due and signed, the percentage, and one line for each outage with its cause.
The default is the present month. Months and days are those of UTC, and the cluster keeps the totals
of ten years. --output json also has each day.

"minor" slots were lost a few at a time at a change of producers. The totals leave out any time that
the report lists as not counted.`,
		Example: "roundtable report\nroundtable report --month 2026-12\nroundtable report --from 2026-12-14 --to 2026-12-20",
	}, func(cmd *cobra.Command, _ []string, con *console, cl *client.Client) error {
		if _, _, err := period.Days(con.now()); err != nil {
			return exit.Usagef("use --month 2026-12, or --from 2026-12-14 --to 2026-12-20", "%v", err)
		}
		fetch := func(ctx context.Context, opts ...client.Option) (wire.SlotReport, error) {
			return cl.SlotReport(ctx, period, opts...)
		}
		return get(cmd.Context(), con, fetch, view.SlotReport)
	})
	cmd.Flags().StringVar(&period.Month, "month", "", "the `MONTH`, such as 2026-12")
	cmd.Flags().StringVar(&period.From, "from", "", "the first `DAY` of a range, such as 2026-12-14")
	cmd.Flags().StringVar(&period.To, "to", "", "the last `DAY` of that range (default: today)")
	return cmd
}
