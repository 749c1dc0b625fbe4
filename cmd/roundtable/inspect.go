package main

import (
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/term"
	"roundtable/cmd/roundtable/view"
)

func leaseCommand() *cobra.Command {
	return remote(&cobra.Command{
		Use: "lease", Short: "Show the holder, its leased slots and its possible successors", Args: onlyArgs("show"),
		Long: `Shows which member holds the lease and why, the slots that it may sign, the reserve, the candidates
for the next lease, and earlier leases.

The holder extends the lease one slot at a time. The reserve is the safety margin by which it
extends earlier than strictly needed. It is one slot, plus the amount by which the slots setting
exceeds 4. Without a fit standby, or in maintenance, it equals that setting. Each 500 ms of
reserve adds one slot to the cost of a failure within our window.`,
		Example: "roundtable lease",
	}, func(cmd *cobra.Command, _ []string, con *console, cl *client.Client) error {
		return getList(cmd.Context(), con, leaseList, cl.Lease, view.Lease)
	})
}

func roundCommand() *cobra.Command {
	hours := false
	days := false
	from := ""
	cmd := remote(&cobra.Command{
		Use: "round", Short: "Show your producer's next window and its missed slots", Args: onlyArgs("show"),
		Long: `Shows your producer's next window, the holder, the number of missed slots, and your last windows
slot by slot: # is a signed slot, ! is a missed slot, and . is a slot that is upcoming or unknown.
--hours and --days show totals by hour and by day.

A window is "not final" until it has been counted again on the irreversible chain. Without a quorum,
the member that answers shows its "own count", or the time at which counting stopped.`,
		Example: "roundtable round\nroundtable round --hours\nroundtable round --hours --since 3d\nroundtable round --days",
	}, func(cmd *cobra.Command, _ []string, con *console, cl *client.Client) error {
		showsTotals := hours || days
		if (hours && days) || (from != "" && !showsTotals) {
			return exit.Usagef("example: roundtable round --hours --since 3d", "--since needs just one of --hours and --days")
		}
		since, err := parseSinceTime(from, con.now())
		if err != nil {
			return err
		}
		var raw []byte
		var discarded wire.Omitted
		r, err := cl.Round(cmd.Context(), client.RawBody(&raw), client.Omitted(&discarded))
		if err != nil {
			return err
		}
		err = con.show(raw, func(p *term.Printer) {
			switch {
			case hours && from == "":
				older := view.Totals(p, "hour", hourLayout, con.now().Add(-24*time.Hour), r.Hours)
				hourList.note(con.err, wire.Omitted{More: older})
			case hours:
				view.Totals(p, "hour", hourLayout, since, r.Hours)
			case days:
				view.Totals(p, "day", time.DateOnly, since, r.Hours)
			default:
				windowList.note(con.err, wire.Omitted{More: view.Round(p, r)})
				return
			}
			for _, u := range r.Uncounted {
				p.Line("%s", term.Yellow.Paint(view.UncountedText(u)))
			}
		})
		if days || from != "" {
			noteMissingTotals(con, r, discarded, since)
		}
		return err
	})
	cmd.Flags().BoolVar(&hours, "hours", false, "show slots per hour for the last 24 hours")
	cmd.Flags().BoolVar(&days, "days", false, "show slots per day (UTC) for the last 30 days")
	cmd.Flags().StringVar(&from, "since", "", "with --hours or --days: start time, such as 3d or 2026-11-21T12:00:00Z")
	return cmd
}

const hourLayout = "2006-01-02 15:00Z"

// noteMissingTotals says so if the hourly totals do not reach back to since. The zero time asks for all that exist.
func noteMissingTotals(con *console, r wire.Round, discarded wire.Omitted, since time.Time) {
	first := wire.FormatTime(con.now())
	if len(r.Hours) > 0 {
		first = r.Hours[len(r.Hours)-1].At
	}
	switch {
	case wire.FormatTime(since) >= first:
	case discarded.Before != "":
		hourList.note(con.err, discarded)
	case !since.IsZero():
		con.err.Line("no slots were counted before %s; %s", view.DateTime(first), hourList.elsewhere)
	}
}

func raftCommand() *cobra.Command {
	all := false
	cmd := remote(&cobra.Command{
		Use: "raft", Short: "Show the raft state of one member, or of all",
		Args: onlyArgs("show"), Example: "roundtable raft --all",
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
	roles := []string{"live", "ready", "synced", "holder", "standby", "leader", "public", "yielded"}
	role := ""
	cmd := remote(&cobra.Command{
		Use: "healthcheck", Aliases: []string{"health"}, Short: "Report one manager's health as an exit code", Args: cobra.NoArgs,
		Example: "roundtable healthcheck --role ready --home /var/lib/roundtable",
		Long: `Asks one manager whether it passes the check named by --role, and exits with 0 if it does. Only
the first --server is asked. The checks are:

  live     the manager answers
  ready    the manager is a member and knows the leader, and its node is running
  synced   the node is healthy, and its head block is near the highest one in the cluster
  holder   the member holds the lease for the current slot
  standby  the member does not hold the lease, but is fit to take over
  leader   the member leads the raft group
  public   the member's own node serves the public API
  yielded  production was yielded to a node outside the cluster`,
	}, func(cmd *cobra.Command, _ []string, con *console, cl *client.Client) error {
		ok, reason, err := cl.Health(cmd.Context(), role)
		switch {
		case refusedWith(err, http.StatusNotFound):
			return exit.Usagef("the roles are: "+strings.Join(roles, ", "), "--role %q is not a valid role", role)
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
