package jobs

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"roundtable/test/box"
	"roundtable/test/kit"
)

const (
	root   = "../.."
	manual = root + "/docs/jobs.md"
)

// excerpt returns the block of code that follows the comment <!-- tested: NAME --> in the manual. places are pairs of
// a text on the page, such as a path, and its replacement on this machine. Each must occur.
func excerpt(t *testing.T, name string, places ...string) string {
	t.Helper()
	block := regexp.MustCompile("(?s)<!-- tested: " + regexp.QuoteMeta(name) + " -->\n```\\w*\n(.*?\n)```\n")
	found := block.FindAllStringSubmatch(kit.ReadFile(t, manual), -1)
	if len(found) != 1 {
		t.Fatalf("%s has %d blocks named %q", manual, len(found), name)
	}
	return localized(t, name, found[0][1], places)
}

// example is excerpt for a program in docs/examples.
func example(t *testing.T, name string, places ...string) string {
	t.Helper()
	return localized(t, name, kit.ReadFile(t, filepath.Join(root, "docs", "examples", name)), places)
}

func localized(t *testing.T, name, code string, places []string) string {
	t.Helper()
	for i := 0; i < len(places); i += 2 {
		if !strings.Contains(code, places[i]) {
			t.Fatalf("%q in the manual does not have %s", name, places[i])
		}
	}
	return strings.NewReplacer(places...).Replace(code)
}

// needPrograms skips a test unless the programs are installed.
func needPrograms(t *testing.T, names ...string) {
	t.Helper()
	for _, name := range names {
		if _, err := exec.LookPath(name); err != nil {
			t.Skipf("needs the program %s", name)
		}
	}
}

// terminal is where a reader of the manual types its commands.
type terminal struct {
	t   *testing.T
	dir string
	env []string
}

// enter runs commands, which must all succeed, and returns their output.
func (s terminal) enter(commands string) string {
	s.t.Helper()
	cmd := exec.CommandContext(s.t.Context(), "bash", "-euc", commands)
	cmd.Dir, cmd.Env = s.dir, s.env
	out, err := cmd.CombinedOutput()
	if err != nil {
		s.t.Fatalf("%s%v:\n%s", commands, err, out)
	}
	return string(out)
}

// leave leaves commands running until the test ends, and then stops them. It returns the file that
// gets their output.
func (s terminal) leave(commands string) string {
	s.t.Helper()
	out, err := os.Create(filepath.Join(s.t.TempDir(), "output"))
	box.Must(s.t, err)
	defer out.Close()
	cmd := exec.Command("bash", "-euc", commands)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = s.dir, s.env, out, out
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	box.Must(s.t, cmd.Start())
	signal := func(sig syscall.Signal) {
		if err := syscall.Kill(-cmd.Process.Pid, sig); err != nil && !errors.Is(err, syscall.ESRCH) {
			s.t.Error(err)
		}
	}
	s.t.Cleanup(func() {
		signal(syscall.SIGTERM) // not SIGINT, which a test in the background passes on as ignored
		timer := time.AfterFunc(patience, func() { signal(syscall.SIGKILL) })
		defer timer.Stop()
		_ = cmd.Wait() // it was stopped
		if s.t.Failed() {
			s.t.Logf("%s%s", commands, kit.ReadFile(s.t, out.Name()))
		}
	})
	return out.Name()
}
