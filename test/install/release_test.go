// Package install tests the Debian package in bare Debian containers with systemd as PID 1, and the manual's commands for three hosts.
package install

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"roundtable/test/kit"
)

// releases is the folder with the releases of this run.
var releases string

func TestMain(m *testing.M) {
	kit.SetParallel(3)
	os.Exit(func() int {
		var err error
		if given := os.Getenv("ROUNDTABLE_TEST_RELEASES"); given != "" { // CI builds them once for all processes
			releases, err = filepath.Abs(filepath.Join(root, given))
		} else {
			releases, err = os.MkdirTemp("", "rt-install-")
			defer func() { _ = os.RemoveAll(releases) }()
		}
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		return m.Run()
	}())
}

// release is a version of the package, and its program.
type release struct{ version, deb, archive, program string }

var building sync.Mutex

// build makes a release of the working tree, each version once.
func build(t *testing.T, version string) release {
	t.Helper()
	building.Lock()
	defer building.Unlock()
	dir := filepath.Join(releases, version)
	if _, err := os.Stat(dir); err != nil {
		cmd := exec.Command("./release.sh", releases, version)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %v\n%s", cmd, err, out)
		}
	}
	r := release{version: version, program: filepath.Join(dir, "tree/usr/bin/roundtable")}
	for pattern, file := range map[string]*string{"*.deb": &r.deb, "*.tar.gz": &r.archive} {
		found, err := filepath.Glob(filepath.Join(dir, pattern))
		if err != nil || len(found) != 1 {
			t.Fatalf("the release has %v for %s (%v)", found, pattern, err)
		}
		*file = found[0]
	}
	return r
}
