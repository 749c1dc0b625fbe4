package runner

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"roundtable/chain/snapshotfile"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/fsutil"
	"roundtable/node"
	"roundtable/node/nodeapi"
	"roundtable/test/kit"
	"roundtable/test/noderig"
)

// A snapshot that nobody waits for any more is kept all the same, and counts for the retention.
func TestALateSnapshotIsAdopted(t *testing.T) {
	t.Parallel()
	r := producing(t)
	r.head(3)
	if err := r.runner.backups.recordRequest(t.Context()); err != nil {
		t.Fatal(err)
	}
	s := noderig.Must[nodeapi.Snapshot](t)(r.Client.CreateSnapshot(t.Context()))
	kit.Await(t, noderig.Patience, "its adoption", func() error {
		if state := r.runner.LocalSnapshots(); state.Newest.IsZero() {
			return fmt.Errorf("%+v", state)
		}
		return nil
	})
	if list := r.runner.paths.LocalSnapshots(); list[0].Num != s.HeadNum || len(r.nodeContents().Snapshots) > 0 {
		t.Errorf("local: %+v; in nodeos' folder: %+v", list, r.nodeContents().Snapshots)
	}
}

func TestASnapshotThatAPowerLossToreIsNotKept(t *testing.T) {
	t.Parallel()
	for name, content := range map[string]string{"empty": "", "half": snapshotfile.Magic + "\x01\x00\x00\x00\x40"} {
		d := newDataFolder(t)
		file := fmt.Sprintf("snapshots/snapshot-%08x%056d.bin", 50, 0)
		d.put(file, content)
		if v, _ := d.starter.survey(); len(v.snapshots()) > 0 {
			t.Errorf("%s: got %v to rebuild from, want none", name, v.snapshots())
		}
		request := snapshotRequest{Head: 50}
		d.must(d.backups.keepRequested(t.Context(), request, node.SnapshotFile{Path: d.paths.Data(file), Num: 50}))
		if left := filesIn(d.paths.Data("snapshots")); len(left) > 0 {
			t.Errorf("%s: got the files %v, want none", name, left)
		}
	}
}

func TestAnEmptyRecordOfTheChainSetsNoSnapshotAside(t *testing.T) {
	t.Parallel()
	d := newDataFolder(t)
	newer := fmt.Sprintf("snapshots/snapshot-%08x%056d.bin", 50, 0)
	d.put("snapshots/local/chain", "")
	d.put(fmt.Sprintf("snapshots/local/snapshot-%08x%056d.bin", 5, 0), "older")
	d.put(newer, "newer")
	d.must(d.data.KeepSnapshot(d.paths.Data(newer), "ours"))
	if got, chain := d.paths.LocalSnapshots(), d.paths.SnapshotChain(); len(got) != 2 || chain != "ours" {
		t.Errorf("got %v of the chain %q, want two snapshots of ours", got, chain)
	}
}

func TestAnUnreadableRecordOfTheChainSetsNoSnapshotAside(t *testing.T) {
	t.Parallel()
	d := newDataFolder(t)
	newer := fmt.Sprintf("snapshots/snapshot-%08x%056d.bin", 50, 0)
	d.put(fmt.Sprintf("snapshots/local/snapshot-%08x%056d.bin", 5, 0), "older")
	d.put(newer, "newer")
	d.must(os.Symlink("chain", d.paths.Data("snapshots/local/chain"))) // a loop, which not even root can read
	d.must(d.data.KeepSnapshot(d.paths.Data(newer), "ours"))
	if got, chain := d.paths.LocalSnapshots(), d.paths.SnapshotChain(); len(got) != 2 || chain != "ours" {
		t.Errorf("got %v of the chain %q, want two snapshots of ours", got, chain)
	}
}

// TestLocalSnapshots: the configured number is kept, and nodeos' own folder is left alone.
func TestLocalSnapshots(t *testing.T) {
	t.Parallel()
	r := newBackupRig(t)
	r.Cfg.Node.SnapshotKeep = 2
	if err := r.OpenHome(); err != nil {
		t.Fatal(err)
	}
	var full atomic.Bool
	r.runner.setFree(func(dir string) (uint64, error) {
		if full.Load() {
			return 1 << 20, nil
		}
		return fsutil.Available(dir)
	})
	r.RunNode()
	if err := r.Supervisor.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	r.Produce()
	for range 4 {
		at := r.head(0).HeadNum
		r.head(at + 1)
		if err := r.runner.backups.makeSnapshot(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if list := r.runner.paths.LocalSnapshots(); len(list) != 2 || list[0].Num <= list[1].Num {
		t.Errorf("%+v", list)
	}
	operators := noderig.Must[string](t)(r.updater.Snapshot(t.Context()))
	path, _, _ := strings.Cut(operators, " of block")
	if err := r.runner.backups.makeSnapshot(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(path); err != nil {
		t.Error(err)
	}
	if left, _ := filepath.Glob(filepath.Join(r.runner.paths.Layout().Snapshots, "*.bin")); len(left) != 1 {
		t.Errorf("in nodeos' own folder: %q", left)
	}
	// One that nodeos has scheduled for the same block is the same file, and stays.
	body := strings.NewReader(`{"block_spacing":1,"start_block_num":1}`)
	if resp, err := http.Post("http://"+r.Cfg.Node.HTTP+"/v1/producer/schedule_snapshot", "application/json", body); err != nil || resp.Body.Close() != nil || resp.StatusCode != http.StatusCreated {
		t.Fatal(resp, err)
	}
	r.head(r.head(0).HeadNum + 1)
	if err := r.runner.backups.makeSnapshot(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(r.runner.paths.Layout().Snapshots, filepath.Base(r.runner.paths.LocalSnapshots()[0].Path))); err != nil {
		t.Error(err)
	}
	// If space runs short, older snapshots are removed, and then no new one is made.
	full.Store(true)
	if err := r.runner.backups.makeSnapshot(t.Context()); err == nil || !strings.Contains(err.Error(), "not enough disk space") || len(r.runner.paths.LocalSnapshots()) != 1 {
		t.Errorf("%v, %d are left", err, len(r.runner.paths.LocalSnapshots()))
	}
}

func TestAProvidersSnapshotLeavesNoLinkBehind(t *testing.T) {
	t.Parallel()
	first := producing(t)
	first.head(3)
	made := first.snapshotElsewhere()
	first.End()
	r := first.beside(t)
	file := r.File("snapshot-2026-01-04-12-eos-v8-0412345678.bin", kit.ReadFile(t, made))
	r.Cfg.Bootstrap = config.Bootstrap{Snapshot: file}
	r.begins()
	r.settled()
	local := r.runner.paths.LocalFolder()
	if got := filesIn(local); slices.Contains(got, filepath.Join(local, filepath.Base(file))) {
		t.Errorf("got the local snapshots %q, want no link to the provider's file", got)
	}

	linked := kit.WriteFile(t, filepath.Join(local, filepath.Base(file)), "as an earlier release left it")
	r.Produce()
	r.makeLocalSnapshot()
	if kit.Exists(t, linked) || !kit.Exists(t, file) {
		t.Errorf("got the local snapshots %q, want the link removed, and the operator's file kept", filesIn(local))
	}
}

func TestSnapshotsOfAbandonedBlocksExpireFirst(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		lastBlock uint32
		wantBlock uint32
	}{
		"after a rollback":      {lastBlock: 30, wantBlock: 20},
		"with both in the log":  {lastBlock: 60, wantBlock: 50},
		"while it has no block": {lastBlock: 0, wantBlock: 50},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDataFolder(t)
			d.putLog("blocks/blocks", "a", 1, c.lastBlock)
			for age, block := range []uint32{20, 50} {
				name := fmt.Sprintf("snapshots/local/snapshot-%08x%056d.bin", block, 0)
				d.put(name, "snapshot")
				d.must(os.Chtimes(d.paths.Data(name), time.Time{}, time.Now().Add(-time.Duration(age)*time.Hour)))
			}
			d.data.ExpireSnapshots(1)
			if got := d.paths.LocalSnapshots(); len(got) != 1 || got[0].Num != c.wantBlock {
				t.Errorf("got %+v, want only the snapshot of block %d", got, c.wantBlock)
			}
		})
	}
}

func TestALateSnapshotIsExpectedAtTheHeadAfterPreHook(t *testing.T) {
	t.Parallel()
	r := producing(t)
	before := r.head(3).HeadNum
	next := *r.Cfg
	next.Backup.PreHook = r.File("pre", "#!/bin/sh\nuntil [ -e \"$0.done\" ]; do touch \"$0.began\"; sleep 0.05; done\n")
	r.updater.Configure(&next)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	result := make(chan error, 1)
	go func() {
		result <- r.runner.Snapshot(ctx, task(1, fsm.KindBackup, fsm.CopiesSnapshot, shotID), func(_ int, text string) {
			if strings.HasPrefix(text, "nodeos is writing") {
				cancel()
			}
		})
	}()
	kit.Await(t, noderig.Patience, "the hook", func() error {
		_, err := os.Stat(next.Backup.PreHook + ".began")
		return err
	})
	afterHook := r.head(r.head(before).HeadNum).HeadNum
	kit.WriteFile(t, next.Backup.PreHook+".done", "")
	if err := <-result; err == nil {
		t.Fatal("got a snapshot, want a canceled request")
	}
	if got := r.runner.backups.readRequest().Head; got < afterHook {
		t.Errorf("got a request at block %d, want %d or later", got, afterHook)
	}
}

func TestASnapshotBehindASymlinkIsKeptAsAFile(t *testing.T) {
	t.Parallel()
	d := newDataFolder(t)
	link := d.paths.Data("given", fmt.Sprintf("snapshot-%08x%056d.bin", 50, 0))
	d.put("given/download.bin", "state")
	d.must(os.Symlink("download.bin", link))
	d.must(d.data.KeepSnapshot(link, "ours"))
	got, err := os.ReadFile(filepath.Join(d.paths.LocalFolder(), filepath.Base(link)))
	if err != nil || string(got) != "state" {
		t.Errorf("got the local snapshot %q (%v), want the content of the link's target", got, err)
	}
}
