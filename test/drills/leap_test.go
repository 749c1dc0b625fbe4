package drills

import (
	"os"
	"path/filepath"
	"testing"

	"roundtable/drill"
)

// TestLeap runs drills on the stand-in's Leap 5 mode. The stand-in's ledger has the true slot of each signature.
func TestLeap(t *testing.T) {
	if testing.Short() {
		t.Skip("starts real processes")
	}
	t.Parallel()
	spring, leap := filepath.Join(built, drill.StandIn), filepath.Join(t.TempDir(), drill.StandIn)
	if err := os.WriteFile(leap, []byte("#!/bin/sh\nexec '"+spring+"' --sim-leap \"$@\"\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"handoff", "backup", "upgrade", "reload"} {
		// The drill knows a node by its executable, which is NodeosNext also behind the script.
		o := drill.Options{Nodeos: leap, NodeosNext: spring, FullBlocks: name == "handoff"}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			run(t, drill.Plan{Scenario: name, Runs: 1, Seed: 1, Sandbox: o})
		})
	}
}
