// Package secrets plants secrets in clusters of real processes, and looks for them in all that the clusters tell.
package secrets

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
