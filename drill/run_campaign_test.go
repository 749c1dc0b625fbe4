package drill

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestUnusedPathAvoidsTheFoldersOfEarlierDrills(t *testing.T) {
	path := filepath.Join(t.TempDir(), "handoff-roundtable-1.1")
	for _, want := range []string{path, path + "-2", path + "-3"} {
		got := unusedPath(path)
		if got != want {
			t.Fatalf("got %s, want %s", got, want)
		}
		if err := os.Mkdir(got, 0o700); err != nil {
			t.Fatal(err)
		}
	}
}

func TestRepeatCommandKeepsTLSAndTheBinaries(t *testing.T) {
	p := Plan{Scenario: "mix", Runs: 1, Sandbox: Options{Secure: true, Nodeos: "/my bin/nodeos", NodeosNext: "/next"}}
	got := p.repeatCommand(1)
	for _, want := range []string{" --tls=true", " --nodeos='/my bin/nodeos'", " --nodeos-next=/next"} {
		if !strings.Contains(got, want) {
			t.Errorf("got %q, want it to contain %q", got, want)
		}
	}
}
