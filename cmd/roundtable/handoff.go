package main

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"roundtable/api"
)

func (a *app) handoffCommand() *cobra.Command {
	var to, when, at string
	var queue time.Duration
	cmd := a.waits(a.asks(&cobra.Command{
		Use: "handoff [MEMBER]", Short: "Move production to another member", Args: cobra.MaximumNArgs(1),
		Long: `Hands production over to the named member, or to the best fit standby, without a missed slot.
Prints the operation's id and returns; --wait waits for it to finish. --timeout limits the total
time.

--at schedules it: 15:04 in local time, 15:04Z in UTC, +10m, or in full as 2026-12-24T15:04:00Z. It
is then a plan that runs once: see roundtable plan list, and roundtable plan rm. If it cannot begin
within 3 minutes, it is skipped, and the history says why.`,
		Example:           "roundtable handoff --wait\nroundtable handoff --to m2 --wait --queue 1m\nroundtable handoff m2 --at 03:00Z",
		ValidArgsFunction: a.completeMembers,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 {
				if to != "" && to != args[0] {
					return usagef("name it once: roundtable handoff "+to, "two members are named: %q and --to %q", args[0], to)
				}
				to = args[0]
			}
			if when != "safe" && when != "now" {
				return usagef("safe waits for the gap after our window, now does not", "--when must be safe or now, not %q", when)
			}
			if at != "" && (queue != 0 || a.flags.wait) {
				return usagef("at its time it waits up to 3 minutes for what is under way; roundtable events --follow shows it begin", "--at goes with neither --wait nor --queue")
			}
			if at != "" {
				return a.handoffAt(cmd, to, when, at)
			}
			return a.queued(cmd, queue, func() error { return a.begin(cmd, "/cluster/handoff", map[string]string{"to": to, "when": when}) })
		},
	}))
	cmd.Flags().StringVar(&to, "to", "", "target member (default: the best fit standby)")
	cmd.Flags().StringVar(&when, "when", "safe", "safe: after your producer's window; now: at the next block")
	cmd.Flags().StringVar(&at, "at", "", "start `TIME`, such as 15:04, 15:04Z or +10m")
	cmd.Flags().DurationVar(&queue, "queue", 0, "maximum wait for a running handoff (default: fail immediately)")
	_ = cmd.RegisterFlagCompletionFunc("to", a.completeMember) // fails only without the flag
	_ = cmd.RegisterFlagCompletionFunc("when", cobra.FixedCompletions([]string{"safe", "now"}, cobra.ShellCompDirectiveNoFileComp))
	return cmd
}

// handoffAt plans a handoff for a time.
func (a *app) handoffAt(cmd *cobra.Command, to, when, text string) error {
	at, err := comingTime(text, a.now())
	if err != nil {
		return err
	}
	var v api.Started
	body := map[string]string{"to": to, "when": when, "at": at.Format(time.RFC3339)}
	return a.change(cmd.Context(), http.MethodPost, "/cluster/handoff", body, &v, func(w *printer) {
		w.line("%s: handoff to %s at %s", v.Plan, firstOf(to, "the best standby"), zoned(at))
		w.line("remove it with: roundtable plan rm %s", v.Plan)
	})
}

// zoned is a time as on this machine, and in UTC where that differs.
func zoned(at time.Time) string {
	text := at.Format("2006-01-02 15:04:05 MST")
	if _, offset := at.Zone(); offset != 0 {
		text += " (" + at.UTC().Format("15:04:05 UTC") + ")"
	}
	return text
}

// comingTime reads a time to come: in full, as a time of day on this machine or in UTC, or as how long from now.
func comingTime(text string, now time.Time) (time.Time, error) {
	bad := func(why string) (time.Time, error) {
		return time.Time{}, usagef("such as --at 15:04, --at 15:04Z, --at +10m or --at "+now.Add(time.Hour).UTC().Format(time.RFC3339), "--at %q %s", text, why)
	}
	if ahead, ok := strings.CutPrefix(text, "+"); ok {
		d, err := time.ParseDuration(ahead)
		if err != nil || d <= 0 {
			return bad("is no time")
		}
		return now.Add(d).Truncate(time.Second), nil
	}
	if at, err := time.Parse(time.RFC3339, text); err == nil {
		if !at.After(now) {
			return bad("is over")
		}
		return at, nil
	}
	day := now
	clock, utc := strings.CutSuffix(text, "Z")
	if utc {
		day = now.UTC()
	}
	for _, layout := range []string{"15:04", "15:04:05"} {
		if t, err := time.Parse(layout, clock); err == nil {
			for days := range 3 { // the next one; where clocks go forward, a day may lack it
				at := time.Date(day.Year(), day.Month(), day.Day()+days, t.Hour(), t.Minute(), t.Second(), 0, day.Location())
				if at.After(now) && at.Hour() == t.Hour() {
					return at, nil
				}
			}
		}
	}
	return bad("is no time")
}

// queueLook is how often a queued command tries again.
const queueLook = time.Second

// queued tries to begin an operation until nothing is in its way, for so long at most.
func (a *app) queued(cmd *cobra.Command, queue time.Duration, begin func() error) error {
	if queue < 0 {
		return usagef("such as --queue 1m", "--queue must not be less than 0")
	}
	ctx, stop := interruptible(cmd)
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, queue)
	defer cancel()
	p := a.progress()
	for {
		err := begin()
		var busy *refusal
		if !errors.As(err, &busy) || !strings.Contains(busy.message, "[operation.busy]") || queue == 0 {
			return err
		}
		p.show(a.now(), "waits: "+busy.message)
		select {
		case <-ctx.Done():
			p.clear()
			if errors.Is(ctx.Err(), context.DeadlineExceeded) {
				return err
			}
			return &failure{exitTimeout, "nothing was started", "to try again: " + cmd.CommandPath()}
		case <-time.After(queueLook):
			p.clear()
		}
	}
}
