package view

import (
	"slices"

	"roundtable/api/alert"
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/term"
)

const (
	maxCauses        = 6 // shown by status
	maxWrappedCauses = 2 // the first ones may wrap; later ones are truncated
	maxConsequences  = 4 // below each cause, on a terminal

	problemMark = "!   "
	noteMark    = "i   "
)

func markOf(a wire.Alert) string {
	if a.Severity == wire.Info {
		return noteMark
	}
	return problemMark
}

// markOfAll returns the mark for a line that summarizes several alerts.
func markOfAll(list []wire.Alert) string {
	if slices.ContainsFunc(list, func(a wire.Alert) bool { return a.Severity != wire.Info }) {
		return problemMark
	}
	return noteMark
}

// Alerts prints the first few root-cause alerts, each with its hint and the alerts that follow from it. It returns the
// alerts that it printed. An alert may lag behind the verdict on production, so "ok" needs both.
func Alerts(w *term.Printer, list []wire.Alert, verdict string) (shown []wire.Alert) {
	if alert.AllWell(list) && verdict != wire.VerdictOut && verdict != wire.VerdictUnknown {
		w.Para(term.ThinGreen, "", "ok: nothing is wrong")
	}
	groups := alert.Fold(list)
	cut := false
	for i, g := range groups {
		if i == maxCauses {
			var rest []wire.Alert
			for _, hidden := range groups[i:] {
				rest = append(append(rest, hidden.Alert), hidden.Consequences...)
			}
			w.Line("%sand %d more, which --output json lists", markOfAll(rest), len(groups)-i)
			break
		}
		printCause(w, g.Alert, i < maxWrappedCauses)
		cut = cut || (i >= maxWrappedCauses && fitLine(w, markOf(g.Alert), g.Text) != g.Text)
		shown = append(shown, g.Alert)
		for j, a := range g.Consequences {
			if j == maxConsequences && w.Width > 0 {
				w.Line("%s  - and %d more", markOfAll(g.Consequences[j:]), len(g.Consequences)-j)
				break
			}
			mark := markOf(a) + "  - "
			w.Para("", mark, fitLine(w, mark, a.Text))
			cut = cut || fitLine(w, mark, a.Text) != a.Text
			shown = append(shown, a)
		}
	}
	if cut {
		w.Line("    To see the full lines, add: | cat")
	}
	return shown
}

// printCause prints a root-cause alert. It never wraps or truncates the hint, so that the hint can be pasted.
func printCause(w *term.Printer, a wire.Alert, mayWrap bool) {
	style := map[string]term.Style{wire.Critical: term.Red, wire.Warning: term.Yellow}[a.Severity]
	text := a.Text
	causeMark := markOf(a)
	if !mayWrap {
		text = fitLine(w, causeMark, text)
	}
	switch whole := text + "; try: " + a.Hint; {
	case a.Hint == "":
		w.Para(style, causeMark, text)
	case fitLine(w, causeMark, whole) == whole:
		w.Para(style, causeMark, whole)
	default:
		w.Para(style, causeMark, text)
		w.Raw("    try: ", a.Hint)
	}
}

// fitLine truncates text to fit on a terminal line after the mark.
func fitLine(w *term.Printer, mark, text string) string {
	if w.Width == 0 {
		return text
	}
	return truncate(text, w.Width-len(mark))
}
