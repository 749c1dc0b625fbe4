package view

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/cmd/roundtable/term"
	"roundtable/internal/textutil"
)

// RoundLine describes our next window and the current producer.
func RoundLine(r wire.Round) string {
	var parts []string
	inOurWindow := r.Now != nil && r.Now.Ours && r.Current != nil && r.Current.First == r.Now.First
	// If no slot has been counted, a node outside the cluster may be signing.
	if inOurWindow && r.Current.Signed+r.Current.Missed > 0 {
		text := fmt.Sprintf("%s: %d of %d signed so far",
			oursLabel(r, r.Now.Producer), r.Current.Signed, chain.WindowSlots)
		if r.Current.Unconfirmed {
			text += ", unconfirmed"
		}
		if r.Current.Missed > 0 {
			text += fmt.Sprintf(", %d missed", r.Current.Missed)
		}
		parts = append(parts, text)
	}
	if n := r.Next; n != nil {
		label := "next window"
		if len(r.Producers) > 1 {
			label += " of " + n.Producer
		}
		parts = append(parts, fmt.Sprintf("%s in %s (%s)", label, countdown(n.Seconds), Clock(n.FirstAt)))
	}
	if n := r.Now; n != nil && len(parts) < 2 {
		parts = append(parts, fmt.Sprintf("now: %s, %d of %d", n.Producer, n.Slot, chain.WindowSlots))
	}
	switch {
	case len(r.Schedule) == 0:
		return "the producer schedule is not known yet"
	case r.Next == nil:
		parts = append(parts, "none of our producers is in the schedule")
	}
	return strings.Join(parts, "; ")
}

// oursLabel labels our window, naming the producer only if the cluster has several.
func oursLabel(r wire.Round, producer string) string {
	if len(r.Producers) > 1 {
		return "ours (" + producer + ")"
	}
	return "ours"
}

// MissedLine summarizes recently missed slots and the periods that were not counted.
func MissedLine(r wire.Round) string {
	if r.Current != nil && r.Current.Missed > 0 { // the totals include only finished windows
		return fmt.Sprintf("%d in this window; earlier: %s", r.Current.Missed, missedEarlier(r))
	}
	return missedEarlier(r)
}

func missedEarlier(r wire.Round) string {
	since := ""
	gaps := ""
	for _, u := range r.Uncounted {
		switch {
		case u.Until == "":
			since = UncountedText(u)
		case gaps == "" && withinDay(u.Until, r.WindowFirstAt):
			gaps = "; " + UncountedText(u)
		case withinDay(u.Until, r.WindowFirstAt):
			gaps = strings.TrimSuffix(gaps, " and earlier") + " and earlier"
		}
	}
	if r.UnconfirmedSince != "" {
		gaps += "; our blocks since " + DateTime(r.UnconfirmedSince) + " are UNCONFIRMED"
	}
	unscheduled := r.Now != nil && r.Next == nil
	switch counted := countedText(r); {
	case counted == "" && since == "" && gaps == "" && unscheduled:
		return "nothing to count outside the schedule"
	case counted == "" && since == "" && gaps == "":
		return "none of our windows has been counted yet"
	case counted == "":
		return strings.TrimPrefix(since+gaps, "; ")
	case since != "":
		return since + "; before that, " + counted + gaps
	default:
		return counted + gaps
	}
}

// UncountedText describes a period that is not included in the totals.
func UncountedText(u wire.Uncounted) string {
	if u.Until == "" {
		return "not counted since " + DateTime(u.Since)
	}
	return "not counted from " + DateTime(u.Since) + " to " + DateTime(u.Until)
}

// withinDay reports whether then is less than a day before now.
func withinDay(then, now string) bool {
	a, err := time.Parse(time.RFC3339, then)
	b, err2 := time.Parse(time.RFC3339, now)
	return err != nil || err2 != nil || b.Sub(a) < 24*time.Hour
}

// countedText describes missed slots in the last day, or else in the latest windows; "" if nothing was counted.
func countedText(r wire.Round) string {
	total := r.Day
	when := "in the last 24 h"
	if total.Due == 0 {
		total, when = wire.Total{Due: r.Due, Missed: r.Missed},
			fmt.Sprintf("in the last %s", Plural(len(r.Windows), "window"))
	}
	if total.Due == 0 {
		return ""
	}
	if len(r.Windows) > 0 && r.Windows[0].CountedBy != "" {
		when += ", by " + r.Windows[0].CountedBy + "'s own count"
	}
	if r.CountedSince != "" && withinDay(r.CountedSince, r.WindowFirstAt) {
		when += "; not counted before " + DateTime(r.CountedSince)
	}
	return totalText(total) + " " + when
}

func totalText(t wire.Total) string {
	missed := "none"
	if t.Missed > 0 {
		missed = withCommas(t.Missed)
	}
	return missed + " of " + withCommas(t.Due) + " slots"
}

const maxShownWindows = 12

// Round prints our next window, the missed slots and the latest windows slot by slot. It returns how many windows it
// left out.
func Round(w *term.Printer, r wire.Round) (omitted int) {
	w.Para("", "round     ", RoundLine(r))
	if r.Yielded != nil {
		w.Para("", "holder    ", outsideNodeText(r.Yielded))
	}
	style := term.Plain
	switch {
	case r.Day.Missed > 0:
		style = term.Red
	case r.UnconfirmedSince != "", len(r.Uncounted) > 0 && withinDay(r.Uncounted[0].Until, r.WindowFirstAt):
		style = term.Yellow
	}
	w.Para(style, "missed    ", MissedLine(r)+missedHours(r.Hours))
	if r.Week.Due > r.Day.Due {
		w.Para("", "          ", totalText(r.Week)+" in 7 days, "+totalText(r.Month)+" in 30 days")
	}
	for _, u := range r.Uncounted {
		if !withinDay(u.Until, r.WindowFirstAt) {
			w.Para("", "          ", UncountedText(u))
		}
	}
	if r.ConfirmedUntil != "" {
		w.Para("", "outside   ", "an outside API confirms our blocks up to "+DateTime(r.ConfirmedUntil))
	}
	if len(r.Schedule) > 0 {
		w.Para("", "schedule  ", fmt.Sprintf("version %d: %s", r.Version, strings.Join(r.Schedule, ", ")))
	}
	for _, p := range r.Producers {
		if len(r.Schedule) > 0 && !slices.Contains(r.Schedule, p.Producer) {
			w.Para(term.Yellow, "          ", p.Producer+" is not in the schedule")
		}
	}
	w.Line("")
	rows := [][]any{}
	list := r.Windows
	if r.Current != nil && !slices.ContainsFunc(list, func(o wire.Window) bool { return o.First == r.Current.First }) {
		list = append([]wire.Window{*r.Current}, list...)
	}
	for _, x := range list[:min(len(list), maxShownWindows)] {
		missed := missedCell(x.Missed)
		if x.Signed+x.Missed == 0 || x.Unconfirmed {
			missed = "?"
		}
		rows = append(rows, []any{DateTime(x.FirstAt), x.Producer, slotsText(x), signedText(x), missed})
	}
	w.Table([]string{"our window", "producer", "slots", "signed", "missed"}, rows)
	return len(list) - len(rows)
}

// missedHours lists the hours in which slots were missed during the last day, newest first.
func missedHours(hours []wire.Total) string {
	const maxShown = 4
	var list []string
	for _, t := range hours[:min(len(hours), 24)] {
		if t.Missed > 0 {
			list = append(list, fmt.Sprintf("%s: %d", formatUTC(t.At, "15:00Z"), t.Missed))
		}
	}
	if len(list) == 0 {
		return ""
	}
	return " (from " + textutil.ShortList(list, maxShown) + ")"
}

// signedText shows how many of a window's slots were signed, and how reliable that count is.
func signedText(x wire.Window) string {
	text := fmt.Sprintf("%d of %d", x.Signed, x.Due)
	switch {
	case x.Signed+x.Missed == 0: // a current window with no known slots yet
		return fmt.Sprintf("? of %d", x.Due)
	case x.Unconfirmed:
		return text + " (unconfirmed)"
	case x.CountedBy != "":
		return text + " (own count)"
	case x.Provisional:
		return text + " (not final)"
	}
	return text
}

func slotsText(x wire.Window) any {
	if x.Slots == "" {
		return "-"
	}
	text := strings.NewReplacer("s", "#", "m", "!").Replace(x.Slots)
	if x.Unconfirmed {
		text = strings.ReplaceAll(text, "#", "?")
	}
	if x.Missed > 0 {
		return term.Red.Paint(text)
	}
	return text
}

func missedCell(n int) any {
	if n > 0 {
		return term.Red.Paint(withCommas(n))
	}
	return n
}

// Totals prints the slot totals since from, one row per unit (hour or day). It groups the hourly totals by their time
// formatted with layout. It returns how many hours lie before from.
func Totals(w *term.Printer, unit, layout string, from time.Time, hours []wire.Total) (omitted int) {
	var list []wire.Total
	for _, t := range hours {
		at, err := time.Parse(time.RFC3339, t.At)
		if err != nil || at.Add(time.Hour).Before(from) {
			omitted++
			continue
		}
		name := at.UTC().Format(layout)
		if n := len(list); n == 0 || list[n-1].At != name {
			list = append(list, wire.Total{At: name})
		}
		last := &list[len(list)-1]
		last.Due += t.Due
		last.Signed += t.Signed
		last.Missed += t.Missed
	}
	if len(list) == 0 {
		w.Line("none of our windows was counted in that period")
		return omitted
	}
	rows := [][]any{}
	for _, t := range list {
		rows = append(rows, []any{t.At, withCommas(t.Due), withCommas(t.Signed), missedCell(t.Missed)})
	}
	w.Table([]string{unit, "due", "signed", "missed"}, rows)
	return omitted
}
