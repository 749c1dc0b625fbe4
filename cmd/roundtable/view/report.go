package view

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/term"
	"roundtable/internal/textutil"
)

// SlotReport prints a period's totals, and its outages.
func SlotReport(w *term.Printer, r wire.SlotReport) {
	w.Para("", "producer  ", strings.Join(r.Producers, ", ")+", in the cluster "+r.Cluster)
	period := r.From + " to " + r.To + ", UTC"
	if n := len(r.Days); n > 0 && r.Days[n-1].Date != r.To {
		period += ", so far"
	}
	w.Para("", "period    ", period)
	w.Para("", "due       ", withCommas(r.Due))
	if r.Percent != nil {
		percent := strconv.FormatFloat(*r.Percent, 'f', -1, 64)
		w.Para("", "signed    ", fmt.Sprintf("%s (%s %%)", withCommas(r.Signed), percent))
		missed := withCommas(r.Missed)
		if r.Minor > 0 {
			missed += ", of which " + withCommas(r.Minor) + " minor"
		}
		w.Para("", "missed    ", missed)
	}
	for _, note := range reportNotes(r) {
		w.Para(term.Yellow, "note      ", note)
	}
	if len(r.Outages) == 0 {
		return
	}
	var rows [][]any
	for _, o := range r.Outages {
		rows = append(rows, []any{DateTime(o.Since), outageLength(o), withCommas(o.Missed), outageCause(o, r.Producers)})
		for _, also := range o.Also {
			rows = append(rows, []any{"", "", "", "also: " + also})
		}
	}
	w.Line("")
	w.Table([]string{"outage from", "length", "missed", "cause"}, rows)
}

// reportNotes says where the totals or the outages are not the whole period's.
func reportNotes(r wire.SlotReport) (notes []string) {
	if r.CountedSince != "" {
		notes = append(notes, "not counted before "+DateTime(r.CountedSince))
	}
	for _, u := range r.Uncounted {
		note := UncountedText(u)
		if u.Until == "" {
			note += "; roundtable status says why"
		}
		notes = append(notes, note)
	}
	if r.MissedWithoutRecord {
		notes = append(notes, "some slots were missed before the cluster kept outage records; see history --incidents")
	}
	if n := len(r.Outages); n > 0 {
		if r.Outages[0].Since < r.From || r.Outages[n-1].Until > r.To+"T24" {
			notes = append(notes, "an outage reaches beyond the period, and is shown whole")
		}
	}
	return notes
}

func outageLength(o wire.Outage) string {
	if o.Until == "" {
		return "ongoing"
	}
	return textutil.FormatDuration(time.Duration((o.LastSlot+1).UnixMilli()-o.FirstSlot.UnixMilli()) * time.Millisecond)
}

// outageCause describes an outage. It names the accounts only if they are not all of ours.
func outageCause(o wire.Outage, ours []string) string {
	text := o.Text
	if o.Detail != "" {
		text += ": " + o.Detail
	}
	if o.Times > 1 {
		text += fmt.Sprintf("; %d times", o.Times)
	}
	if len(o.Accounts) < len(ours) {
		text += "; only " + strings.Join(o.Accounts, ", ")
	}
	return text
}
