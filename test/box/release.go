package box

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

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
	program := filepath.Join(built, "at-"+full[:7], "roundtable")
	if _, err := os.Stat(program); err == nil { // for an earlier test
		return program
	}
	dir := t.TempDir()
	tree := filepath.Join(dir, "tree")
	archive := filepath.Join(dir, "tree.tar")
	root, err := git("rev-parse", "--show-toplevel")
	Must(t, err)
	if out, err := git("-C", root, "archive", "--format=tar", "-o", archive, full); err != nil {
		t.Fatalf("git archive %s: %v: %s", full, err, out)
	}
	Must(t, os.Mkdir(tree, 0o700))
	for _, c := range []*exec.Cmd{
		exec.CommandContext(t.Context(), "tar", "-xf", archive, "-C", tree),
		exec.CommandContext(t.Context(), "go", "build", "-ldflags", "-s -w", "-o", program, "./cmd/roundtable"),
	} {
		if c.Args[0] == "go" {
			c.Dir, c.Env = tree, append(os.Environ(), "CGO_ENABLED=0")
		}
		if out, err := c.CombinedOutput(); err != nil {
			t.Fatal(fmt.Errorf("%v: %w\n%s", c.Args, err, out))
		}
	}
	return program
}
