package main

import (
	"compress/gzip"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"roundtable/api/wire"
)

func TestSupportNamesWhatIsMissing(t *testing.T) {
	f := newFakeAPI(t)
	f.on("GET /cluster", wire.Overview{Member: "a", Members: []wire.Member{{ID: "a"}, {ID: "down"}}})
	f.on("GET /cluster/members/a/support", []wire.SupportFile{{Name: "../x", Text: "kept"}, {Name: "y", Problem: "unreadable"}})
	f.on("GET /cluster/members/a/logs", wire.LogPage{Lines: []wire.LogLine{{Message: "one\x1b[2J\ntwo"}}, Next: 1, Newest: 2})
	f.on("GET /cluster/members/a/logs?after=1", wire.LogPage{Lines: []wire.LogLine{{Message: "three"}}, Next: 2, Newest: 9})
	f.answer("GET /cluster/members/down/support", http.StatusServiceUnavailable,
		wire.ErrorBody{Error: &wire.Error{Code: wire.CodeMemberUnreachable, Message: "a cannot reach down"}})
	file := filepath.Join(t.TempDir(), "report.tar.gz")
	out := mustRun(t, "support", "--file", file, "--server", f.URL)
	unpacked, err := gzip.NewReader(strings.NewReader(readFile(t, file)))
	must(t, err)
	archive, err := io.ReadAll(unpacked)
	must(t, err)
	for _, want := range []string{
		"missing: a: y: unreadable", "down: everything: a cannot reach down",
		"missing: the members of the raft group",
	} {
		if !strings.Contains(out, want) || !strings.Contains(string(archive), want) {
			t.Errorf("%q must be in the archive and in:\n%s", want, out)
		}
	}
	for _, want := range []string{"member-a/..%2Fx", "one [2J\n    two\n", "three"} {
		if !strings.Contains(string(archive), want) {
			t.Errorf("the archive lacks %q", want)
		}
	}
}
