package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"roundtable/api"
)

// watchTime is how often --watch looks.
const watchTime = time.Second

// watch shows the status again and again, from whichever member answers. While none does, the last answer is shown with its age.
func (a *app) watch(ctx context.Context) error {
	tick := time.NewTicker(watchTime)
	defer tick.Stop()
	said := ""
	a.said = func(text string) { said = a.now().UTC().Format("15:04:05 UTC: ") + text }
	var last *api.Overview
	var seen time.Time
	learned := false
	for {
		var o api.Overview
		_, err := a.call(ctx, http.MethodGet, "/cluster", nil, &o)
		var f *failure
		switch {
		case ctx.Err() != nil:
			return nil // ^C is how it ends
		case err == nil:
			last, seen = &o, a.now()
			if !learned {
				a.servers, learned = a.withMembers(ctx, a.servers, a.servers[0])
			}
		case last == nil, errors.As(err, &f) && f.code == exitUsage:
			return err
		}
		a.out.width = columns(a.stdout) // it may have been resized
		page := &strings.Builder{}
		w := &printer{Writer: page, colour: a.out.colour, width: a.out.width}
		alerts := a.alerts(*last)
		if err != nil { // as an alert, so that the old answer does not say "ok"
			stale := api.Alert{Severity: api.Critical, Text: fmt.Sprintf("this is %s old: %v", age(a.now().Sub(seen)), err)}
			alerts = append([]api.Alert{stale}, alerts...)
		} else if said != "" {
			w.para(yellow("").ink, "", said)
		}
		printStatus(w, *last, alerts)
		if a.out.width > 0 {
			fmt.Fprint(a.out, "\x1b[H\x1b[2J") // to the top of an empty screen
		}
		if _, err := io.WriteString(a.out, page.String()); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}
