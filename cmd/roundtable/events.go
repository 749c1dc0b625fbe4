package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/term"
	"roundtable/cmd/roundtable/view"
	"roundtable/internal/textutil"
)

// eventFilter selects events by --since and --kind.
type eventFilter struct {
	after wire.Cursor
	from  time.Time
	kind  string // a prefix
}

func (f eventFilter) matches(id wire.Cursor, e wire.Event) bool {
	at, err := time.Parse(time.RFC3339, e.At)
	isRecentEnough := f.from.IsZero() || (err == nil && !at.Before(f.from))
	return id.Compare(f.after) > 0 && strings.HasPrefix(e.Kind, f.kind) && isRecentEnough
}

func addFilterFlags(cmd *cobra.Command, since, kind *string) {
	cmd.Flags().StringVar(since, "since", "",
		"start at a relative time (1h), at a timestamp (2026-11-21T12:00:00Z), or after an event `ID` (1520.1)")
	cmd.Flags().StringVar(kind, "kind", "",
		"show only events whose kind starts with this, such as lease, lease.granted or alarm")
}

func parseFilter(from, kind string, now time.Time) (eventFilter, error) {
	w := eventFilter{kind: kind}
	if from == "" {
		return w, nil
	}
	if c, ok := wire.ParseCursor(from); ok {
		w.after = c
		return w, nil
	}
	// Also accept the time formats that commands print.
	for _, layout := range []string{time.RFC3339, "2006-01-02 15:04:05Z07:00", "2006-01-02 15:04Z07:00", "2006-01-02"} {
		if at, err := time.Parse(layout, from); err == nil {
			w.from = at
			return w, nil
		}
	}
	length, err := textutil.ParseDuration(from)
	if err != nil || length <= 0 {
		return w, exit.Usagef("use 1h, 3d, 2026-11-21, 2026-11-21T12:00:00Z, or an event id such as 1520.1",
			"--since %q is neither a time nor an event id", from)
	}
	w.from = now.Add(-length)
	return w, nil
}

// parseSinceTime parses --since for a list without event ids. It returns the zero time for "".
func parseSinceTime(text string, now time.Time) (time.Time, error) {
	filter, err := parseFilter(text, "", now)
	if err != nil || filter.after != (wire.Cursor{}) {
		return time.Time{}, exit.Usagef("for example: 1h or 2026-11-21T12:00:00Z", "--since %q is neither a duration nor a time", text)
	}
	return filter.from, nil
}

// pastEvents is all that the cluster has of its events or incidents, newest first.
type pastEvents struct {
	events  []wire.Event
	raw     []json.RawMessage // the same, as received
	omitted wire.Omitted
}

func fetchHistory(ctx context.Context, fetch request[[]wire.Event]) (past pastEvents, err error) {
	var body []byte
	if past.events, err = fetch(ctx, client.RawBody(&body), client.Omitted(&past.omitted)); err == nil {
		err = json.Unmarshal(body, &past.raw)
	}
	return past, err
}

// discardedFor returns the time before which events that the filter asks for are no longer kept, or "".
func (p pastEvents) discardedFor(f eventFilter) string {
	startsLater := wire.FormatTime(f.from) > p.omitted.Before
	followsKeptEvent := slices.ContainsFunc(p.events, func(e wire.Event) bool {
		return e.Index <= f.after.Index && e.At > p.omitted.Before
	})
	if startsLater || followsKeptEvent {
		return ""
	}
	return p.omitted.Before
}

func historyCommand() *cobra.Command {
	limit := 20
	kind := ""
	from := ""
	incidents := false
	cmd := remote(&cobra.Command{
		Use: "history", Short: "Show past events, newest first", Args: onlyArgs("list"),
		Long: `Shows what happened in the cluster, newest first. --incidents shows only unplanned events, such as
a failover or lost quorum, one per line. An outage has its consequences below it.`,
		Example: "roundtable history --lines 50\nroundtable history --incidents --since 12h\nroundtable history --kind lease",
	}, func(cmd *cobra.Command, _ []string, con *console, cl *client.Client) error {
		if limit < 1 {
			return exit.Usagef("", "--lines must be 1 or more, not %d", limit)
		}
		filter, err := parseFilter(from, kind, con.now())
		if err != nil {
			return err
		}
		if from != "" && !cmd.Flags().Changed("lines") {
			limit = math.MaxInt
		}
		fetch := cl.History
		words := eventList
		if incidents {
			fetch = cl.Incidents
			words = incidentList
		}
		past, err := fetchHistory(cmd.Context(), bind(fetch, 0))
		if err != nil {
			return err
		}
		list := []wire.Event{}
		lines := []json.RawMessage{}
		omitted := wire.Omitted{Before: past.discardedFor(filter)}
		for i, e := range past.events {
			switch {
			case !filter.matches(wire.Cursor{Index: e.Index, Line: math.MaxInt32}, e):
			case len(list) == limit:
				omitted.More++
			default:
				list = append(list, e)
				lines = append(lines, past.raw[i])
			}
		}
		err = con.showValue(lines, func(w *term.Printer) { view.History(w, list, incidents) })
		words.note(con.err, omitted)
		return err
	})
	cmd.Flags().IntVarP(&limit, "lines", "n", limit, "show at most `N` lines; --since alone shows all since then")
	addFilterFlags(cmd, &from, &kind)
	cmd.Flags().BoolVar(&incidents, "incidents", false, "show only unplanned events, one line per incident")
	return cmd
}

func eventsCommand() *cobra.Command {
	var follow bool
	var from, kind string
	cmd := remote(&cobra.Command{
		Use: "events", Short: "Show live cluster events", Args: cobra.NoArgs,
		Long: `Shows the cluster's events, oldest first. With --follow, shows new events until Ctrl-C, starting
now or at --since. If the member that answers goes down, the command switches to another member
without losing or repeating a line. With --output json, each line is one object.`,
		Example: "roundtable events --follow\nroundtable events --since 1h --kind lease\n" +
			"roundtable events --follow --since 1520.1 --output json",
	}, func(cmd *cobra.Command, _ []string, con *console, cl *client.Client) error {
		filter, err := parseFilter(from, kind, con.now())
		if err != nil {
			return err
		}
		if !follow {
			return showPastEvents(cmd.Context(), con, cl, filter)
		}
		ctx, stop := interruptible(cmd)
		defer stop()
		o, err := cl.Overview(ctx) // unlike Follow, this finds other members if the local manager is down
		if err != nil {
			return err
		}
		if from == "" {
			filter.after = wire.Cursor{Index: o.Index, Line: math.MaxInt32}
		}
		return followEvents(ctx, con, cl, filter)
	})
	cmd.Flags().BoolVarP(&follow, "follow", "f", false, "stream events until Ctrl-C")
	addFilterFlags(cmd, &from, &kind)
	return cmd
}

func showPastEvents(ctx context.Context, con *console, cl *client.Client, filter eventFilter) error {
	past, err := fetchHistory(ctx, bind(cl.History, 0))
	if err != nil {
		return err
	}
	eventList.note(con.err, wire.Omitted{Before: past.discardedFor(filter)})
	var id wire.Cursor
	for i, e := range slices.Backward(past.events) {
		if e.Index != id.Index {
			id = wire.Cursor{Index: e.Index}
		}
		id.Line++
		if filter.matches(id, e) {
			if err := showEvent(con, id, e, past.raw[i]); err != nil {
				return err
			}
		}
	}
	return nil
}

func followEvents(ctx context.Context, con *console, cl *client.Client, filter eventFilter) error {
	err := cl.Follow(ctx, filter.after, func(e client.Event) error {
		switch {
		case e.Gap != nil:
			con.err.Para(term.Red, "!   ", "the history no longer goes back to event "+e.Gap.After+": some events are missing here")
		case e.History != nil && filter.matches(e.ID, *e.History):
			return showEvent(con, e.ID, *e.History, e.Data)
		}
		return nil
	})
	if ctx.Err() != nil {
		return nil //nolint:nilerr // Ctrl-C is the normal way to exit
	}
	return err
}

// showEvent prints one event. The machine-readable form is the object as received, with its ID prepended.
func showEvent(con *console, id wire.Cursor, e wire.Event, raw []byte) error {
	if con.human() {
		view.Event(con.out, id.String(), e)
		return nil
	}
	record := fmt.Appendf(nil, `{"id":%q,%s`, id, bytes.TrimPrefix(bytes.TrimSpace(raw), []byte("{")))
	if !json.Valid(record) {
		return fmt.Errorf("%w: event %s", client.ErrBadResponse, id)
	}
	return con.showRecord(record)
}
