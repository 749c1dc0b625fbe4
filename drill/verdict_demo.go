package drill

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"roundtable/drill/stall"
)

// addEvent adds an event of the demo or the Compose drill, with its missed-slot limit.
func (r *Report) addEvent(e Event, limit int) {
	e.Run = len(r.Events) + 1
	r.Events = append(r.Events, e)
	r.eventLimits = append(r.eventLimits, limit)
}

// conclude prints the result of the demo or the Compose drill, in which each event has its own limit and no other slot
// may be missed. It returns nil only for a pass, and stall.ErrNotJudged if the machine was overloaded.
func (r Report) conclude(w io.Writer, what string) error {
	fmt.Fprintf(w, "\nFrom the nodes' own ledgers and the chain:\n")
	fmt.Fprintf(w, "  slots due      %d\n", r.SlotsDue)
	coveredElsewhere := len(r.stalls.MissedSlots)
	for i, e := range r.Events {
		limit := fmt.Sprintf("at most %d", r.eventLimits[i])
		if r.eventLimits[i] == noLimit {
			limit = "which has no limit"
		}
		covered := r.stalls.covered(e.MissedSlots)
		coveredElsewhere -= covered
		fmt.Fprintf(w, "  missed         %d by the %s, %s%s", e.Missed, e.title(), limit, duringStall(covered))
		if e.FirstBlockMs > 0 {
			fmt.Fprintf(w, "; the next holder's first block came %d ms after the event", e.FirstBlockMs)
		}
		fmt.Fprintln(w)
	}
	fmt.Fprintf(w, "  other misses   %d%s\n", r.Elsewhere, duringStall(coveredElsewhere))
	fmt.Fprintf(w, "  signed twice   %d\n", r.Doubled)
	if r.FalseFailovers > 0 {
		fmt.Fprintf(w, "  false failovers %d\n", r.FalseFailovers)
	}

	var failures []error
	for _, text := range r.Broken() {
		failures = append(failures, errors.New("drill: "+text))
	}
	if r.Doubled > 0 {
		failures = append(failures, fmt.Errorf("drill: %d slots were signed twice", r.Doubled))
	}
	if !r.OK() {
		r.Write(w)
		return errors.Join(append(failures, errors.New("drill: it did not pass"))...)
	}
	for _, line := range r.stallNotes() {
		fmt.Fprintf(w, "  %s\n", line)
	}
	switch excuses := len(r.Excuses()); {
	case len(failures) > 0:
		return errors.Join(failures...)
	case !r.Passed():
		fmt.Fprintf(w, "\nNo slot was signed twice. %s could not judge the missed slots: run it on an idle machine.\n", what)
		return stall.ErrNotJudged
	case excuses > 0:
		fmt.Fprintf(w, "\nNo slot was signed twice. %s passed, but this machine stalled, and %d of the limits "+
			"were exceeded only because of that.\nRun it on an idle machine for exact counts.\n", what, excuses)
	default:
		fmt.Fprintf(w, "\nNo slot was signed twice, and no planned operation missed a slot. %s passed.\n", what)
	}
	return nil
}

// title names the event and the holder change that it caused.
func (e Event) title() string {
	if e.To == e.From {
		return e.What
	}
	return fmt.Sprintf("%s (%s -> %s)", e.What, e.From, e.To)
}

func duringStall(n int) string {
	if n == 0 {
		return ""
	}
	return fmt.Sprintf(" (%d while this machine stalled)", n)
}

// annotateOverload adds a note to err if the machine was overloaded since began.
func annotateOverload(err error, machine *stall.Monitor, began time.Time) error {
	c := stall.TimeCoverage(stall.Period{From: began, To: time.Now()}, machine.Since(time.Time{}))
	if err == nil || errors.Is(err, stall.ErrNotJudged) || errors.Is(err, context.Canceled) || !c.Overloaded() {
		return err
	}
	return fmt.Errorf("%w; this machine was overloaded for %d%% of the time", err, c.Percent())
}
