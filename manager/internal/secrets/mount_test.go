package secrets

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"roundtable/test/files"
)

func TestAMountedSecretIsAPrivateFile(t *testing.T) {
	if !files.HasOwnMounts(t) {
		return
	}
	t.Setenv("INVOCATION_ID", "")
	dir := t.TempDir()
	files.WriteMode(t, dir+"/token", "swordfish", 0o440)
	files.WriteMode(t, dir+"/public", "readable", 0o444)
	files.WriteMode(t, dir+"/script", "program", 0o550)

	defer func() { _ = unix.Unmount(dir, 0) }()
	if err := errors.Join(unix.Mount(dir, dir, "", unix.MS_BIND, ""),
		unix.Mount("", dir, "", unix.MS_REMOUNT|unix.MS_BIND|unix.MS_RDONLY, "")); err != nil {
		t.Fatal(err)
	}
	if got, want := InPrivateFiles(dir, noJob, strings.Fields), []string{"swordfish"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	t.Setenv("INVOCATION_ID", "1")
	if got := InPrivateFiles(dir, noJob, strings.Fields); len(got) > 0 {
		t.Errorf("on a mount of systemd: got %q, want nothing", got)
	}
}

func noJob(string) bool { return false }
