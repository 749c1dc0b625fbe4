package node_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/internal/child"
	"roundtable/node"
	"roundtable/node/nodeapi"
	"roundtable/node/trial"
	"roundtable/test/kit"
)

// A trial runs a Supervisor, so these tests share the supervisor's fake nodeos and SimChain.

// setMode chooses how the fake nodeos behaves in a trial's folder.
func setMode(t *testing.T, dir, mode string) {
	t.Helper()
	data := filepath.Join(dir, "data")
	if err := os.MkdirAll(data, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(data, "mode"), []byte(mode), 0o600); err != nil {
		t.Fatal(err)
	}
}

// TestTrial covers the file sets of fact 18, valid and invalid.
func TestTrial(t *testing.T) {
	bin := filepath.Join(kit.BuildPrograms(t, "cmd/simnodeos"), "simnodeos")
	c := node.NewSimChain(t, bin)
	c.Past(5)
	snap, err := c.Client.CreateSnapshot(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	live := t.TempDir()
	c.CopyTo(live, "blocks", "state")
	head := c.Past(snap.HeadNum + 2)
	c.End(syscall.SIGTERM)
	have, err := node.Holds(c.Dir + "/data")
	if err != nil {
		t.Fatal(err)
	}
	if !have.Clean() || !have.Replayable() || len(have.Snapshots) != 1 || have.Snapshots[0].Num != snap.HeadNum || have.Snapshots[0].ID != snap.HeadID || len(have.Leftovers) != 0 {
		t.Fatalf("%+v", have)
	}

	run := func(dir string, change func(*trial.Config)) (nodeapi.Info, error) {
		t.Helper()
		cfg := trial.Config{Program: node.Program{Path: bin}, Dir: dir, StateMB: 16, Settings: []node.Setting{{Key: "sim-calibration", Value: "10ms"}}}
		if change != nil {
			change(&cfg)
		}
		info, err := trial.Run(t.Context(), cfg)
		if n := processesOn(dir); n != 0 {
			t.Errorf("%d processes are left", n)
		}
		return info, err
	}
	for _, x := range []struct {
		name     string
		folders  []string
		snapshot bool
		head     uint32 // minimum
		refused  string // part of the error
	}{
		{"everything", []string{"blocks", "state"}, false, head.HeadNum, ""},
		{"blocks alone", []string{"blocks/blocks.log", "blocks/blocks.index"}, false, head.LIBNum, ""},
		{"a snapshot alone", nil, true, snap.HeadNum, ""},
		{"a snapshot and blocks", []string{"blocks/blocks.log", "blocks/blocks.index"}, true, head.LIBNum, ""},
		{"state alone", []string{"state"}, false, 0, "replay_required"},
		{"state and blocks without the fork database", []string{"blocks/blocks.log", "blocks/blocks.index", "state"}, false, 0, "Replay required"},
		{"blocks without an index", []string{"blocks/blocks.log"}, false, 0, "corrupt_blocks"},
		{"a snapshot and a state", []string{"blocks", "state"}, true, 0, "bad_snapshot"},
	} {
		t.Run(x.name, func(t *testing.T) {
			dir := t.TempDir()
			c.CopyTo(dir, x.folders...)
			info, err := run(dir, func(cfg *trial.Config) {
				if x.snapshot {
					cfg.Snapshot = snap.Path
				}
			})
			if x.refused != "" {
				if !errors.Is(err, trial.ErrFailed) || !strings.Contains(err.Error(), x.refused) {
					t.Error(err)
				}
				return
			}
			if err != nil || info.ChainID != head.ChainID || info.HeadNum < x.head || info.LIBNum > info.HeadNum {
				t.Error(info, err)
			}
			again, err := node.Holds(dir + "/data")
			if err != nil {
				t.Fatal(err)
			}
			if !again.Clean() {
				t.Errorf("%+v", again)
			}
		})
	}
	if _, err := run(live, nil); !errors.Is(err, trial.ErrFailed) || !strings.Contains(err.Error(), "dirty") {
		t.Error("a live copy of everything:", err)
	}
	if _, err := run(t.TempDir(), func(cfg *trial.Config) { cfg.Settings = []node.Setting{{Key: "producer-name", Value: "eosio"}} }); !node.IsConfigError(err) {
		t.Error(err)
	}
	if _, err := run(t.TempDir(), func(cfg *trial.Config) { cfg.Program.Path = "/nonexistent" }); !errors.Is(err, trial.ErrFailed) || !strings.Contains(err.Error(), "cannot_start") {
		t.Error(err)
	}
}

// TestTrialOfAHangingNode (fact 21): it is killed after the silence, or at once when ctx ends, even if it ignores signals.
func TestTrialOfAHangingNode(t *testing.T) {
	t.Attr("ci", "timed")
	if testing.Short() {
		t.Skip("a busy machine starves the trial, which runs at the lowest priority")
	}
	program := node.Program{Path: os.Args[0], Env: append(os.Environ(), "NODE_TEST_ROLE=nodeos")}
	dir := t.TempDir()
	setMode(t, dir, "hang")
	if _, err := trial.Run(t.Context(), trial.Config{Program: program, Dir: dir, Silence: 50 * time.Millisecond, StopTimeout: 200 * time.Millisecond}); !errors.Is(err, trial.ErrFailed) || !strings.Contains(err.Error(), "start_timeout") {
		t.Error(err)
	}
	_ = os.Remove(dir + "/data/starts") // the silence may have ended before it was written
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() {
		_, err := trial.Run(ctx, trial.Config{Program: program, Dir: dir, Snapshot: "/s"})
		done <- err
	}()
	started := func() string { b, _ := os.ReadFile(dir + "/data/starts"); return string(b) }
	kit.AwaitTrue(t, 10*time.Second, "nodeos has started", func() bool { return strings.HasSuffix(started(), "\n") })
	pid, _ := strconv.Atoi(strings.Fields(started())[0])
	if prio, err := unix.Getpriority(unix.PRIO_PROCESS, pid); err != nil || prio != 20-19 { // the system call returns 20 - nice
		t.Error("a trial must not take the processor from a node that signs", prio, err)
	}
	kit.AwaitTrue(t, 10*time.Second, "nodeos is expendable", func() bool {
		score, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/oom_score_adj")
		return err == nil && strings.TrimSpace(string(score)) == strconv.Itoa(child.ExpendableScore)
	})
	begun := time.Now()
	cancel()
	if err := <-done; !errors.Is(err, context.Canceled) || time.Since(begun) > 10*time.Second {
		t.Error(err, time.Since(begun))
	}
	if err := syscall.Kill(pid, 0); err == nil {
		t.Error("it is still there")
	}

	// A node that does not exit cleanly proves nothing.
	setMode(t, dir, "stubborn")
	_ = os.Remove(dir + "/data/state/dirty")
	_, err := trial.Run(t.Context(), trial.Config{Program: program, Dir: dir, StopTimeout: 50 * time.Millisecond})
	if !errors.Is(err, trial.ErrFailed) || !errors.Is(err, node.ErrNotClean) || !strings.Contains(err.Error(), "stop_timeout") {
		t.Error(err)
	}
}

func TestReadsState(t *testing.T) {
	bin := filepath.Join(kit.BuildPrograms(t, "cmd/simnodeos"), "simnodeos")
	build := func(name string) node.Program { return node.Program{Path: bin, Args: []string{"--sim-build", name}} }
	for _, c := range []struct {
		name  string
		next  node.Program
		reads bool
		fails bool
	}{
		{"the same build", build("clang 18"), true, false},
		{"another one", build("clang 20"), false, false},
		{"one that does not start", node.Program{Path: bin, Args: []string{"--no-such-option"}}, false, true},
	} {
		dir := t.TempDir()
		reads, err := trial.ReadsState(t.Context(), trial.Config{Program: build("clang 18"), Dir: dir, StateMB: 16, Settings: []node.Setting{{Key: "sim-calibration", Value: "10ms"}}}, c.next)
		if reads != c.reads || (err != nil) != c.fails {
			t.Errorf("%s: %v, %v", c.name, reads, err)
		}
		if n := processesOn(dir); n != 0 {
			t.Errorf("%s: %d processes are left", c.name, n)
		}
	}
}

// processesOn counts the processes with this folder in their command line.
func processesOn(dir string) (n int) {
	procs, _ := filepath.Glob("/proc/[0-9]*/cmdline")
	for _, p := range procs {
		if b, err := os.ReadFile(p); err == nil && strings.Contains(string(b), dir) {
			n++
		}
	}
	return n
}
