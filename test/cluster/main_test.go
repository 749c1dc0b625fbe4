// Package cluster tests one cluster of real processes: its lease, members, commands, keys, stops and recovery.
package cluster

import (
	"os"
	"testing"

	"roundtable/drill"
	"roundtable/test/box"
	"roundtable/test/kit"
)

var built string

func TestMain(m *testing.M) {
	kit.SetParallel(5)
	os.Exit(box.Main(m, &built, "cmd/roundtable", "cmd/simnodeos"))
}

// sandbox is a sandbox of real processes.
type sandbox struct{ *box.Box }

// layOut creates a sandbox without starting it.
func layOut(t *testing.T, o drill.Options) *sandbox {
	t.Helper()
	return &sandbox{box.New(t, built, o)}
}

// start starts a sandbox and waits until it produces.
func start(t *testing.T, o drill.Options) *sandbox {
	t.Helper()
	b := layOut(t, o)
	b.Up()
	return b
}
