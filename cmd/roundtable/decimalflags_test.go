package main

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"roundtable/api/wire"
)

func TestEveryIntegerFlagIsDecimal(t *testing.T) {
	checked := 0
	var walk func(cmd *cobra.Command)
	walk = func(cmd *cobra.Command) {
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if kind := f.Value.Type(); !strings.Contains(strings.ToLower(kind), "int") && kind != "count" {
				return
			}
			checked++
			for text, want := range map[string]string{"0010": "10", "089": "89", "0": "0"} {
				if err := f.Value.Set(text); err != nil || f.Value.String() != want {
					t.Errorf("%s --%s %s: got %s and %v, want %s", cmd.CommandPath(), f.Name, text, f.Value, err, want)
				}
			}
			for _, text := range []string{"0x10", "0b1", "0o7", "1_000", "1e3", "", "99999999999999999999"} {
				if f.Value.Set(text) == nil {
					t.Errorf("%s --%s accepts %q", cmd.CommandPath(), f.Name, text)
				}
			}
		})
		for _, sub := range cmd.Commands() {
			walk(sub)
		}
	}
	walk(rootCommand())
	if checked == 0 {
		t.Error("found no integer flag")
	}
}

func TestRedoTakesBlockNumbersFromFileNames(t *testing.T) {
	f := newFakeAPI(t)
	f.answer("POST /cluster/jobs/index/redo", http.StatusAccepted, wire.JobRun{Job: "index", Request: 1})
	code, _, stderr := command("job", "redo", "index", "--from", "0000012300", "--to", "0000012400", "--no-wait", "--server", f.URL)
	if code != 0 {
		t.Fatalf("exit %d: %s", code, stderr)
	}
	var got wire.RedoRequest
	must(t, json.Unmarshal([]byte(f.bodies[len(f.bodies)-1]), &got))
	if got != (wire.RedoRequest{From: 12300, To: 12400}) {
		t.Errorf("got %+v, want the blocks 12300 to 12400", got)
	}
}
