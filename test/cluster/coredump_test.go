package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"roundtable/internal/proc"
	"roundtable/internal/security"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// nobody is the user for the manager in TestNoCoreDump if the test runs as root, because root may read all memory.
const nobody = 65534

// user runs programs as an unprivileged user, in a separate folder.
type user struct {
	t   *testing.T
	dir string
}

func newUser(t *testing.T) user {
	t.Helper()
	if testing.Short() {
		t.Skip("starts real processes")
	}
	dir, err := os.MkdirTemp("", "rt-user-")
	box.Must(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	kit.WriteFileMode(t, filepath.Join(dir, "roundtable"), kit.ReadFile(t, filepath.Join(built, "roundtable")), 0o755)
	if os.Getuid() == 0 {
		box.Must(t, os.Chown(dir, nobody, nobody))
	}
	return user{t, dir}
}

// command runs a shell line as this user, with the highest core limit that the system allows.
func (u user) command(ctx context.Context, line string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "sh", "-c", "ulimit -c $(ulimit -H -c); "+line)
	cmd.Dir = u.dir
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "GOTRACEBACK=crash", "HOME=" + u.dir} // crash: Go then lets the kernel write a core dump
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if os.Getuid() == 0 {
		cmd.SysProcAttr.Credential = &syscall.Credential{Uid: nobody, Gid: nobody}
	}
	return cmd
}

// must runs a line, which must succeed.
func (u user) must(line string) string {
	u.t.Helper()
	out, err := u.command(u.t.Context(), line).CombinedOutput()
	if err != nil {
		u.t.Fatalf("%s: %v: %s", line, err, out)
	}
	return string(out)
}

// opens reports whether the user may open a file for reading.
func (u user) opens(file string) bool {
	return u.command(u.t.Context(), "exec 3<"+file).Run() == nil
}

// cores lists the core files in the user's folder.
func (u user) cores() []string {
	list, err := filepath.Glob(filepath.Join(u.dir, "core*"))
	box.Must(u.t, err)
	return list
}

// witness makes the home of a witness that founds a cluster, starts it after the shell commands in before, and waits until it serves. tokens is
// what init printed.
func (u user) witness(before string) (manager *exec.Cmd, out *bytes.Buffer, tokens string) {
	u.t.Helper()
	tokens = u.must("./roundtable init --home home --id w1 --cluster c --producers bp --witness --advertise 127.0.0.1" +
		" --api " + box.FreeAddress(u.t) + " --raft " + box.FreeAddress(u.t) + " --gossip " + box.FreeAddress(u.t))
	manager, out = u.start(before + "exec ./roundtable run --home home")
	box.Eventually(u.t, 20*time.Second, "a manager that serves", func(ctx context.Context) error {
		said, err := u.command(ctx, "./roundtable healthcheck --home home").CombinedOutput()
		if err != nil {
			return fmt.Errorf("%w: %s", err, said)
		}
		return nil
	})
	return manager, out, tokens
}

// TestNoCoreDump: a manager killed by a signal that causes a core dump leaves none, and meanwhile other processes of its user cannot read its
// memory or environment. For each check there is a control program for which it succeeds, so that the test can fail.
func TestNoCoreDump(t *testing.T) {
	t.Attr("ci", "safety")
	t.Parallel()
	u := newUser(t)
	manager, out, tokens := u.witness("")
	sleeper, _ := u.start("exec sleep 60")
	all, listed := proc.Default.All()
	box.Must(t, listed)
	below := all.Children(manager.Process.Pid)[0] // run is only the keeper
	for _, name := range []string{"mem", "environ"} {
		proc := func(pid int) string { return filepath.Join("/proc", strconv.Itoa(pid), name) }
		if !u.opens(proc(sleeper.Process.Pid)) {
			t.Logf("this system lets nobody open %s of another process of the same user: nothing is shown", name)
		}
		if u.opens(proc(manager.Process.Pid)) || u.opens(proc(below)) {
			t.Errorf("%s of the manager can be read", name)
		}
	}
	if limit := box.CoreLimit(t, manager.Process.Pid); limit != "0 0" {
		t.Errorf("the limit of core dumps is %s", limit)
	}

	_ = sleeper.Process.Signal(syscall.SIGABRT)
	_ = sleeper.Wait()
	if len(u.cores()) == 0 {
		pattern, _ := os.ReadFile("/proc/sys/kernel/core_pattern")
		t.Logf("this system leaves no core of anybody here (core_pattern %q): nothing is shown by the manager leaving none", bytes.TrimSpace(pattern))
	}
	for _, core := range u.cores() {
		box.Must(t, os.Remove(core))
	}
	_ = manager.Process.Signal(syscall.SIGABRT)
	err := manager.Wait()
	var exit *exec.ExitError
	if !errors.As(err, &exit) || exit.Success() {
		t.Fatalf("the manager ended with %v", err)
	}
	if left := u.cores(); len(left) > 0 || exit.Sys().(syscall.WaitStatus).CoreDump() {
		t.Errorf("a core is left: %v", left)
	}
	if !strings.Contains(out.String(), "SIGABRT") {
		t.Errorf("it did not end by SIGABRT: %s", out)
	}
	gossip := kit.ReadFile(t, security.InHome(filepath.Join(u.dir, "home")).GossipKey)
	for _, text := range append(strings.Fields(tokens), strings.TrimSpace(gossip)) {
		if (strings.HasPrefix(text, "rt1_") || len(text) == 44) && strings.Contains(out.String(), text) {
			t.Error("what it says of its end holds a secret")
		}
	}
}

// start starts a line and kills it at the end of the test. Its output may be read once it has ended.
func (u user) start(line string) (*exec.Cmd, *bytes.Buffer) {
	u.t.Helper()
	cmd, out := u.command(context.WithoutCancel(u.t.Context()), line), &bytes.Buffer{}
	cmd.Stdout, cmd.Stderr = out, out
	box.Must(u.t, cmd.Start())
	u.t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		if u.t.Failed() {
			u.t.Logf("%s said:\n%s", line, out)
		}
	})
	return cmd, out
}
