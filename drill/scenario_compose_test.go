package drill

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"roundtable/internal/hint"
)

// fakeDocker makes a shell script the only docker on PATH. It returns a file that lists the arguments of each call.
func fakeDocker(t *testing.T, script string) (calls string) {
	t.Helper()
	dir := t.TempDir()
	calls = filepath.Join(dir, "calls")
	script = "#!/bin/sh\necho \"$*\" >>" + hint.Quote(calls) + "\n" + script + "\n"
	if err := os.WriteFile(filepath.Join(dir, "docker"), []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir)
	return calls
}

func TestComposeCreatesAndKeepsTheGivenFolder(t *testing.T) {
	fakeDocker(t, "exit 1")
	for _, dir := range []string{t.TempDir(), filepath.Join(t.TempDir(), "new")} {
		if _, err := RunCompose(t.Context(), Compose{Dir: dir}, io.Discard); err == nil {
			t.Fatal("got no error without an engine, want one")
		}
		if _, err := os.Stat(dir); err != nil {
			t.Errorf("got %v, want the folder", err)
		}
	}
}

func TestComposeLeavesAnExistingProjectAlone(t *testing.T) {
	calls := fakeDocker(t, `case "$*" in "volume ls"*project=mine) echo mine_m1 ;; esac`)
	if _, err := RunCompose(t.Context(), Compose{Dir: t.TempDir(), Project: "mine"}, io.Discard); err == nil {
		t.Error("got no error, want a refusal")
	}
	got, err := os.ReadFile(calls)
	if err != nil || strings.Contains(string(got), "-p mine") {
		t.Errorf("got the calls %q and error %v, want no command on the project", got, err)
	}
}

func TestAnAbortedComposeDrillDoesNotPass(t *testing.T) {
	fakeDocker(t, "exit 0") // creates no container
	r, err := RunCompose(t.Context(), Compose{Dir: t.TempDir()}, io.Discard)
	if err == nil || r.Passed() {
		t.Errorf("got error %v and the verdict %q, want an error and %q", err, r.verdict(), verdictFailed)
	}
}
