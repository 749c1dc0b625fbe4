package main

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"roundtable/test/kit"
)

func TestInstalledManual(t *testing.T) {
	const root = "../../.."
	dir := t.TempDir()
	if err := copyDocs(root, dir); err != nil {
		t.Fatal(err)
	}
	links := func(file string) [][]string { return link.FindAllStringSubmatch(kit.ReadFile(t, file), -1) }
	if err := filepath.WalkDir(dir, func(file string, _ fs.DirEntry, err error) error {
		switch filepath.Ext(file) {
		case ".go":
			t.Errorf("the Go file %s is installed", file)
		case ".md":
			for _, m := range links(file) {
				if _, err := os.Stat(filepath.Join(filepath.Dir(file), m[2])); err != nil {
					t.Errorf("%s: the link %s leads nowhere", file, m[0])
				}
			}
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	if got, want := kit.ReadFile(t, dir+"/NOTICE"), kit.ReadFile(t, root+"/NOTICE"); got != want {
		t.Errorf("NOTICE: got %q, want %q", got, want)
	}
	got, want := len(links(filepath.Join(dir, "README.md"))), len(links(filepath.Join(root, "README.md")))
	if got != want || got == 0 {
		t.Errorf("the installed README has %d of %d links", got, want)
	}
	if !strings.Contains(kit.ReadFile(t, filepath.Join(dir, "jobs.md")), " `docs/examples/worker/main.go` ") {
		t.Error("jobs.md does not say where a checkout has the worker in Go")
	}
}

func TestFilesThatAUserAddedAreNotInstalled(t *testing.T) {
	sources := t.TempDir()
	for _, pattern := range shipped {
		kit.WriteFile(t, filepath.Join(sources, strings.ReplaceAll(pattern, "*", "ours")), "")
	}
	added := []string{
		"deploy/prometheus/secrets/token", "deploy/prometheus/alertmanager.yml", "deploy/grafana/grafana.ini",
		"docs/examples/pagerduty.key",
	}
	for _, file := range added {
		kit.WriteFile(t, filepath.Join(sources, file), "secret")
	}
	into := t.TempDir()
	if err := copyDocs(sources, into); err != nil {
		t.Fatal(err)
	}
	for _, file := range added {
		if _, err := os.Stat(filepath.Join(into, installedPath(file))); err == nil {
			t.Errorf("%s is installed", file)
		}
	}
}

func TestEveryTrackedDocumentIsInstalled(t *testing.T) {
	const root = "../../.."
	if _, err := os.Stat(root + "/.git"); err != nil {
		t.Skip("not a git checkout")
	}
	tracked, err := exec.CommandContext(t.Context(), "git", "-C", root, "ls-files").Output()
	if err != nil {
		t.Fatal(err)
	}
	into := t.TempDir()
	if err := copyDocs(root, into); err != nil {
		t.Fatal(err)
	}
	for file := range strings.FieldsSeq(string(tracked)) {
		if _, err := os.Stat(filepath.Join(into, installedPath(file))); err != nil {
			t.Errorf("%s is not installed: add it to shipped", file)
		}
	}
}
