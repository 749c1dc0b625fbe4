package main

import (
	"context"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/term"
	"roundtable/cmd/roundtable/view"
)

// A list that is cut without a word looks like the whole truth. So every command notes what it leaves out. The notes go
// to stderr, which keeps the shape of JSON on stdout.

// listKind has the words for the notes about a list.
type listKind struct {
	noun      string // for one entry
	toSeeMore string // how to see the entries that were cut off
	elsewhere string // where discarded entries may be found; may be empty
}

const inJournal = "the members' journals may have them (journalctl -u roundtable)"

var (
	eventList     = listKind{"event", "use --since without --lines, or a larger --lines", "only some incidents are kept longer"}
	incidentList  = listKind{"incident", eventList.toSeeMore, "outages and some others are kept longer"}
	logList       = listKind{"line", eventList.toSeeMore, inJournal}
	operationList = listKind{"operation", "", "roundtable history --kind operation may have their outcomes"}
	leaseList     = listKind{"lease", "add --output json", ""}
	windowList    = listKind{"window", "add --output json, or --hours for totals", ""}
	hourList      = listKind{"hourly total", "add --since", "the cluster keeps 30 days; roundtable report keeps days for longer"}
	runList       = listKind{"run", "", "the job's counts include them"}
)

// note says what a list leaves out, if anything.
func (k listKind) note(w *term.Printer, o wire.Omitted) {
	if o.More > 0 {
		w.Line("not shown: %s; to see more, %s", view.Plural(o.More, "older "+k.noun), k.toSeeMore)
	}
	if o.Before == "" {
		return
	}
	text := "not kept: " + k.noun + "s before " + view.DateTime(o.Before)
	if k.elsewhere != "" {
		text += "; " + k.elsewhere
	}
	w.Line("%s", text)
}

// getList is like get, for a response with a list that may be incomplete. render returns how many entries it left out.
func getList[T any](ctx context.Context, con *console, k listKind, send request[T], render func(*term.Printer, T) int) error {
	var omitted wire.Omitted
	noting := func(ctx context.Context, opts ...client.Option) (T, error) {
		return send(ctx, append(opts, client.Omitted(&omitted))...)
	}
	err := get(ctx, con, noting, func(w *term.Printer, v T) { omitted.More += render(w, v) })
	k.note(con.err, omitted)
	return err
}

// inFull adapts a function that renders a whole list to getList.
func inFull[T any](render func(*term.Printer, T)) func(*term.Printer, T) int {
	return func(w *term.Printer, v T) int {
		render(w, v)
		return 0
	}
}
