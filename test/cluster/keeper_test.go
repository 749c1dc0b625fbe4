package cluster

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"roundtable/drill"
	"roundtable/internal/proc"
	"roundtable/test/box"
	"roundtable/test/kit"
	"roundtable/test/setup"
)

// TestTheKeeper ends one manager in several ways. Only a rollout may cost the node its process, and nothing its state.
func TestTheKeeper(t *testing.T) {
	t.Attr("ci", "safety")
	t.Parallel()
	b := start(t, drill.Options{Env: []string{"ROUNDTABLE_UPGRADE_ROLLOUT=manual"}})
	m := b.Get(b.View().Holder())
	node, err := b.NodePID(m)
	box.Must(t, err)
	expect := func(after string, sameNode bool) {
		t.Helper()
		b.AwaitHealthy()
		if now, err := b.NodePID(m); err != nil || (now == node) != sameNode {
			t.Fatalf("after %s, node %d is %d: %v", after, node, now, err)
		}
	}
	first := m.PID()
	stat, err := proc.Default.Stat(first)
	box.Must(t, err)
	for _, sig := range []syscall.Signal{syscall.SIGHUP, syscall.SIGPIPE, syscall.SIGUSR1} {
		box.Must(t, errors.Join(syscall.Kill(first, sig), syscall.Kill(stat.Parent, sig)))
	}
	path := filepath.Join(m.Home, "config.toml")
	good := setup.Load(t, path)
	box.Must(t, os.WriteFile(path, []byte("typo = 1\n"+good), 0o600))
	if code, out := command(t, "reload", "--home", m.Home); code != 1 || !strings.Contains(out, "typo") || m.PID() != first {
		t.Fatalf("a reload with an invalid file: exit code %d, manager %d is %d: %s", code, first, m.PID(), out)
	}

	box.Must(t, syscall.Kill(first, syscall.SIGKILL))
	log := filepath.Join(m.Home, "manager.log")
	b.Eventually(20*time.Second, "several managers that cannot start", func(context.Context) error {
		if strings.Count(kit.ReadFile(t, log), "the manager has ended") < 4 {
			return errors.New("too few")
		}
		return nil
	})
	box.Must(t, os.WriteFile(path, []byte(good), 0o600))
	expect("a crash with an invalid file", true)

	changed := strings.Replace(good, "args = [", `args = ["--max-clients", "33", `, 1)
	box.Must(t, os.WriteFile(path, []byte(changed), 0o600))
	if code, out := command(t, "reload", "--home", m.Home); code != 0 || !strings.Contains(out, "is waiting") {
		t.Fatalf("got exit code %d and %q, want a reload that says that a change is waiting", code, out)
	}
	expect("a reload with other arguments", true)
	b.AwaitNewManager(m, func() error { return syscall.Kill(m.PID(), syscall.SIGKILL) })
	expect("a crash with other arguments", true)
	if code, out := command(t, "rollout", "--wait", "--home", m.Home); code != 0 {
		t.Fatal(out)
	}
	expect("the rollout", false)
	if strings.Contains(kit.ReadFile(t, log), "cause=dirty") {
		t.Error("the state was dirty")
	}
	b.CheckSlots(true)
}

func TestANewBootstrapSourceLeavesARunningNodeAlone(t *testing.T) {
	t.Parallel()
	b := start(t, drill.Options{})
	m := b.Get(b.View().Holder())
	nodes := b.NodePIDs()
	path := filepath.Join(m.Home, "config.toml")
	kit.WriteFile(t, path, kit.ReadFile(t, path)+"\n[bootstrap]\nsnapshot = \"other.bin\"\n")
	code, out := command(t, "reload", "--home", m.Home)
	if code != 0 || !strings.Contains(out, "roundtable backup restore --snapshot") {
		t.Errorf("got exit code %d and %q, want a reload that names the request to replace data", code, out)
	}
	if restarted := box.RestartedNodes(nodes, b.NodePIDs()); len(restarted) > 0 {
		t.Errorf("got the restarted nodes %q, want none", restarted)
	}
}
