package api

import (
	"bufio"
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"roundtable/fsm"
)

// A standard client of server-sent events resumes after the last id that it got.
func TestAQuietStreamResumesWithoutLoss(t *testing.T) {
	for name, quiet := range map[string]bool{"an event came before the break": false, "no event came before the break": true} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			srv := listen(t, w.server(t))
			lastID := ""
			// follow reads one connection until a line contains the text, and remembers the last id, as a browser does.
			follow := func(opened func(), until string) bool {
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				req, _ := http.NewRequestWithContext(ctx, http.MethodGet, srv.URL+"/cluster/events", nil)
				if lastID != "" {
					req.Header.Set("Last-Event-ID", lastID)
				}
				resp, err := srv.Client().Do(req)
				if err != nil {
					t.Fatal(err)
				}
				defer resp.Body.Close()
				opened()
				found := false
				for lines := bufio.NewScanner(resp.Body); lines.Scan() && (!found || lines.Text() != ""); {
					if id, ok := strings.CutPrefix(lines.Text(), "id: "); ok {
						lastID = id
					}
					found = found || strings.Contains(lines.Text(), until)
				}
				return found
			}
			if quiet {
				follow(func() {}, "event: alerts")
			} else {
				follow(func() { w.token(t, "first-token", "read", 0) }, "first-token")
			}
			w.apply(t, fsm.SetMember{ID: "b", Priority: new(7)})
			w.token(t, "second-token", "read", 0)
			if !follow(func() {}, "second-token") {
				t.Errorf("the events during the break were lost; Last-Event-ID was %q", lastID)
			}
		})
	}
}
