package main

import (
	"context"
	"net/http"

	"github.com/spf13/cobra"

	"roundtable/api"
)

func (a *app) maintenanceCommand() *cobra.Command {
	member, length := "", ""
	cmd := a.asks(&cobra.Command{
		Use: "maintenance [on|off] [MEMBER]", Short: "Suspend automatic failover, cluster-wide or to one member", Args: cobra.MaximumNArgs(2),
		Long: `Maintenance disables automatic failover, either entirely or to the named member. The holder keeps
signing, and planned handoffs are allowed. Needs the operate role.

With --for it ends automatically, even across elections and restarts. Turning it on again without
--for removes the time limit. Without arguments, shows the current state.`,
		Example: "roundtable maintenance\nroundtable maintenance on --for 30m\nroundtable maintenance on m2 --for 2h\nroundtable maintenance off",
		ValidArgsFunction: func(cmd *cobra.Command, args []string, word string) ([]string, cobra.ShellCompDirective) {
			if len(args) == 0 {
				return []string{"on", "off"}, cobra.ShellCompDirectiveNoFileComp
			}
			return a.completeMembers(cmd, args[1:], word)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				if member != "" || length != "" {
					return usagef("such as: roundtable maintenance on --for 30m", "--member and --for take on or off")
				}
				var o api.Overview
				return a.get(cmd.Context(), "/cluster", &o, func(w *printer) { printMaintenance(w, o) })
			}
			on := args[0] == "on"
			if !on && args[0] != "off" {
				return usagef("such as: roundtable maintenance on", "maintenance is on or off, not %q", args[0])
			}
			if len(args) == 2 {
				if member != "" && member != args[1] {
					return usagef("name it once: roundtable maintenance "+args[0]+" "+member, "two members are named: %q and --member %q", args[1], member)
				}
				member = args[1]
			}
			if length != "" && !on {
				return usagef("such as: roundtable maintenance on --for 30m", "--for is for a maintenance that is switched on")
			}
			body := map[string]any{"on": on, "member": member}
			if length != "" {
				body["for"] = length
			}
			var v api.MaintenanceSet
			return a.change(cmd.Context(), http.MethodPost, "/cluster/maintenance", body, &v, func(w *printer) {
				switch {
				case v.Member == "" && v.On:
					w.line(clusterMaintenance, until(v.Until))
				case v.On:
					w.line("maintenance is on for %s%s: production does not move there automatically", v.Member, until(v.Until))
				case v.Member == "":
					w.line("maintenance is off for the cluster")
				default:
					w.line("maintenance is off for %s", v.Member)
				}
				if !v.On {
					a.printRemaining(cmd.Context(), w)
				}
			})
		},
	})
	cmd.Flags().StringVar(&member, "member", "", "member `ID` (default: the whole cluster)")
	neverAsks(cmd)
	cmd.Flags().StringVar(&length, "for", "", "duration, such as 30m or 2d (default: until turned off)")
	_ = cmd.RegisterFlagCompletionFunc("member", a.completeMember) // fails only without the flag
	return cmd
}

// until is when a maintenance ends, "" for one that lasts.
func until(t string) string {
	if t == "" {
		return ""
	}
	return " until " + moment(t)
}

const clusterMaintenance = "maintenance is on%s: automatic failover is OFF, even if the holder dies"

func printMaintenance(w *printer, o api.Overview) {
	if o.Maintenance {
		w.line(clusterMaintenance, until(o.Until))
	} else {
		w.line("maintenance is off: production moves to a fit standby when the holder is lost")
	}
	for _, m := range o.Members {
		if m.Maintenance {
			w.line("%s is in maintenance%s: production does not move there automatically", m.ID, until(m.Until))
		}
	}
}

// printRemaining names the maintenance that is still on after one was ended.
func (a *app) printRemaining(ctx context.Context, w *printer) {
	var o api.Overview
	if _, err := a.call(ctx, http.MethodGet, "/cluster", nil, &o); err != nil {
		w.line("whether other maintenance remains is unknown (%v); see: roundtable maintenance", err)
		return
	}
	if o.Maintenance {
		w.line("the cluster is still in maintenance%s, so automatic failover is OFF; to end that: roundtable maintenance off",
			until(o.Until))
	}
	for _, m := range o.Members {
		if m.Maintenance {
			w.line("%s is still in maintenance%s; to end that: roundtable maintenance off %[1]s", m.ID, until(m.Until))
		}
	}
}

func (a *app) leaderCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "leader", Short: "Move raft leadership (not production)", Args: only(), Example: "roundtable leader transfer --to m2",
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	to := ""
	transfer := a.asks(&cobra.Command{
		Use: "transfer", Short: "Transfer raft leadership", Args: cobra.NoArgs, Example: "roundtable leader transfer\nroundtable leader transfer --to m2",
		Long: `Moves the raft leadership to a member, or to the most up to date one. This does not move
production; see handoff. Needs the operate role.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			var v api.LeaderMoved
			return a.change(cmd.Context(), http.MethodPost, "/cluster/leader/transfer", map[string]string{"to": to}, &v, func(w *printer) { w.line("%s leads, term %d", v.Leader, v.Term) })
		},
	})
	transfer.Flags().StringVar(&to, "to", "", "new leader's `ID` (default: the most up-to-date member)")
	_ = transfer.RegisterFlagCompletionFunc("to", a.completeMember) // fails only without the flag
	cmd.AddCommand(transfer)
	return cmd
}
