package docs

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"roundtable/test/box"
	"roundtable/test/kit"
)

const (
	quickstart = "docs/quickstart.md"
	folder     = "$HOME/rt-quickstart" // the page's folder; each test uses its own
)

// Notes on the page for this test only, each before a block of commands.
var (
	background = regexp.MustCompile(`^<!-- run in the background until: (.*) -->$`)
	ended      = "<!-- after ^C in the background -->"
)

// TestQuickstartSandbox executes the commands in the page's first part with the program of a clean copy of this repository. test/install
// executes the others: those that install the package, and the third part.
func TestQuickstartSandbox(t *testing.T) {
	if testing.Short() {
		t.Skip("builds the program and runs a sandbox: a minute")
	}
	t.Parallel()
	walk(t, "## 1. ", "make build\nPATH=$PATH:$PWD/bin\n"+commandsOf(t, "## 1. "), 5*time.Minute)
}

// TestQuickstartContainers does the same for the second part, if a Docker engine is available.
func TestQuickstartContainers(t *testing.T) {
	if testing.Short() {
		t.Skip("builds an image and runs containers: minutes")
	}
	if out, err := exec.CommandContext(t.Context(), "docker", "info").CombinedOutput(); err != nil {
		t.Skipf("no Docker engine answers: %v: %s", err, bytes.TrimSpace(out))
	}
	t.Parallel()
	// A separate project with its own ports, and a docker command with compose and without a terminal.
	shim := t.TempDir()
	kit.WriteFileMode(t, filepath.Join(shim, "docker"), dockerShim, 0o755)
	env := append(os.Environ(), fmt.Sprintf("COMPOSE_PROJECT_NAME=rtq%d", os.Getpid()), "PATH="+shim+":"+os.Getenv("PATH"))
	head := "PATH=$PATH:$PWD/bin\n"
	script := commandsOf(t, "## 2. ")
	for i := 1; i <= 3; i++ {
		_, port, _ := strings.Cut(box.FreeAddress(t), ":")
		head += fmt.Sprintf("export ROUNDTABLE_PORT_%d=%s\n", i, port)
		script = strings.ReplaceAll(script, "127.0.0.1:908"+strconv.Itoa(i), "127.0.0.1:"+port)
	}
	t.Cleanup(func() { // if the page was not completed; otherwise nothing is left to remove
		down := exec.Command(filepath.Join(shim, "docker"), "compose", "down", "--volumes")
		down.Dir, down.Env = root, env
		if out, err := down.CombinedOutput(); err != nil {
			t.Errorf("containers may be left: %v: %s", err, out)
		}
	})
	walk(t, "## 2. ", head+script, 10*time.Minute, env...)
}

// dockerShim runs docker, or docker-compose if docker has no compose.
const dockerShim = `#!/bin/bash
PATH=${PATH#*:}
if [ "$1" != compose ]; then exec docker "$@"; fi
shift
if [ "$1" = exec ]; then set -- exec -T "${@:2}"; fi
if docker compose version > /dev/null 2>&1; then exec docker compose "$@"; fi
exec docker-compose "$@"
`

// walk runs the commands of one part of the page as one shell script, which stops at the first failing command.
func walk(t *testing.T, part, script string, limit time.Duration, env ...string) {
	t.Helper()
	tree := cleanCopy(t)
	dir, err := os.MkdirTemp("", "rtq-") // a short path, because it contains sockets
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	file := filepath.Join(dir, "quickstart.sh") // a file, so that pgrep -f does not match the shell's own arguments
	if err := os.WriteFile(file, []byte("set -euo pipefail\n"+strings.ReplaceAll(script, folder, dir)), 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", file)
	cmd.Dir, cmd.Env = tree, env
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = 10 * time.Second
	out, err := cmd.CombinedOutput()
	if left := syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL); err == nil && !errors.Is(left, syscall.ESRCH) {
		t.Error("something still ran when the page had come to its end")
	}
	t.Logf("%s", out)
	if err != nil {
		t.Fatalf("%s of %s: %v", strings.TrimSpace(part), quickstart, err)
	}
}

// commandsOf returns the shell blocks of a part as one script. For a block that runs in the background it waits for the output announced on
// the page, and ends it as with ^C.
func commandsOf(t *testing.T, part string) string {
	t.Helper()
	p := pageOf(t, quickstart)
	var s strings.Builder
	inside, found := false, 0
	for i, line := range p.lines {
		if strings.HasPrefix(line, "## ") {
			inside = strings.HasPrefix(line, part)
		}
		if !inside || strings.TrimSpace(line) != "```sh" {
			continue
		}
		found++
		code := blockAt(p, i+2)
		if m := background.FindStringSubmatch(p.lines[i-1]); m != nil {
			fmt.Fprintf(&s, "( exec %s ) > %s.log 2>&1 &\nstarted=$!\ntrap 'kill -INT $started; wait $started || true' EXIT\n", code, folder)
			fmt.Fprintf(&s, "for i in $(seq 300); do grep -q '%s' %s.log && break; kill -0 $started; sleep 0.2; done\ncat %s.log\n", m[1], folder, folder)
			continue
		}
		if p.lines[i-1] == ended {
			s.WriteString("kill -INT $started; wait $started || true; trap - EXIT\n")
		}
		fmt.Fprintf(&s, "set -x\n%s\n{ set +x; } 2>/dev/null\n", code)
	}
	if found < 3 {
		t.Fatalf("only %d blocks of commands in the part %q of %s", found, part, quickstart)
	}
	return s.String()
}

func blockAt(p *page, line int) string {
	for _, b := range p.blocks {
		if b.line == line {
			return strings.Join(b.code, "\n")
		}
	}
	return "false # no such block"
}

// cleanCopy is a fresh copy of this repository: no built programs or other files ignored by git.
func cleanCopy(t *testing.T) string {
	t.Helper()
	list, err := exec.CommandContext(t.Context(), "git", "-C", root, "ls-files", "-z", "--cached", "--others", "--exclude-standard").Output()
	if err != nil {
		t.Skipf("this is no checkout: %v", err)
	}
	tree := t.TempDir()
	for name := range strings.SplitSeq(strings.TrimSuffix(string(list), "\x00"), "\x00") {
		from, to := filepath.Join(root, name), filepath.Join(tree, name)
		info, err := os.Lstat(from)
		if errors.Is(err, os.ErrNotExist) || err == nil && !info.Mode().IsRegular() {
			continue // deleted but not committed, or a link
		}
		content, err := os.ReadFile(from)
		if err == nil {
			err = errors.Join(os.MkdirAll(filepath.Dir(to), 0o755), os.WriteFile(to, content, info.Mode().Perm()))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return tree
}
