package main

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"roundtable/api"
)

func (a *app) statusCommand() *cobra.Command {
	watch, check := false, false
	cmd := a.asks(&cobra.Command{
		Use: "status", Short: "Show problems, the holder and your producer's next window", Args: only("show"),
		Long: `Shows the whole cluster as one member sees it: what is wrong first, then who signs, our next
window, what was missed in the last 24 h, running operations and the members. If the local manager
is down, it asks another member. The exit code is 0 whenever there is an answer.

--check is for Nagios, Icinga and scripts. It prints one line, and the exit code is the worst
alert's:

  0  OK: no alerts, or only informational ones
  1  WARNING: the cluster is less able to survive a failure
  2  CRITICAL: production is at risk, or a slot was signed twice
  3  UNKNOWN: no member answered

In a crontab, this sends mail only when something is wrong:

  */5 * * * *  out=$(roundtable status --check) || echo "$out"

With --output json it prints the alerts: code, severity, member, since, text, hint.`,
		Example: "roundtable status\nroundtable status --watch\nroundtable status --check",
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch {
			case watch && check:
				return usagef("--watch is for people, --check for programs", "--watch and --check are both given")
			case check:
				return a.check(cmd.Context())
			case watch && a.flags.output != "table":
				return usagef("for programs there is: roundtable events --follow --output json", "--watch shows a table, not %s", a.flags.output)
			case watch:
				ctx, stop := interruptible(cmd)
				defer stop()
				return a.watch(ctx)
			}
			var o api.Overview
			return a.get(cmd.Context(), "/cluster", &o, func(w *printer) { printStatus(w, o, a.alerts(o)) })
		},
	})
	prepare := cmd.PreRunE
	cmd.PreRunE = func(cmd *cobra.Command, args []string) error {
		err := prepare(cmd, args)
		if err != nil && check && a.out != nil {
			return a.checked("unknown", err.Error(), nil)
		}
		return err
	}
	cmd.Flags().BoolVarP(&watch, "watch", "w", false, "refresh every second until ^C")
	cmd.Flags().BoolVar(&check, "check", false, "print one line and exit with a Nagios code (0-3)")
	return cmd
}

// printStatus begins with what is wrong, and fits one screen.
func printStatus(w *printer, o api.Overview, alerts []api.Alert) {
	printAlerts(w, alerts)
	w.line("")
	w.para("", "signer    ", signerLine(o))
	w.para("", "round     ", roundLine(o.Round))
	w.para("", "missed    ", missedLine(o.Round))
	printSigning(w, o)
	for _, b := range o.Backups {
		w.para("", "backup    ", standingLine(b))
	}
	for _, op := range o.Operations {
		w.para("33", "running   ", operationLine(op))
	}
	w.para("", "cluster   ", fmt.Sprintf("%s, producing for %s; leader %s; seen by %s at %s", dash(o.Cluster), dash(strings.Join(o.Producers, ", ")), cmp.Or(o.Leader, "unknown"), dash(o.Member), clockUTC(o.At)))
	w.line("")
	printMembers(w, o.Members, alerts)
}

// signerLine is signer, except that a member without a leader cannot know what has happened since the last lease it saw.
func signerLine(o api.Overview) string {
	if l := o.Lease; o.Leader == "" && l.Epoch > 0 && l.SlotsLeft < 0 && l.Yielded == nil {
		return "unknown without a quorum; " + l.Holder + " had the lease until " + clockUTC(l.LastAt)
	}
	return signer(o.Lease, o.At)
}

// signer is who may sign, and for how long it has; why nobody may is in the alerts.
func signer(l api.Lease, now string) string {
	switch {
	case l.Yielded != nil && (l.Released || l.SlotsLeft < 0 || l.Epoch == 0):
		return outside(l.Yielded)
	case l.Epoch == 0:
		return "nobody yet"
	case l.Released:
		return "nobody: " + l.Holder + " released the lease"
	case l.SlotsLeft < 0:
		return "nobody since " + clockUTC(l.LastAt) + "; it was " + l.Holder
	}
	at, err := time.Parse(time.RFC3339, now)
	first, err2 := time.Parse(time.RFC3339, l.FirstAt)
	if err != nil || err2 != nil || at.Before(first) {
		return l.Holder
	}
	return l.Holder + ", for " + age(at.Sub(first))
}

func operationLine(o api.Operation) string {
	percent := ""
	if stepped(o) {
		percent = fmt.Sprintf("%d %%, ", o.Percent)
	}
	return fmt.Sprintf("%s %s, %s: %s, %sfor %.1f s in all", o.Kind, o.ID, aim(o), doing(o), percent, o.Seconds)
}
