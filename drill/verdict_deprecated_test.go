package drill

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestDeprecatedReadProduced(t *testing.T) {
	const (
		at      = "2026-11-21T14:38:48.901"
		message = "Produced block cc8e90a4ebbb01f2... #53 @ 2000-01-01T00:00:10.000 signed by eosio [trxs: 0, lib: 52]"
		line    = "time=" + at + `Z level=DEBUG msg="` + message + "\" member=m1\n"
	)
	one := []Signature{{Slot: 20, Num: 53, ID: "cc8e90a4ebbb01f2", Node: "m1", SignedAt: at + "Z"}}
	for name, c := range map[string]struct {
		text string
		want []Signature
		err  string
	}{
		"stderr":               {"info  " + at + " nodeos    controller.cpp:3592    log_applied    ] " + message, one, ""},
		"text log":             {line, one, ""},
		"JSON log":             {`{"time":"` + at + `Z","level":"DEBUG","msg":"` + message + `"}`, one, ""},
		"a quotation":          {`time=x level=INFO msg="a peer wrote: ` + message + `"`, nil, ""},
		"truncated by a kill":  {line + line[:100], one, ""},
		"broken in the middle": {line[:100] + "\n" + line, nil, "line 1"},
	} {
		file := filepath.Join(t.TempDir(), "log")
		if err := os.WriteFile(file, []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		got, err := ReadProduced("m1", file)
		if !slices.Equal(got, c.want) || (err == nil) != (c.err == "") || err != nil && !strings.Contains(err.Error(), c.err) {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
	}
	if _, err := ReadProduced("m1", filepath.Join(t.TempDir(), "missing")); err == nil {
		t.Error("a missing log is no error")
	}
}

func TestDeprecatedReplayLogs(t *testing.T) {
	if _, err := ReplayLogs(nil); err == nil || !strings.Contains(err.Error(), "no raft folder") {
		t.Errorf("without folders: %v", err)
	}
}
