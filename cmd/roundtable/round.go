package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"roundtable/api"
	"roundtable/chain"
)

func (a *app) roundCommand() *cobra.Command {
	hours, days, from := false, false, ""
	cmd := a.asks(&cobra.Command{
		Use: "round", Short: "Show your producer's next window and misses by slot, hour and day", Args: only("show"),
		Long: `Shows when our next window is and who signs now, what was missed, and our last windows slot by slot:
# is a signed slot, ! a missed one, . one that is still to come or not known.

A window is "not final" until it has been counted again on the irreversible chain. Without a quorum
the member shows its "own count", or since when nothing was counted.`,
		Example: "roundtable round\nroundtable round --hours\nroundtable round --hours --since 3d\nroundtable round --days",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if hours && days || from != "" && !hours && !days {
				return usagef("such as: roundtable round --hours --since 3d", "--since goes with one of --hours and --days")
			}
			w, err := a.wanted(from, "")
			if err != nil {
				return err
			}
			if w.from.IsZero() && hours {
				w.from = a.now().Add(-24 * time.Hour)
			}
			var r api.Round
			return a.get(cmd.Context(), "/cluster/round", &r, func(p *printer) {
				switch {
				case hours:
					printTotals(p, "hour", "2006-01-02 15:00Z", w.from, r.Hours)
				case days:
					printTotals(p, "day", "2006-01-02", w.from, r.Hours)
				default:
					printRound(p, r)
					return
				}
				for _, u := range r.Uncounted {
					p.line("%s", yellow(uncountedText(u)))
				}
			})
		},
	})
	cmd.Flags().BoolVar(&hours, "hours", false, "hourly slots, last 24 hours")
	cmd.Flags().BoolVar(&days, "days", false, "daily slots (UTC), last 30 days")
	cmd.Flags().StringVar(&from, "since", "", "with --hours or --days: start time, such as 3d or 2026-11-21T12:00:00Z")
	return cmd
}

// roundLine is when our next window is, and who signs now.
func roundLine(r api.Round) string {
	var parts []string
	if n := r.Now; n != nil && n.Ours && r.Current != nil && r.Current.First == n.First && r.Current.Signed+r.Current.Missed > 0 { // else an outside node may be signing
		text := fmt.Sprintf("%s: %d of %d signed so far", ours(r, n.Producer), r.Current.Signed, chain.WindowSlots)
		if r.Current.Missed > 0 {
			text += fmt.Sprintf(", %d missed", r.Current.Missed)
		}
		parts = append(parts, text)
	}
	if n := r.Next; n != nil {
		whose := "next window"
		if len(r.Producers) > 1 {
			whose += " of " + n.Producer
		}
		parts = append(parts, fmt.Sprintf("%s in %s (%s)", whose, countdown(n.Seconds), clockUTC(n.FirstAt)))
	}
	if n := r.Now; n != nil && len(parts) < 2 {
		parts = append(parts, fmt.Sprintf("now: %s, %d of %d", n.Producer, n.Slot, chain.WindowSlots))
	}
	switch {
	case len(r.Schedule) == 0:
		return "the schedule of the chain is not known yet"
	case r.Now == nil: // of a member of an older version
		return count(len(r.Schedule), "producer") + " in the schedule"
	case r.Next == nil:
		parts = append(parts, "none of ours is in the schedule")
	}
	return strings.Join(parts, "; ")
}

// ours names a producer of ours only where there are several.
func ours(r api.Round, producer string) string {
	if len(r.Producers) > 1 {
		return "ours (" + producer + ")"
	}
	return "ours"
}

// missedLine is what was missed lately, and what was not counted.
func missedLine(r api.Round) string {
	since, gaps := "", ""
	for _, u := range r.Uncounted {
		switch {
		case u.Until == "":
			since = uncountedText(u)
		case gaps == "" && withinDay(u.Until, r.WindowFirstAt):
			gaps = "; " + uncountedText(u)
		case withinDay(u.Until, r.WindowFirstAt):
			gaps = strings.TrimSuffix(gaps, " and earlier") + " and earlier"
		}
	}
	switch counted := countedText(r); {
	case counted == "" && since == "" && gaps == "":
		return "no window of ours has been counted yet"
	case counted == "":
		return strings.TrimPrefix(since+gaps, "; ")
	case since != "":
		return since + "; before that, " + counted + gaps
	default:
		return counted + gaps
	}
}

// uncountedText describes a period that the totals leave out.
func uncountedText(u api.Uncounted) string {
	if u.Until == "" {
		return "not counted since " + moment(u.Since)
	}
	return "not counted from " + moment(u.Since) + " to " + moment(u.Until)
}

// withinDay reports whether a time is less than a day before another.
func withinDay(then, now string) bool {
	a, err := time.Parse(time.RFC3339, then)
	b, err2 := time.Parse(time.RFC3339, now)
	return err != nil || err2 != nil || b.Sub(a) < 24*time.Hour
}

// countedText is the total of the last day, or of the last windows; "" if none was counted.
func countedText(r api.Round) string {
	total, when := r.Day, "in the last 24 h"
	if total.Due == 0 {
		total, when = api.Total{Due: r.Due, Missed: r.Missed}, fmt.Sprintf("in the last %s", count(len(r.Windows), "window"))
	}
	if total.Due == 0 {
		return ""
	}
	if len(r.Windows) > 0 && r.Windows[0].CountedBy != "" {
		when += ", by " + r.Windows[0].CountedBy + "'s own count"
	}
	return totalText(total) + " " + when
}

func totalText(t api.Total) string {
	missed := "none"
	if t.Missed > 0 {
		missed = grouped(t.Missed)
	}
	return missed + " of " + grouped(t.Due) + " slots"
}

// shownWindows is how many windows the table shows.
const shownWindows = 12

func printRound(w *printer, r api.Round) {
	w.para("", "round     ", roundLine(r))
	if r.Yielded != nil {
		w.para("", "signer    ", outside(r.Yielded))
	}
	ink := ""
	switch {
	case r.Day.Missed > 0:
		ink = red("").ink
	case len(r.Uncounted) > 0 && withinDay(r.Uncounted[0].Until, r.WindowFirstAt):
		ink = yellow("").ink
	}
	w.para(ink, "missed    ", missedLine(r)+missedHours(r.Hours))
	if r.Week.Due > r.Day.Due {
		w.para("", "          ", totalText(r.Week)+" in 7 days, "+totalText(r.Month)+" in 30 days")
	}
	for _, u := range r.Uncounted {
		if !withinDay(u.Until, r.WindowFirstAt) {
			w.para("", "          ", uncountedText(u))
		}
	}
	if len(r.Schedule) > 0 {
		w.para("", "schedule  ", fmt.Sprintf("version %d: %s", r.Version, strings.Join(r.Schedule, ", ")))
	}
	for _, p := range r.Producers {
		if len(r.Schedule) > 0 && !slices.Contains(r.Schedule, p.Producer) {
			w.para(yellow("").ink, "          ", p.Producer+" is not in the schedule")
		}
	}
	w.line("")
	rows := [][]any{}
	list := r.Windows
	if r.Current != nil && !slices.ContainsFunc(list, func(o api.Window) bool { return o.First == r.Current.First }) {
		list = append([]api.Window{*r.Current}, list...)
	}
	for _, x := range list[:min(len(list), shownWindows)] {
		missed := missedInk(x.Missed)
		if x.Signed+x.Missed == 0 {
			missed = "?"
		}
		rows = append(rows, []any{moment(x.FirstAt), x.Producer, slotsText(x), signedText(x), missed})
	}
	w.table([]string{"our window", "producer", "slots", "signed", "missed"}, rows)
}

// missedHours are the hours of the last day with missed slots, newest first.
func missedHours(hours []api.Total) string {
	const shown = 4
	var list []string
	for _, t := range hours[:min(len(hours), 24)] {
		if t.Missed > 0 {
			list = append(list, fmt.Sprintf("%s: %d", inUTC(t.At, "15:00Z"), t.Missed))
		}
	}
	switch {
	case len(list) == 0:
		return ""
	case len(list) > shown:
		list = append(list[:shown], "...")
	}
	return " (from " + strings.Join(list, ", ") + ")"
}

// signedText is a window's result, and how far it can be relied on.
func signedText(x api.Window) string {
	text := fmt.Sprintf("%d of %d", x.Signed, x.Due)
	switch {
	case x.Signed+x.Missed == 0: // a current window of which no slot is known
		return fmt.Sprintf("? of %d", x.Due)
	case x.CountedBy != "":
		return text + " (own count)"
	case x.Provisional:
		return text + " (not final)"
	}
	return text
}

// slotsText draws a window, slot by slot.
func slotsText(x api.Window) any {
	if x.Slots == "" {
		return "-"
	}
	text := strings.NewReplacer("s", "#", "m", "!").Replace(x.Slots)
	if x.Missed > 0 {
		return red(text)
	}
	return text
}

// missedInk is a number of missed slots.
func missedInk(n int) any {
	if n > 0 {
		return red(grouped(n))
	}
	return n
}

// printTotals shows the hours that begin then or later, or sums them by day.
func printTotals(w *printer, unit, layout string, from time.Time, hours []api.Total) {
	var list []api.Total
	for _, t := range hours {
		at, err := time.Parse(time.RFC3339, t.At)
		if err != nil || at.Add(time.Hour).Before(from) {
			continue
		}
		name := at.UTC().Format(layout)
		if n := len(list); n == 0 || list[n-1].At != name {
			list = append(list, api.Total{At: name})
		}
		last := &list[len(list)-1]
		last.Due, last.Signed, last.Missed = last.Due+t.Due, last.Signed+t.Signed, last.Missed+t.Missed
	}
	if len(list) == 0 {
		w.line("no window of ours was counted in that time")
		return
	}
	rows := [][]any{}
	for _, t := range list {
		rows = append(rows, []any{t.At, grouped(t.Due), grouped(t.Signed), missedInk(t.Missed)})
	}
	w.table([]string{unit, "due", "signed", "missed"}, rows)
}
