package install

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"roundtable/test/box"
)

// debian is the system of a machine.
type debian struct {
	codename string
	tmp      string // the mount option of /tmp
}

var (
	usualDebian = debian{cmp.Or(os.Getenv("ROUNDTABLE_TEST_DEBIAN"), "bookworm"), "exec"}
	// oldestDebian has the oldest systemd that we support.
	oldestDebian = debian{cmp.Or(os.Getenv("ROUNDTABLE_TEST_DEBIAN"), "bullseye"), "noexec"}
)

func (d debian) tag() string   { return d.codename + "-4" } // a change of debian.sh needs a new number
func (d debian) image() string { return "roundtable-test/debian:" + d.tag() }

func needDebian(t *testing.T, versions ...string) {
	t.Helper()
	usualDebian.need(t, versions...)
}

// need makes the image if the engine does not have it, and the releases. Only then does it continue in parallel with
// the other tests, so that no compiler runs beside their clusters.
func (d debian) need(t *testing.T, versions ...string) {
	t.Helper()
	if testing.Short() {
		t.Skip("installs a Debian: minutes")
	}
	if out, err := command(t, time.Minute, "docker", "info"); err != nil {
		t.Skipf("no Docker engine answers: %v: %s", err, out)
	}
	d.makeImage(t)
	for _, version := range versions {
		build(t, version)
	}
	t.Parallel()
	box.WatchStalls(t)
}

func (d debian) makeImage(t *testing.T) {
	t.Helper()
	if _, err := command(t, time.Minute, "docker", "image", "inspect", d.image()); err == nil {
		return
	}
	if _, err := exec.LookPath("debootstrap"); err != nil || os.Geteuid() != 0 {
		if os.Getenv("CI") == "true" {
			t.Fatalf("a Debian cannot be made: it takes root and debootstrap (%v)", err)
		}
		t.Skip("skipped: only root can make a Debian, with debootstrap (Debian: apt-get install debootstrap)")
	}
	cache := filepath.Join(root, ".tools", "install", d.tag()+".tar")
	if out, err := command(t, 10*time.Minute, "./debian.sh", d.image(), cache, d.codename); err != nil {
		t.Fatalf("debian.sh: %v\n%s", err, out)
	}
}
