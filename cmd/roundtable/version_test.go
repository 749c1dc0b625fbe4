package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/fsm"
)

func TestVersionOfABuild(t *testing.T) {
	const revision = "b809537b1115dfcdde76d86432cb54f3ecf0f808"
	for _, c := range []struct{ main, revision, modified, want string }{
		{"v1.2.3", revision, "false", "v1.2.3"},
		{"v1.2.3+dirty", revision, "true", "v1.2.3-dirty"},
		{"v0.0.0-20261224180929-b809537b1115", revision, "false", "b809537"},
		{"v1.2.4-0.20261224180929-b809537b1115+dirty", revision, "true", "b809537-dirty"},
		{"(devel)", revision, "false", "b809537"},
		{"(devel)", "", "", "dev"},
		{"", "", "", "dev"},
	} {
		info := &debug.BuildInfo{Main: debug.Module{Version: c.main}}
		if c.revision != "" {
			info.Settings = []debug.BuildSetting{{Key: "vcs.revision", Value: c.revision}, {Key: "vcs.modified", Value: c.modified}}
		}
		if got := versionOf(info); got != c.want {
			t.Errorf("%s of %.7s, modified %q: %q, want %q", c.main, c.revision, c.modified, got, c.want)
		}
	}
	if got := versionOf(nil); got != "dev" {
		t.Errorf("without build information: %q", got)
	}
}

// TestInstalledVersion: `go install` in a clone gives a program that knows its commit.
func TestInstalledVersion(t *testing.T) {
	if testing.Short() {
		t.Skip("links the program")
	}
	commit, err := exec.Command("git", "rev-parse", "HEAD").Output()
	if err != nil {
		t.Skipf("skipped: no git repository: %v", err)
	}
	want := string(commit[:7])
	if tag, err := exec.Command("git", "describe", "--tags", "--exact-match").Output(); err == nil {
		want = strings.TrimSpace(string(tag))
	}
	dir := t.TempDir()
	install := exec.Command("go", "install", "-ldflags=-s -w", "-buildvcs=true", ".")
	install.Env = append(os.Environ(), "GOBIN="+dir, "CGO_ENABLED=0")
	if out, err := install.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	out, err := exec.Command(filepath.Join(dir, "roundtable"), "version", "--client").Output()
	if err != nil || !strings.Contains(string(out), "roundtable "+want) {
		t.Errorf("want %s: %v\n%s", want, err, out)
	}
}

func TestClientVersionNeedsNoUsableConnection(t *testing.T) {
	code, out, errs := command("version", "--client", "--server", "https://127.0.0.1:1", "--ca", "/nowhere")
	if code != 0 || !strings.HasPrefix(out, "client ") {
		t.Errorf("got exit %d and %q, want 0 and the client's version", code, out+errs)
	}
}

func TestNoReloadIsAdvisedBelowTheFloor(t *testing.T) {
	for entryVersion, reloads := range map[uint32]bool{fsm.Floor - 1: false, fsm.Floor: true} {
		advice := upgradeAdvice(wire.Version{EntryVersion: entryVersion}, "/home")
		if strings.Contains(advice, "systemctl reload") != reloads {
			t.Errorf("entry version %d: got %q", entryVersion, advice)
		}
	}
}
