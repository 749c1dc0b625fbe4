package view

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/term"
)

// History prints events, or incidents, as a table.
func History(w *term.Printer, list []wire.Event, incidents bool) {
	if len(list) == 0 {
		w.Line("no events")
		return
	}
	rows := [][]any{}
	if incidents { // an incident's text already names the members
		for _, e := range list {
			rows = append(rows, []any{DateTime(e.At), eventDetails(e)})
			if e.Outage == nil {
				continue
			}
			for _, also := range e.Outage.Also {
				rows = append(rows, []any{"", "also: " + also})
			}
		}
		w.Table([]string{"at", "incident"}, rows)
		return
	}
	for _, e := range list {
		rows = append(rows, []any{DateTime(e.At), e.Kind, OrDash(e.Subject), eventDetails(e)})
	}
	w.Table([]string{"at", "kind", "subject", "details"}, rows)
}

// eventDetails describes an event, its duration and, unless it was automatic, who requested it.
func eventDetails(e wire.Event) string {
	text := e.Text
	from, err := time.Parse(time.RFC3339, e.Since)
	to, err2 := time.Parse(time.RFC3339, e.Until)
	if err == nil {
		text += ", from " + Clock(e.Since)
		if err2 == nil && to.Sub(from) >= time.Second {
			text += " for " + Age(to.Sub(from))
		}
	}
	if e.Actor != "" {
		text += "; by " + requester(e.Actor, e.By)
	}
	return strings.TrimPrefix(strings.TrimPrefix(text, ", "), "; ")
}

// requester formats an actor and the member that received the request. Automatic actions have no actor.
func requester(actor, by string) string {
	if actor != "" && by != "" {
		return actor + " at " + by
	}
	return cmp.Or(actor, by)
}

// Event prints one line of an event stream.
func Event(w *term.Printer, id string, e wire.Event) {
	style := term.Plain
	switch first, last, _ := strings.Cut(e.Kind, "."); {
	case first == "alarm" || last == "failed" || last == "failing" || last == "expired":
		style = term.Red
	case first == "lease":
		style = term.Green
	}
	kind := style.Paint(fmt.Sprintf("%-17s", e.Kind))
	w.Line("%s  %-6s  %s  %-8s  %s", DateTime(e.At), id, kind, OrDash(e.Subject), OrDash(eventDetails(e)))
}
