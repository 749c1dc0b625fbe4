package main

import (
	"context"

	"github.com/spf13/cobra"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/term"
	"roundtable/cmd/roundtable/view"
)

func maintenanceCommand() *cobra.Command {
	length := ""
	cmd := remote(&cobra.Command{
		Use: "maintenance [on|off] [MEMBER]", Short: "Suspend automatic failover, entirely or only to one member",
		Args: cobra.MaximumNArgs(2),
		Long: `Maintenance of the whole cluster turns automatic failover off. Maintenance of one member only keeps
that member from being chosen automatically. In both cases the holder keeps signing, and handoffs
still work. Needs the operate role.

With --for, maintenance ends automatically, even across elections and restarts. Turning it on again
without --for removes the time limit. Without arguments, the command shows the current state.`,
		Example: "roundtable maintenance\nroundtable maintenance on --for 30m\nroundtable maintenance on m2 --for 2h\n" +
			"roundtable maintenance off",
		ValidArgsFunction: func(cmd *cobra.Command, args []string, word string) ([]string, cobra.ShellCompDirective) {
			if len(args) == 0 {
				return []string{"on", "off"}, cobra.ShellCompDirectiveNoFileComp
			}
			return firstArg(completeMembers)(cmd, args[1:], word)
		},
	}, func(cmd *cobra.Command, args []string, con *console, cl *client.Client) error {
		if len(args) == 0 {
			if stringFlag(cmd, "member") != "" || length != "" {
				return exit.Usagef("example: roundtable maintenance on --for 30m", "--member and --for require on or off")
			}
			return get(cmd.Context(), con, cl.Overview, view.Maintenance)
		}
		on := args[0] == "on"
		if !on && args[0] != "off" {
			return exit.Usagef("example: roundtable maintenance on m2 --for 2h", "expected on or off, not %q", args[0])
		}
		member, err := memberArg(cmd, args[1:], "member")
		if err != nil {
			return err
		}
		if length != "" && !on {
			return exit.Usagef("example: roundtable maintenance on --for 30m", "--for applies only to maintenance on")
		}
		body := wire.MaintenanceRequest{On: &on, Member: member, For: length}
		return change(cmd.Context(), con, bind(cl.SetMaintenance, body), func(w *term.Printer, v wire.MaintenanceSet) {
			switch {
			case v.Member == "" && v.On:
				w.Line(view.ClusterMaintenance, view.Until(v.Until))
			case v.On:
				w.Line("maintenance is on for %s%s: production does not move there automatically", v.Member, view.Until(v.Until))
			case v.Member == "":
				w.Line("maintenance is off for the cluster")
			default:
				w.Line("maintenance is off for %s", v.Member)
			}
			view.Warning(w, v.Warning)
			if !v.On {
				printRemaining(cmd.Context(), cl, w)
			}
		})
	})
	cmd.Flags().String("member", "", "member `ID` (default: the whole cluster)")
	ignoreYes(cmd)
	cmd.Flags().StringVar(&length, "for", "", "how long maintenance lasts, such as 30m or 2d (default: until turned off)")
	completeFlag(cmd, "member", completeMembers)
	return cmd
}

// printRemaining lists any maintenance still in effect after "maintenance off".
func printRemaining(ctx context.Context, cl *client.Client, w *term.Printer) {
	o, err := cl.Overview(ctx)
	if err != nil {
		w.Line("cannot tell whether other maintenance remains (%v); see: roundtable maintenance", err)
		return
	}
	if o.Maintenance {
		w.Line("the cluster is still in maintenance%s, so automatic failover is OFF; to end that: roundtable maintenance off",
			view.Until(o.Until))
	}
	for _, m := range o.Members {
		if m.Maintenance {
			w.Line("%s is still in maintenance%s; to end that: roundtable maintenance off %[1]s", m.ID, view.Until(m.Until))
		}
	}
}

func leaderCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "leader", Short: "Move raft leadership (not production)", Args: onlyArgs(), Example: "roundtable leader transfer --to m2",
		RunE: showHelp,
	}
	to := ""
	transfer := remote(&cobra.Command{
		Use: "transfer", Short: "Transfer raft leadership", Args: cobra.NoArgs,
		Example: "roundtable leader transfer\nroundtable leader transfer --to m2",
		Long: `Moves the raft leadership to the member named by --to, or to the most up-to-date member. This does
not move production; for that, see "roundtable handoff". Needs the operate role.

If you make the holder the leader, it passes the leadership on after a second, unless the lease is
fixed.`,
	}, func(cmd *cobra.Command, _ []string, con *console, cl *client.Client) error {
		return change(cmd.Context(), con, bind(cl.TransferLeadership, wire.TransferRequest{To: to}),
			func(w *term.Printer, v wire.LeaderMoved) {
				w.Line("%s leads, term %d", v.Leader, v.Term)
				if v.Note != "" {
					w.Para("", "", v.Note)
				}
			})
	})
	transfer.Flags().StringVar(&to, "to", "", "new leader's `ID` (default: the most up-to-date member)")
	completeFlag(transfer, "to", completeMembers)
	cmd.AddCommand(transfer)
	return cmd
}
