package node

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"roundtable/internal/durable"
	"roundtable/node/nodeapi"
	"roundtable/test/kit"
)

// simRig is a supervisor with a simnodeos as a standby on a chain.
func simRig(t *testing.T, c *SimChain, peer string, change func(*Config)) *rig {
	t.Helper()
	dir, http := t.TempDir(), kit.LoopbackAddress(t)
	s := Settings{HTTP: http, P2P: kit.LoopbackAddress(t), AgentName: "b", Template: "chain-state-db-size-mb = 16\nsim-calibration = 10ms\n"}
	if peer != "" {
		s.Peers = []string{peer}
	}
	if err := durable.Write(dir+"/config/config.ini", must[Built](t)(Build(s)).Text); err != nil {
		t.Fatal(err)
	}
	client := must[*nodeapi.Client](t)(nodeapi.New(nodeapi.Config{Addr: http}))
	t.Cleanup(client.Close)
	return newRig(t, "", func(cfg *Config) {
		cfg.Path, cfg.Env, cfg.ConfigDir, cfg.DataDir, cfg.Client, cfg.StartDown = c.bin, nil, dir+"/config", dir+"/data", client, true
		if change != nil {
			change(cfg)
		}
	})
}

// TestRestoredNode: a standby starts from another node's data and from its snapshot, syncs and stops cleanly; a dirty one is recognised.
func TestRestoredNode(t *testing.T) {
	c := NewSimChain(t, buildSim(t))
	c.Past(4)
	snap := must[nodeapi.Snapshot](t)(c.Client.CreateSnapshot(t.Context()))
	if have := must[Contents](t)(Holds(c.Dir + "/data")); len(have.Snapshots) != 1 || have.Snapshots[0].Path != snap.Path || have.Snapshots[0].Num != snap.HeadNum {
		t.Errorf("%+v %+v", snap, have)
	}
	c.Past(snap.HeadNum + 1)
	c.End(syscall.SIGTERM)
	p2p := kit.LoopbackAddress(t)
	stopped := t.TempDir()
	c.CopyTo(stopped, "blocks", "state")
	c.start("--p2p-listen-endpoint", p2p)
	head := c.Past(snap.HeadNum + 3)

	synced := func(r *rig) {
		t.Helper()
		kit.AwaitTrue(t, 20*time.Second, "the node has caught up", func() bool {
			info, err := r.cfg.Client.Info(t.Context())
			return err == nil && info.ChainID == head.ChainID && info.HeadNum > head.HeadNum
		})
	}
	fill := func(r *rig) {
		t.Helper()
		for _, f := range []string{"blocks", "state"} {
			if err := errors.Join(os.RemoveAll(filepath.Join(r.cfg.DataDir, f)), os.Rename(filepath.Join(stopped, "data", f), filepath.Join(r.cfg.DataDir, f))); err != nil {
				t.Fatal(err)
			}
		}
	}

	r := simRig(t, c, p2p, func(cfg *Config) { cfg.Recover = RecoverStay })
	fill(r)
	if err := r.StoppedCleanly(); err != nil { // never started here, and complete
		t.Error(err)
	}
	if err := r.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := r.StoppedCleanly(); !errors.Is(err, ErrNotClean) {
		t.Error("it runs:", err)
	}
	synced(r)
	if err := r.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := r.StoppedCleanly(); err != nil {
		t.Error(err)
	}

	// After a kill it is dirty, stays down and reports it; a replay recovers it.
	if err := r.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	r.Kill()
	st := r.until("down", isState(StateFailed))
	if !st.LastExit.Dirty() || !strings.Contains(st.Reason, "dirty") {
		t.Error(st)
	}
	if err := r.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := r.StoppedCleanly(); !errors.Is(err, ErrNotClean) {
		t.Error(err)
	}
	if err := r.Start(t.Context(), "--replay-blockchain"); err != nil {
		t.Fatal(err)
	}
	synced(r)

	// From the snapshot alone, for one start; the next start is a plain one.
	if err := r.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, f := range []string{"blocks", "state"} {
		if err := os.RemoveAll(filepath.Join(r.cfg.DataDir, f)); err != nil {
			t.Fatal(err)
		}
	}
	if err := r.Start(t.Context(), "--snapshot", snap.Path); err != nil {
		t.Fatal(err)
	}
	synced(r)
	if err := r.Restart(t.Context()); err != nil {
		t.Fatal(err)
	}
	synced(r)
	c.End(syscall.SIGTERM)
}

// TestKilledBeforeItWasUp: an interrupted start from a snapshot leaves a state that a plain start cannot load, and none is attempted.
func TestKilledBeforeItWasUp(t *testing.T) {
	c := NewSimChain(t, buildSim(t))
	c.Past(4)
	snap := must[nodeapi.Snapshot](t)(c.Client.CreateSnapshot(t.Context()))
	info := c.Past(snap.HeadNum)
	c.End(syscall.SIGTERM)

	slow := true
	r := simRig(t, c, "", func(cfg *Config) {
		bin := cfg.Path
		cfg.Path = ""
		cfg.Program = func(context.Context) (Program, error) {
			if slow {
				return Program{Path: bin, Args: []string{"--sim-slow-start", "1h"}}, nil
			}
			return Program{Path: bin}, nil
		}
	})
	started := make(chan error, 1)
	go func() { started <- r.Start(t.Context(), "--snapshot", snap.Path) }()
	memory := r.cfg.DataDir + "/state/shared_memory.bin"
	kit.AwaitTrue(t, 10*time.Second, "nodeos has locked its state", func() bool {
		_, held := lockHolderPID(memory)
		return held
	})
	r.Kill()
	if err := <-started; !errors.Is(err, ErrFailed) {
		t.Fatal(err)
	}
	if st := r.Status(); st.State != StateFailed || st.Starts != 1 || st.LastExit.Cause != CauseKilled || !st.LastExit.Suspect {
		t.Error(st)
	}

	// A plain start reports dirty. There is no replay: without blocks it would begin another chain.
	slow = false
	if err := r.Start(t.Context()); !errors.Is(err, ErrFailed) || !strings.Contains(err.Error(), "needed for a replay are missing") {
		t.Error(err)
	}
	if st := r.Status(); st.Starts != 2 || !st.LastExit.Dirty() {
		t.Error(st)
	}
	if err := r.Start(t.Context(), "--snapshot", snap.Path); !errors.Is(err, ErrFailed) || r.Status().LastExit.Cause != CauseBadSnapshot {
		t.Error(err)
	}
	if err := os.RemoveAll(filepath.Dir(memory)); err != nil {
		t.Fatal(err)
	}
	if err := r.Start(t.Context(), "--snapshot", snap.Path); err != nil {
		t.Fatal(err)
	}
	if got := must[nodeapi.Info](t)(r.cfg.Client.Info(t.Context())); got.ChainID != info.ChainID || got.HeadNum != snap.HeadNum {
		t.Error(got)
	}
}

// TestSnapshotOfAStandingChain: only ctx ends the request; nodeos completes the snapshot later, or leaves it unfinished until the next start.
func TestSnapshotOfAStandingChain(t *testing.T) {
	c := NewSimChain(t, buildSim(t))
	c.Past(3)
	if err := c.Client.Pause(t.Context()); err != nil {
		t.Fatal(err)
	}
	data := DefaultLayout(c.Dir + "/data")
	has := func(finished, leftovers int) func() bool {
		return func() bool {
			have := must[Contents](t)(data.Holds())
			return len(have.Snapshots) == finished && len(have.Leftovers) == leftovers
		}
	}
	hangs := func() {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
		defer cancel()
		if s, err := c.Client.CreateSnapshot(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Error(s, err)
		}
	}
	c.standsStill()
	hangs()
	hangs()
	if !has(0, 1)() { // one head has one snapshot
		t.Error(must[Contents](t)(data.Holds()))
	}
	if err := c.Client.Resume(t.Context()); err != nil {
		t.Fatal(err)
	}
	kit.AwaitTrue(t, 10*time.Second, "the snapshot is listed", has(1, 0))

	if err := c.Client.Pause(t.Context()); err != nil {
		t.Fatal(err)
	}
	c.standsStill()
	hangs()
	c.End(syscall.SIGKILL)
	if !has(1, 1)() {
		t.Error(must[Contents](t)(data.Holds()))
	}

	// The supervisor removes it at the next start; and a node whose head already has a snapshot reports that.
	r := simRig(t, c, "", nil)
	c.CopyTo(filepath.Dir(r.cfg.DataDir), "blocks", "state", "snapshots")
	if err := r.Start(t.Context()); err != nil { // a replay
		t.Fatal(err)
	}
	data = DefaultLayout(r.cfg.DataDir)
	if !has(1, 0)() {
		t.Error(must[Contents](t)(data.Holds()))
	}
	if err := r.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	have := must[Contents](t)(data.Holds())
	if err := errors.Join(os.RemoveAll(data.State), os.RemoveAll(data.Blocks)); err != nil {
		t.Fatal(err)
	}
	if err := r.Start(t.Context(), "--snapshot", have.Snapshots[0].Path); err != nil {
		t.Fatal(err)
	}
	if _, err := r.cfg.Client.CreateSnapshot(t.Context()); !errors.Is(err, nodeapi.ErrSnapshotExists) {
		t.Error(err)
	}
}
