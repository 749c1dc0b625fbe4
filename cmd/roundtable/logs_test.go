package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
)

func TestFollowWaitsForAMemberThatIsDown(t *testing.T) {
	const path = "GET /cluster/members/m2/logs"
	f := newFakeAPI(t)
	f.answer(path+"?last=100", http.StatusServiceUnavailable, wire.ErrorBody{Error: &wire.Error{Code: "down", Message: "m2 is down"}})
	f.on(path+"?last=100&wait=20s", wire.LogPage{Lines: []wire.LogLine{{Message: "back again"}}, Next: 1, Newest: 1})
	// The request for the next line is refused, which ends the command.
	_, out, errs := command("logs", "m2", "--follow", "--server", f.URL)
	if !strings.Contains(errs, "m2 does not answer; waiting for it") || !strings.Contains(out, "back again") {
		t.Errorf("got %s%s", errs, out)
	}
}

// serveLog serves a log in pages of three lines. A number stands for nodeos' line about that block, "fork" for another
// line of nodeos, and any other word for a message of the manager.
func serveLog(t *testing.T, words string) (url string) {
	var all []wire.LogLine
	for i, word := range strings.Fields(words) {
		line := wire.LogLine{ID: int64(i + 1), Source: wire.SourceManager, Message: word, Fields: "word=" + word}
		if word == "fork" {
			line.Source = wire.SourceNodeos
		}
		if _, err := strconv.Atoi(word); err == nil {
			line.Source = wire.SourceNodeos
			line.Message = fmt.Sprintf("Produced block 86839b0042e89e11... #%s @ 2026-11-21T00:33:59.000 signed by eosio "+
				"[trxs: 0, lib: 1, net: 0, cpu: 100 us, elapsed: 44 us, latency: 9 ms]", word)
		}
		all = append(all, line)
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		after, _ := strconv.Atoi(r.FormValue("after"))
		last, _ := strconv.Atoi(r.FormValue("last"))
		source := r.FormValue("source")
		page := wire.LogPage{Next: int64(len(all)), Newest: int64(len(all))}
		page.Lines = slices.DeleteFunc(slices.Clone(all[after:]), func(l wire.LogLine) bool {
			return source != "" && l.Source != source
		})
		if last > 0 {
			page.Lines = page.Lines[max(len(page.Lines)-last, 0):]
		}
		if len(page.Lines) > 3 {
			page.Lines = page.Lines[:3]
			page.Next = page.Lines[2].ID
		}
		_ = json.NewEncoder(w).Encode(page)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestBlockLinesHideNoMessage(t *testing.T) {
	url := serveLog(t, "1 started 2 missed 3 fork 4 5 6 7")
	words := func(shown string) string {
		var list []string
		for _, rest := range strings.Split(shown, "word=")[1:] {
			list = append(list, rest[:strings.IndexAny(rest, "\"\n")])
		}
		return strings.Join(list, " ")
	}
	for _, c := range []struct{ flags, pipe, terminal string }{
		{"", "1 started 2 missed 3 fork 4 5 6 7", "started missed fork"},
		{"--lines 2", "missed 3 fork 4 5 6 7", "missed fork"},
		{"--lines 1 -o json", "fork 4 5 6 7", "fork 4 5 6 7"},
		{"--since 1h", "1 started 2 missed 3 fork 4 5 6 7", "started missed fork"},
		{"--lines 2 --source nodeos", "6 7", "6 7"},
		{"--lines 1 --source manager", "missed", "missed"},
	} {
		args := append([]string{"logs", "m1", "--server", url}, strings.Fields(c.flags)...)
		if got := words(mustRun(t, args...)); got != c.pipe {
			t.Errorf("%q in a pipe: got %q, want %q", c.flags, got, c.pipe)
		}
		code, shown := newTerminal(t, 24, 80).run(nil, args...)
		if got := words(shown); code != exit.OK || got != c.terminal {
			t.Errorf("%q on a terminal: got %q and exit %d, want %q", c.flags, got, code, c.terminal)
		}
	}
}

func TestATerminalSaysWhyItShowsNoLine(t *testing.T) {
	for log, want := range map[string]bool{"1 2 3": true, "1 started 2": false} {
		_, shown := newTerminal(t, 24, 80).run(nil, "logs", "m1", "--since", "1h", "--server", serveLog(t, log))
		if got := strings.Contains(shown, onlyBlocksNotice); got != want {
			t.Errorf("the log %q: got %q, want the notice: %t", log, shown, want)
		}
	}
}
