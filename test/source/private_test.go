package source

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"roundtable/test/kit"
)

// mayReveal are the files that may unwrap a private.Output. Each writes it to a private file on the member's host, or
// shows it to that host's operator.
var mayReveal = []string{
	"jobs/runner/logs.go",
	"internal/private/private.go",
	"manager/announce/trial.go",
	"jobs/action/data.go", // the output is an action's data, by the job's design
	"jobs/api_logs.go",
	"manager/support/log.go",
}

func TestWhoMayRevealPrivateOutput(t *testing.T) {
	for _, s := range sources(t) {
		if s.isTest {
			continue
		}
		reveals := strings.Contains(kit.ReadFile(t, filepath.Join("../..", s.file)), ".Reveal")
		if allowed := slices.Contains(mayReveal, s.file); reveals != allowed {
			t.Errorf("%s calls Reveal: %t, but is listed in mayReveal: %t", s.file, reveals, allowed)
		}
	}
}
