package kit

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"sync"
	"testing"
)

// givenPrograms is the folder in ROUNDTABLE_PROGRAMS: CI builds the programs once for all packages. The programs must
// not inherit the variable, because they interpret such names as configuration.
var givenPrograms = sync.OnceValue(func() string {
	const name = "ROUNDTABLE_PROGRAMS"
	dir := os.Getenv(name)
	_ = os.Unsetenv(name) // cannot fail for a valid name
	return dir
})

// RunWithPrograms is the body of a TestMain. It builds programs (folders of the module, such as cmd/roundtable) into a
// new folder, stores its name in dir, runs the tests, removes the folder, and returns the exit code. With -short it
// builds nothing, because all tests that need the programs are skipped.
func RunWithPrograms(m *testing.M, dir *string, programs ...string) int {
	flag.Parse()
	if *dir = givenPrograms(); *dir != "" || testing.Short() {
		return m.Run()
	}
	into, err := os.MkdirTemp("", "roundtable-bin-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer func() { _ = os.RemoveAll(into) }()
	if err := buildInto(into, programs); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	*dir = into
	return m.Run()
}

// SetParallel sets the default of -parallel, in a TestMain. Go's default is the number of CPUs, but tests of real
// processes mostly wait: a cluster takes about a seventh of a CPU.
func SetParallel(n int) {
	if err := flag.Set("test.parallel", strconv.Itoa(n)); err != nil { // before flag.Parse, so the command line wins
		panic(err)
	}
}

// BuildPrograms returns a folder with programs for one test, which it skips with -short.
func BuildPrograms(t *testing.T, programs ...string) string {
	t.Helper()
	if testing.Short() {
		t.Skip("starts real processes")
	}
	if dir := givenPrograms(); dir != "" {
		return dir
	}
	dir := t.TempDir()
	if err := buildInto(dir, programs); err != nil {
		t.Fatal(err)
	}
	return dir
}

// buildInto builds without the race detector, which would distort measurements; the packages' own tests use it.
func buildInto(into string, programs []string) error {
	args := []string{"build", "-ldflags", "-s -w", "-o", into + "/"}
	for _, p := range programs {
		args = append(args, "roundtable/"+p)
	}
	cmd := exec.Command("go", args...) //nolint:noctx // as long as the tests have; the go command bounds that
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%v: %w\n%s", cmd, err, out)
	}
	return nil
}
