package main

import (
	"encoding/json"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v3"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
	"roundtable/fsm"
)

// errorIn returns the error in an output that must be exactly one JSON object.
func errorIn(t *testing.T, stdout string) wire.ErrorBody {
	t.Helper()
	var body wire.ErrorBody
	if err := json.Unmarshal([]byte(stdout), &body); err != nil || body.Error == nil {
		t.Fatalf("not one document with an error (%v): %q", err, stdout)
	}
	return body
}

func TestErrorsAreJSON(t *testing.T) {
	api := newFakeAPI(t)
	api.answer("POST /cluster/handoff", http.StatusConflict,
		wire.ErrorBody{Error: &wire.Error{Code: "handoff.unfit", Message: "m2 is not fit", Hint: "choose another"}})
	api.on("GET /cluster/operations/7", wire.Operation{ID: "7", Kind: "restart", Outcome: fsm.Failed, Reason: "no disk"})
	server := " --server " + api.URL
	home := t.TempDir()
	file := writeFile(t, filepath.Join(home, "config.toml"), "[manager]\nlog_lvl = 1\n")

	for _, tc := range []struct {
		line          string
		exit          int
		code, message string
	}{
		{"stauts -o json", exit.Usage, "usage", "unknown"},
		{"status --wacth --output json", exit.Usage, "usage", "unknown flag: --wacth"},
		{"status --output=json --watch", exit.Usage, "usage", "--watch"},
		{"handoff --timeout soon -ojson", exit.Usage, "usage", `"soon"`},
		{"handoff --timeout 0 -o json", exit.Usage, "usage", "--timeout"},
		{"backup show -o json", exit.Usage, "usage", "ID is missing"},
		{"status " + secretToken + " -o json", exit.Usage, "usage", "_***"},
		{"status -o json --home " + home, exit.Unreachable, "unreachable", "no manager answered"},
		{"status --check -o json --home " + home, 3, "unreachable", "no manager answered"},
		{"handoff m2 -o json" + server, exit.Failed, "handoff.unfit", "m2 is not fit"},
		{"operations 7 --follow -o json" + server, exit.Failed, "operation.failed", "no disk"},
		{"config check -o json " + file, exit.Failed, "config.invalid", "log_lvl"},
		{"backup keygen -o json " + file, exit.Failed, "failed", "exists"},
	} {
		code, out, errs := command(strings.Fields(tc.line)...)
		e := errorIn(t, out).Error
		if code != tc.exit || e.Code != tc.code || !strings.Contains(e.Message, tc.message) || e.Hint == "" {
			t.Errorf("%s: exit %d, %+v", tc.line, code, *e)
		}
		if strings.Contains(e.Message, "["+e.Code+"]") || strings.Contains(out, secretToken) {
			t.Errorf("%s: %s", tc.line, out)
		}
		if !strings.Contains(errs, "error: ") {
			t.Errorf("%s: stderr lacks the error for people: %q", tc.line, errs)
		}
	}

	_, out, _ := command(strings.Fields("operations 7 --follow -o json" + server)...)
	var o wire.Operation
	if must(t, json.Unmarshal([]byte(out), &o)); o.ID != "7" || o.Outcome != fsm.Failed {
		t.Errorf("the error displaced the result: %s", out)
	}
	_, out, _ = command(strings.Fields("handoff m2 -o yaml" + server)...)
	var body map[string]map[string]string
	if must(t, yaml.Unmarshal([]byte(out), &body)); body["error"]["code"] != "handoff.unfit" {
		t.Errorf("YAML: %s", out)
	}
	if _, out, _ := command("status", "--wacth"); out != "" {
		t.Errorf("without --output, stdout has %q", out)
	}
}

func TestEveryCommandReportsAnUnknownFlagAsJSON(t *testing.T) {
	var visit func(*cobra.Command)
	visit = func(cmd *cobra.Command) {
		if !cmd.DisableFlagParsing {
			code, out, _ := command(append(strings.Fields(cmd.CommandPath())[1:], "--no-such-flag", "--output", "json")...)
			if e := errorIn(t, out).Error; code != exit.Usage || e.Code != "usage" {
				t.Errorf("%s: exit %d, %+v", cmd.CommandPath(), code, *e)
			}
		}
		for _, c := range cmd.Commands() {
			visit(c)
		}
	}
	visit(rootCommand())
}

func TestAnErrorJoinsTheResult(t *testing.T) {
	for result, want := range map[string]string{
		`{"b":1,"a":{}}`:  `{"b":1,"a":{},"error":{"code":"failed"}}`,
		`{"error":"own"}`: `{"error":"own"}`,
		`[{"a":1}]`:       `[{"a":1}]`,
	} {
		if got := string(withError([]byte(result), []byte(`{"code":"failed"}`))); got != want {
			t.Errorf("%s: got %s, want %s", result, got, want)
		}
	}
}

// Ansible and Python read YAML 1.1, in which these strings are booleans and numbers unless they are quoted.
func TestYAMLQuotesWhatOlderParsersConvert(t *testing.T) {
	for _, value := range []string{"off", "on", "yes", "No", "12:30", "3:30:00.5"} {
		got, err := toYAML([]byte(`{"state":"` + value + `"}`))
		if want := `state: "` + value + "\"\n"; err != nil || string(got) != want {
			t.Errorf("got %q and error %v, want %q", got, err, want)
		}
	}
}
