package runner

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"roundtable/backup/nodedata"
	"roundtable/config"
	"roundtable/node"
	"roundtable/node/nodeapi"
	"roundtable/test/kit"
	"roundtable/test/noderig"
)

// fromSnapshot is a producing node that started from a chain snapshot and has no older blocks.
func fromSnapshot(t *testing.T, change func(*rig)) *rig {
	t.Helper()
	first := producing(t)
	first.head(5)
	s := noderig.Must[nodeapi.Snapshot](t)(first.Client.CreateSnapshot(t.Context()))
	first.End()
	r := first.beside(t)
	r.Cfg.Bootstrap = config.Bootstrap{Snapshot: s.Path}
	if change != nil {
		change(r)
	}
	r.begins()
	r.settled()
	r.Produce()
	r.head(s.HeadNum + 3)
	if c := r.nodeContents(); c.First < s.HeadNum {
		t.Fatalf("it has blocks from #%d on, and was started from #%d", c.First, s.HeadNum)
	}
	return r
}

func (r *rig) nodeContents() node.Contents {
	r.T.Helper()
	return noderig.Must[node.Contents](r.T)(r.runner.paths.Contents())
}

func (r *rig) survey() survey {
	r.T.Helper()
	return noderig.Must[survey](r.T)(r.runner.starter.survey())
}

// settled waits until no data is being replaced.
func (r *rig) settled() {
	r.T.Helper()
	kit.Await(r.T, noderig.Patience, "the swap to be settled", func() error {
		if s, ok := r.runner.data.Unsettled(); ok {
			return fmt.Errorf("unsettled: %+v", s)
		}
		return nil
	})
}

// comesBack waits until the node is up with another process, and returns its head.
func (r *rig) comesBack(pid int) nodeapi.Info {
	r.T.Helper()
	r.Until("up again", func() bool { st := r.Supervisor.Status(); return st.State == node.StateRunning && st.PID != pid })
	r.settled()
	return r.head(0)
}

// TestRescue kills a node that was started from a chain snapshot: it recovers automatically from the newest usable snapshot and the later blocks in
// its log.
func TestRescue(t *testing.T) {
	t.Parallel()
	r := fromSnapshot(t, nil)
	r.File("finalizers/safety.dat", "votes", r.Cfg.Node.DataDir+"/")
	kill := func() (last uint32, pid int) {
		last, pid = r.nodeContents().Last, r.Supervisor.Status().PID
		r.Supervisor.Kill()
		return last, pid
	}
	if len(r.runner.paths.LocalSnapshots()) != 1 {
		t.Fatal("the snapshot that it began with is not kept")
	}
	last, pid := kill()
	if got := r.comesBack(pid); got.HeadNum < last {
		t.Errorf("#%d, its log had #%d", got.HeadNum, last)
	}

	// With a newer snapshot and an even newer, damaged one.
	r.Produce()
	r.head(last + 4)
	if err := r.runner.backups.makeSnapshot(t.Context()); err != nil {
		t.Fatal(err)
	}
	good := r.runner.paths.LocalSnapshots()[0]
	r.head(good.Num + 5)
	bad := filepath.Join(r.runner.paths.LocalFolder(), fmt.Sprintf("snapshot-%08x%s.bin", good.Num+1, strings.Repeat("0", 56)))
	r.File(filepath.Base(bad), "no snapshot", filepath.Dir(bad)+"/")
	last, pid = kill()
	if got := r.comesBack(pid); got.HeadNum < last || !strings.Contains(r.Said(), "block="+fmt.Sprint(good.Num)) {
		t.Errorf("#%d, its log had #%d", got.HeadNum, last)
	}
	if !r.runner.starter.failedSnapshots.has(time.Now(), bad) && !strings.Contains(r.Said(), "failed="+bad) {
		t.Error("the damaged one was not tried, or nobody was told")
	}

	// The block log is damaged, too: it is kept.
	r.Produce()
	r.head(last + 4)
	_, pid = kill()
	index := filepath.Join(r.Cfg.Node.DataDir, "blocks", "blocks.index")
	r.Until("down", func() bool { return r.Supervisor.Status().PID != pid })
	r.comesBack(pid)
	if err := r.Supervisor.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	info := noderig.Must[os.FileInfo](t)(os.Stat(index))
	if err := errors.Join(os.WriteFile(index, bytes.Repeat([]byte{0xff}, int(info.Size())), 0o600), os.RemoveAll(filepath.Join(r.Cfg.Node.DataDir, "state"))); err != nil {
		t.Fatal(err)
	}
	_ = r.Supervisor.Start(t.Context())
	r.comesBack(pid)
	if kept, _ := filepath.Glob(r.runner.paths.Data(nodedata.AsideFolder, "*-"+nodedata.SuffixBlocks, "blocks", "blocks.log")); len(kept) != 1 {
		t.Errorf("the block log is not kept: %q", kept)
	}
	r.awaitAlarm("block log cannot be used")
	if text := noderig.Must[[]byte](t)(os.ReadFile(filepath.Join(r.Cfg.Node.DataDir, "finalizers", "safety.dat"))); string(text) != "votes" {
		t.Error("finalizers were touched")
	}
}

// TestRescueOfAStateInMemory: the state is on its own file system, which is empty after a reboot.
func TestRescueOfAStateInMemory(t *testing.T) {
	t.Parallel()
	r := fromSnapshot(t, func(r *rig) { elsewhere(r.T, filepath.Join(r.Cfg.Node.DataDir, "state"), true) })
	last := r.nodeContents().Last
	r.End()
	for _, file := range noderig.Must[[]string](t)(filepath.Glob(filepath.Join(r.Cfg.Node.DataDir, "state", "*"))) {
		if err := os.RemoveAll(file); err != nil {
			t.Fatal(err)
		}
	}
	if got := r.begins(); got.HeadNum < last {
		t.Errorf("#%d, its log had #%d", got.HeadNum, last)
	}
	pid := r.Supervisor.Status().PID
	r.settled()
	r.Supervisor.Kill()
	r.comesBack(pid)
	if info, err := os.Lstat(filepath.Join(r.Cfg.Node.DataDir, "state")); err != nil || info.Mode()&os.ModeSymlink == 0 {
		t.Error("the state left its file system")
	}
}

// TestFirstStartThatFails leaves nothing that stops the next start.
func TestFirstStartThatFails(t *testing.T) {
	t.Parallel()
	r := newBackupRig(t)
	r.Template("plugin = eosio::no_such_plugin\n")
	if err := r.OpenHome(); err != nil {
		t.Fatal(err)
	}
	r.RunNode()
	if err := r.Supervisor.Start(t.Context()); err == nil {
		t.Fatal("it started")
	}
	r.End()
	if c := r.nodeContents(); !c.Memory || c.Last > 1 {
		t.Fatalf("%+v: the case is not as recorded", c)
	}
	r.Template("")
	r.begins()
	r.Produce()
	r.head(3)
}
