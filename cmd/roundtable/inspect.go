package main

import (
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/internal/exit"
	"roundtable/cmd/roundtable/internal/term"
	"roundtable/cmd/roundtable/internal/view"
)

func leaseCommand() *cobra.Command {
	return remote(&cobra.Command{
		Use: "lease", Short: "Show who may sign, until which slot, why, and possible successors", Args: onlyArgs("show"),
		Long: `Shows the lease, its reserve, the candidates for it and earlier leases.

The holder extends the lease one slot at a time. The reserve is how much earlier it does so. It grows when commits are
slow or the manager was held up, and shrinks again by itself. Each 500 ms of it add a slot to the cost of a failover.`,
		Example: "roundtable lease",
	}, func(cmd *cobra.Command, _ []string, con *console, cl *client.Client) error {
		return get(cmd.Context(), con, cl.Lease, view.Lease)
	})
}

func roundCommand() *cobra.Command {
	hours, days, from := false, false, ""
	cmd := remote(&cobra.Command{
		Use: "round", Short: "Show your producer's next window and misses by slot, hour and day", Args: onlyArgs("show"),
		Long: `Shows when our next window is and which member is the holder, what was missed, and our last windows slot by slot:
# is a signed slot, ! a missed one, . one that is upcoming or unknown.

A window is "not final" until it has been counted again on the irreversible chain. Without a quorum
the member shows its "own count", or since when nothing was counted.`,
		Example: "roundtable round\nroundtable round --hours\nroundtable round --hours --since 3d\nroundtable round --days",
	}, func(cmd *cobra.Command, _ []string, con *console, cl *client.Client) error {
		if hours && days || from != "" && !hours && !days {
			return exit.Usagef("such as: roundtable round --hours --since 3d", "--since goes with one of --hours and --days")
		}
		w, err := parseFilter(from, "", con.now())
		if err != nil {
			return err
		}
		if w.from.IsZero() && hours {
			w.from = con.now().Add(-24 * time.Hour)
		}
		return get(cmd.Context(), con, cl.Round, func(p *term.Printer, r wire.Round) {
			switch {
			case hours:
				view.Totals(p, "hour", "2006-01-02 15:00Z", w.from, r.Hours)
			case days:
				view.Totals(p, "day", "2006-01-02", w.from, r.Hours)
			default:
				view.Round(p, r)
				return
			}
			for _, u := range r.Uncounted {
				p.Line("%s", term.Yellow.Paint(view.UncountedText(u)))
			}
		})
	})
	cmd.Flags().BoolVar(&hours, "hours", false, "hourly slots, last 24 hours")
	cmd.Flags().BoolVar(&days, "days", false, "daily slots (UTC), last 30 days")
	cmd.Flags().StringVar(&from, "since", "", "with --hours or --days: start time, such as 3d or 2026-11-21T12:00:00Z")
	return cmd
}

func raftCommand() *cobra.Command {
	all := false
	cmd := remote(&cobra.Command{
		Use: "raft", Short: "Show one or every member's raft state", Args: onlyArgs("show"), Example: "roundtable raft --all",
	}, func(cmd *cobra.Command, _ []string, con *console, cl *client.Client) error {
		if all {
			return get(cmd.Context(), con, cl.RaftAll, view.Raft)
		}
		return get(cmd.Context(), con, cl.Raft, func(w *term.Printer, s wire.RaftStatus) {
			view.Raft(w, []wire.RaftAll{{Member: s.ID, Raft: &s}})
			w.Line("")
			view.Peers(w, s)
		})
	})
	cmd.Flags().BoolVar(&all, "all", false, "query every member")
	return cmd
}

func healthcheckCommand() *cobra.Command {
	roles, role := []string{"live", "ready", "synced", "holder", "standby", "leader"}, ""
	cmd := remote(&cobra.Command{
		Use: "healthcheck", Aliases: []string{"health"}, Short: "Report one manager's health as an exit code", Args: cobra.NoArgs,
		Example: "roundtable healthcheck --role ready --home /var/lib/roundtable",
		Long: "Queries only the first --server. Roles:\n" +
			"  live     the program answers\n" +
			"  ready    it is a member, knows the leader, and its node runs\n" +
			"  synced   its node is healthy and its head near the best one\n" +
			"  holder   it holds the lease for the current slot\n" +
			"  standby  it does not, and could be given it\n" +
			"  leader   it leads the raft group",
	}, func(cmd *cobra.Command, _ []string, con *console, cl *client.Client) error {
		ok, reason, err := cl.Health(cmd.Context(), role)
		switch {
		case refusedWith(err, http.StatusNotFound):
			return exit.Usagef("the roles are: "+strings.Join(roles, ", "), "--role %q is not known", role)
		case err != nil:
			return err
		case !ok:
			return fmt.Errorf("not %s: %s", role, reason)
		}
		con.out.Line("%s: ok", role)
		return nil
	})
	cmd.Flags().StringVar(&role, "role", "live", strings.Join(roles[:len(roles)-1], ", ")+" or "+roles[len(roles)-1])
	completeFlag(cmd, "role", oneOf(roles...))
	return cmd
}
