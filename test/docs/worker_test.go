package docs

import (
	"os/exec"
	"testing"
)

// Users have copied the example worker of the last release, and build it against newer checkouts. testdata/worker is
// such a copy, so it must never be edited to follow a change of the packages.
func TestTheReleasedExampleWorkerBuilds(t *testing.T) {
	build := exec.CommandContext(t.Context(), "go", "build", "-o", t.TempDir(), "./testdata/worker")
	if out, err := build.CombinedOutput(); err != nil {
		t.Errorf("got %v, want the worker to build unchanged:\n%s", err, out)
	}
}
