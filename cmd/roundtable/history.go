package main

import (
	"context"
	"encoding/json"
	"math"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"roundtable/api"
)

func (a *app) historyCommand() *cobra.Command {
	limit, kind, from, incidents := 20, "", "", false
	cmd := a.asks(&cobra.Command{
		Use: "history", Short: "Show cluster history, newest first", Args: only("list"),
		Long: `Shows what happened in the cluster, newest first. --incidents shows only unplanned events, such as
a failover or lost quorum, one per line.`,
		Example: "roundtable history --limit 50\nroundtable history --incidents --since 12h\nroundtable history --kind lease",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if limit < 1 {
				return usagef("", "--limit must be 1 or more, not %d", limit)
			}
			w, err := a.wanted(from, kind)
			if err != nil {
				return err
			}
			return a.history(cmd.Context(), w, limit, incidents)
		},
	})
	cmd.Flags().IntVar(&limit, "limit", limit, "maximum lines")
	cmd.Flags().StringVar(&kind, "kind", "", "filter by prefix, such as lease, lease.granted or alarm")
	cmd.Flags().StringVar(&from, "since", "", "start from a duration ago (1h), a time (2026-11-21T12:00:00Z), or after an event `ID` (1520.1)")
	cmd.Flags().BoolVar(&incidents, "incidents", false, "one line per incident")
	return cmd
}

// history shows the newest lines that are wanted: all that is remembered is looked through.
func (a *app) history(ctx context.Context, w wanted, limit int, incidents bool) error {
	path := "/cluster/history"
	if incidents {
		path += "?incidents=true"
	}
	var all []json.RawMessage
	if _, err := a.call(ctx, http.MethodGet, path, nil, &all); err != nil {
		return err
	}
	lines, list := []json.RawMessage{}, []api.Event{}
	for _, line := range all {
		var e api.Event
		if err := json.Unmarshal(line, &e); err != nil {
			return err
		}
		if w.has(event{id: cursor{e.Index, math.MaxInt32}, line: e}) && len(list) < limit {
			lines, list = append(lines, line), append(list, e)
		}
	}
	raw, err := json.Marshal(lines)
	if err != nil {
		return err
	}
	return a.show(raw, func(w *printer) { printHistory(w, list, incidents) })
}

func printHistory(w *printer, list []api.Event, incidents bool) {
	if len(list) == 0 {
		w.line("nothing happened")
		return
	}
	rows := [][]any{}
	if incidents { // whose text names everybody
		for _, e := range list {
			rows = append(rows, []any{moment(e.At), details(e)})
		}
		w.table([]string{"at", "incident"}, rows)
		return
	}
	for _, e := range list {
		rows = append(rows, []any{moment(e.At), e.Kind, dash(e.Subject), details(e)})
	}
	w.table([]string{"at", "what", "whom", "details"}, rows)
}

// details is what happened, how long it took and who asked for it: what the cluster does automatically, nobody did.
func details(e api.Event) string {
	text := e.Text
	from, err := time.Parse(time.RFC3339, e.Since)
	to, err2 := time.Parse(time.RFC3339, e.Until)
	if err == nil && !strings.Contains(text, inUTC(e.Since, "15:04:05")) {
		text += ", from " + clockUTC(e.Since)
		if err2 == nil {
			text += " for " + age(to.Sub(from))
		}
	}
	if e.Actor != "" {
		text += "; by " + doer(e.Actor, e.By)
	}
	return strings.TrimPrefix(strings.TrimPrefix(text, ", "), "; ")
}
