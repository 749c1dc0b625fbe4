package gate

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"roundtable/test/kit"
)

// speakerEnv makes the test binary run speak.
const speakerEnv = "GATE_TEST_SPEAKER"

// speak logs its stdin as nodeos does, with a thread named after its executable, and reports completion on stderr.
func speak() int {
	exe, err := os.Readlink("/proc/self/exe")
	if err != nil {
		return 1
	}
	thread := fmt.Sprintf("%-9s", filepath.Base(exe))[:9]
	in := bufio.NewScanner(os.Stdin)
	for in.Scan() {
		_, _ = os.Stdout.WriteString(strings.Replace(in.Text(), "THREAD   ", thread, 1))
		_, _ = os.Stdout.WriteString("\n")
		_, _ = os.Stderr.WriteString("\n")
	}
	return 0
}

// TestNodeosUnderAnyName: nodeos' main thread has the name of the executable file in the log, and the gate signs for it whatever that file is
// called and however it is started. Lines of other threads permit nothing.
func TestNodeosUnderAnyName(t *testing.T) {
	self, err := os.ReadFile("/proc/self/exe")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	install := func(name string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, self, 0o755); err != nil {
			t.Fatal(err)
		}
		return path
	}
	link := filepath.Join(dir, "nodeos")
	versioned := install("nodeos-1.2.2")
	if err := os.Symlink(versioned, link); err != nil {
		t.Fatal(err)
	}
	script := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte("#!/bin/sh\n"+text+"\n"), 0o755); err != nil {
			t.Fatal(err)
		}
		return path
	}
	for name, c := range map[string]struct {
		program string
		thread  string // "" is its own name
		want    string
	}{
		"with a version":              {versioned, "", ""},
		"through a link":              {link, "", ""},
		"a short name":                {install("eos"), "", ""},
		"a name with a blank":         {install("my nodeos 5"), "", ""},
		"a script that becomes it":    {script("start", "exec '"+versioned+"'"), "", ""},
		"a script that waits for it":  {script("guard", "'"+versioned+"'; exit $?"), "", ""},
		"a line of a network thread":  {versioned, "net-0", ReasonNoLine},
		"the name of the link":        {link, "nodeos", ReasonNoLine},
		"the name that most have":     {install("spring"), "nodeos", ReasonNoLine},
		"the name in full, not cut":   {versioned, "nodeos-1.2.2", ""}, // logged truncates it, as nodeos does
		"a part of the name, not all": {versioned, "nodeos-1", ReasonNoLine},
	} {
		t.Run(name, func(t *testing.T) {
			g := newGate(t, nil)
			out, err := g.Open()
			if err != nil {
				t.Fatal(err)
			}
			g.Permit(Permit{1, base, base + 9})
			cmd := exec.Command(c.program)
			cmd.Env = append(os.Environ(), speakerEnv+"=1")
			cmd.Stdout = out
			in, err := cmd.StdinPipe()
			if err != nil {
				t.Fatal(err)
			}
			said, err := cmd.StderrPipe()
			if err != nil {
				t.Fatal(err)
			}
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			_ = out.Close()
			defer func() {
				_ = in.Close()
				_ = cmd.Wait()
			}()
			say := func(text string) {
				t.Helper()
				thread := "THREAD"
				if c.thread != "" {
					thread = c.thread
				}
				if _, err := io.WriteString(in, strings.Replace(text, "nodeos   ", fmt.Sprintf("%-9.9s", thread), 1)+"\n"); err != nil {
					t.Fatal(err)
				}
				if _, err := io.ReadFull(said, make([]byte, 1)); err != nil {
					t.Fatal(err)
				}
			}
			n := &fakeNode{t: t, g: g}
			say(startLine(7, base+1, "eosio"))
			say(timerLine(7))
			if got := n.ask("digest"); got != c.want {
				t.Fatalf("refused %q, want %q", got, c.want)
			}
			if c.want != "" {
				return
			}
			// Installing another version under this name does not change the name in the running node's log.
			if err := os.Rename(versioned, versioned+".old"); err != nil {
				t.Fatal(err)
			}
			defer func() { _ = os.Rename(versioned+".old", versioned) }()
			say(startLine(8, base+2, "eosio"))
			say(timerLine(8))
			if got := n.ask("next"); got != "" {
				t.Errorf("after its file was renamed: %q", got)
			}
		})
	}
}

func TestAnAdoptedNodeKeepsItsNameWhenItsFileIsRenamed(t *testing.T) {
	program := kit.WriteFileMode(t, filepath.Join(t.TempDir(), "nodeos"), kit.ReadFile(t, "/proc/self/exe"), 0o755)
	cmd := exec.Command(program)
	cmd.Env = append(os.Environ(), speakerEnv+"=1")
	in, err1 := cmd.StdinPipe()
	out, err2 := cmd.StdoutPipe()
	if err := errors.Join(err1, err2, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = in.Close(), cmd.Wait() }()
	_, err1 = io.WriteString(in, "\n")
	_, err2 = out.Read(make([]byte, 1)) // it is running
	if err := errors.Join(err1, err2, os.Rename(program, program+".old")); err != nil {
		t.Fatal(err)
	}
	if got, _ := mainThreads(int(out.(*os.File).Fd()), true); !slices.Contains(got, threadField("nodeos")) {
		t.Errorf("got the names %q, want nodeos among them", got)
	}
}

func TestTheMainThreadIsLookedUpAgainAfterALackOfDescriptors(t *testing.T) {
	g := newGate(t, nil)
	r := &run{fd: -1, block: &announcedBlock{}, lines: make(chan []byte, 2)}
	line := strings.TrimSuffix(startLine(7, base+1, "eosio"), "\n")
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	for _, descriptors := range []uint64{0, limit.Cur} {
		if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: descriptors, Max: limit.Max}); err != nil {
			t.Fatal(err)
		}
		g.line(r, line)
		if want := descriptors == 0; r.mainIsGuess != want {
			t.Errorf("with %d descriptors: got a guess: %t, want %t", descriptors, r.mainIsGuess, want)
		}
	}
}
