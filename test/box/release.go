package box

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// NewestRelease is the commit from which a running cluster can be upgraded, and to which it can go back.
const NewestRelease = "b54aea396"

// BuildAt builds the manager from a commit, below the folder built. It needs a checkout with history.
func BuildAt(t *testing.T, built, commit string) string {
	t.Helper()
	git := func(args ...string) (string, error) {
		out, err := exec.CommandContext(t.Context(), "git", args...).CombinedOutput()
		return strings.TrimSpace(string(out)), err
	}
	full, err := git("rev-parse", "--verify", commit+"^{commit}")
	switch {
	case err != nil && os.Getenv("CI") == "true":
		t.Fatalf("fetch the whole history: this checkout has no commit %s: %s", commit, full)
	case err != nil:
		t.Skipf("this checkout has no commit %s, so there is no older program to roll from: %s", commit, full)
	}
	root, err := git("rev-parse", "--show-toplevel")
	Must(t, err)
	build := exec.CommandContext(t.Context(), filepath.Join(root, "test/box/build-at.sh"), built, full)
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %v\n%s", build, err, out)
	}
	return filepath.Join(built, "at-"+full[:7], "roundtable")
}
