package main

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"roundtable/test/kit"
)

func TestImageHasTheLicences(t *testing.T) {
	const root = "../../.."
	bin := t.TempDir()
	command := func(name string, args ...string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), name, args...)
		cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "CERTIFICATES="+os.DevNull)
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%v: %v\n%s", cmd, err, out)
		}
		return string(out)
	}
	command("go", "build", "-buildvcs=false", "-o", filepath.Join(bin, "roundtable"), ".") // any static program will do
	if err := os.Symlink("roundtable", filepath.Join(bin, "simnodeos")); err != nil {
		t.Fatal(err)
	}
	command(root+"/deploy/image/lay-out.sh", bin)
	shipped := func(name string) string {
		return command("tar", "-xOf", filepath.Join(bin, "image/programs.tar"), "usr/share/doc/roundtable/"+name)
	}

	for _, name := range []string{"LICENSE", "NOTICE"} {
		if got, want := shipped(name), kit.ReadFile(t, filepath.Join(root, name)); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
	got := shipped("THIRD-PARTY-LICENSES")
	modules := command("go", "list", "-deps", "-f", "{{with .Module}}{{if .Version}}{{.Path}}{{end}}{{end}}",
		root+"/cmd/roundtable", root+"/cmd/simnodeos")
	for _, want := range append(strings.Fields(modules), "The Go Authors", "Mozilla Public License, version 2.0") {
		if !strings.Contains(got, want) {
			t.Errorf("got licences without %q, want it among them", want)
		}
	}
	if strings.Contains(got, "/usr/share/common-licenses") {
		t.Error("got a reference to Debian's licence files, want the full texts")
	}
}

func TestLicencesThatCannotBeWrittenAreAnError(t *testing.T) {
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	if err != nil {
		t.Skip(err)
	}
	defer full.Close()
	err = writeLicenses("../../..", full)
	if !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("got %v, want %v", err, syscall.ENOSPC)
	}
}
