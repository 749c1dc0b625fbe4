package test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"roundtable/drill"
	"roundtable/internal/antelope/snapshotfile"
	nodekeeper "roundtable/internal/feature/keeper"
	"roundtable/internal/lib/proc"
	"roundtable/test/box"
	"roundtable/test/files"
	"roundtable/test/setup"
)

// TestTheKeeper ends one manager in several ways. Only a rollout may cost the node its process, and nothing its state.
func TestTheKeeper(t *testing.T) {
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
		if strings.Count(files.Read(t, log), "the manager has ended") < 4 {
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
	if strings.Contains(files.Read(t, log), "cause=dirty") {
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
	files.Write(t, path, files.Read(t, path)+"\n[bootstrap]\nsnapshot = \"other.bin\"\n")
	code, out := command(t, "reload", "--home", m.Home)
	if code != 0 || !strings.Contains(out, "roundtable backup restore --snapshot") {
		t.Errorf("got exit code %d and %q, want a reload that names the request to replace data", code, out)
	}
	if restarted := box.RestartedNodes(nodes, b.NodePIDs()); len(restarted) > 0 {
		t.Errorf("got the restarted nodes %q, want none", restarted)
	}
}

func TestReloadRefusesASnapshotOfAnotherChain(t *testing.T) {
	t.Parallel()
	b := start(t, drill.Options{})
	m := b.Get(b.View().Holder())
	manager, nodes := m.PID(), b.NodePIDs()
	section := func(name, row string) string {
		body := "\x01\x00\x00\x00\x00\x00\x00\x00eosio::chain::" + name + "\x00" + row
		return string(binary.LittleEndian.AppendUint64(nil, uint64(len(body)))) + body
	}
	files.Write(t, filepath.Join(m.Home, "other.bin"), snapshotfile.Magic+"\x01\x00\x00\x00"+
		section("chain_snapshot_header", "\x06\x00\x00\x00")+section("global_property_object", strings.Repeat("x", 32))+
		strings.Repeat("\xff", 8))
	path := filepath.Join(m.Home, "config.toml")
	files.Write(t, path, files.Read(t, path)+"\n[bootstrap]\nsnapshot = \"other.bin\"\n")
	code, out := command(t, "reload", "--home", m.Home)
	if code != 1 || !strings.Contains(out, "belongs to another chain") {
		t.Errorf("got exit code %d and %q, want a refusal because of the snapshot's chain", code, out)
	}
	if restarted := box.RestartedNodes(nodes, b.NodePIDs()); len(restarted) > 0 || m.PID() != manager {
		t.Errorf("got manager %d and the restarted nodes %q, want %d and none", m.PID(), restarted, manager)
	}
}

func TestANewBootstrapSourceWaitsForAReload(t *testing.T) {
	t.Parallel()
	b := start(t, drill.Options{})
	m := b.Get(b.View().Holder())
	nodes := b.NodePIDs()
	var requests atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		http.NotFound(w, r)
	}))
	defer server.Close()
	path := filepath.Join(m.Home, "config.toml")
	source := fmt.Sprintf("\n[bootstrap]\nsnapshot = %q\nsha256 = %q\n", server.URL+"/new.bin", strings.Repeat("0", 64))
	original := files.Read(t, path)
	files.Write(t, path, original+source)

	b.AwaitNewManager(m, func() error { return syscall.Kill(m.PID(), syscall.SIGKILL) })
	b.AwaitHealthy()
	if restarted := box.RestartedNodes(nodes, b.NodePIDs()); len(restarted) > 0 || requests.Load() > 0 {
		t.Fatalf("after a crash: got the restarted nodes %q and %d downloads, want none", restarted, requests.Load())
	}

	stderr, err := os.Create(filepath.Join(t.TempDir(), "stderr"))
	box.Must(t, err)
	defer stderr.Close()
	reload := exec.CommandContext(t.Context(), filepath.Join(built, "roundtable"), "reload", "--home", m.Home)
	reload.Stderr = stderr
	box.Must(t, reload.Start())
	b.Eventually(time.Minute, "the failed download after a reload", func(context.Context) error {
		if got, want := files.Read(t, stderr.Name()), "returned 404"; !strings.Contains(got, want) {
			return fmt.Errorf("got %q from reload, want %q in it", got, want)
		}
		return nil
	})
	files.Write(t, path, original)
	box.Must(t, reload.Wait())
	b.AwaitHealthy()
}

func TestWithdrawingARefusedSnapshotBringsTheDataBack(t *testing.T) {
	t.Parallel()
	b := start(t, drill.Options{})
	m := b.Get(b.View().Holder())
	path, log := filepath.Join(m.Home, "config.toml"), filepath.Join(m.Home, "manager.log")
	original := files.Read(t, path)
	// It has a header and an end marker, so only nodeos can tell that it is useless.
	files.Write(t, filepath.Join(m.Home, "damaged.bin"), snapshotfile.Magic+"\x01\x00\x00\x00"+strings.Repeat("\xff", 8))
	files.Write(t, path, original+"\n[bootstrap]\nsnapshot = \"damaged.bin\"\n")
	box.Must(t, nodekeeper.Reload(t.Context(), m.Home))
	b.Eventually(30*time.Second, "nodeos' refusal", func(context.Context) error {
		if !strings.Contains(files.Read(t, log), "bad_snapshot") {
			return errors.New("the log does not have it")
		}
		return nil
	})
	files.Write(t, path, original)
	b.AwaitHealthy()
	if want := "the node's former data was put back"; !strings.Contains(files.Read(t, log), want) {
		t.Errorf("got a log without %q", want)
	}
}
