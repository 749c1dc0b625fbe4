package runner

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/backup/nodedata"
	"roundtable/cluster/operations"
	"roundtable/node"
	"roundtable/test/kit"
	"roundtable/test/noderig"
)

// TestUpgradeAndWayBack: a version that cannot read the state starts from the snapshot taken before the switch. That
// snapshot outlasts the retention, and brings the old version back when it can read none of the newer ones.
func TestUpgradeAndWayBack(t *testing.T) {
	t.Parallel()
	r := producing(t)
	r.updater.KeepSnapshot = r.runner.KeepForUpgrade
	r.VersionFolder("v2.0.0", `exec "`+r.Bin+`" --sim-version v2.0.0 --sim-build other "$@"`, "")
	r.head(5)
	ctx := t.Context()
	if what, err := r.updater.SnapshotBefore(ctx, "v2.0.0"); err != nil ||
		!strings.Contains(what, "kept for a rollback") {
		t.Fatal(what, err)
	}
	if err := r.updater.Become(ctx, "v2.0.0", "", quiet); err != nil {
		t.Fatal(err)
	}
	r.Produce()
	for range r.Cfg.Node.SnapshotKeep + 1 {
		noderig.Must[string](t)(r.updater.SnapshotBefore(ctx, "genesis"))
	}
	kept := noderig.Must[[]string](t)(filepath.Glob(filepath.Join(r.runner.paths.UpgradeFolder(), "*", "*")))
	if len(kept) != 2 || filepath.Base(filepath.Dir(kept[0])) != "genesis" {
		t.Fatalf("kept are %q, want one of each version", kept)
	}
	for _, f := range r.runner.paths.LocalSnapshots() {
		if filepath.Base(f.Path) == filepath.Base(kept[0]) {
			t.Fatal("the retention has not reached the first snapshot")
		}
		if err := os.WriteFile(f.Path, []byte("a format of the future"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	noderig.Must[string](t)(r.runner.ReclaimAside(r.Cfg.Node.DataDir)) // the former state has expired
	before := noderig.Must[[]uint32](t)(r.blockNums())
	if err := r.updater.Become(ctx, "genesis", "", quiet); err != nil {
		t.Fatal(err, r.Said())
	}
	if after := noderig.Must[[]uint32](t)(r.blockNums()); after[0] != before[0] || after[1] < before[1] {
		t.Errorf("it had the blocks %v, and has %v", before, after)
	}
}

// Each version refuses the other's state. Leap also refuses the snapshots and the fork database of Spring.
func TestARollbackRebuildsTheStateAndKeepsTheLog(t *testing.T) {
	t.Parallel()
	for name, old := range map[string]string{"another build": "--sim-build=old", "Leap": "--sim-leap"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newBackupRig(t)
			r.Cfg.Node.Path = kit.WriteFileMode(t, filepath.Join(t.TempDir(), "nodeos"),
				"#!/bin/sh\nexec '"+r.Bin+"' "+old+` "$@"`, 0o700)
			r.Up()
			r.Produce()
			r.updater.KeepSnapshot = r.runner.KeepForUpgrade
			r.VersionFolder("v2.0.0", `exec "`+r.Bin+`" --sim-version v2.0.0 "$@"`, "")
			r.head(5)
			for _, tag := range []string{"v2.0.0", "genesis"} {
				noderig.Must[string](t)(r.updater.SnapshotBefore(t.Context(), tag))
				if err := r.updater.Become(t.Context(), tag, "", quiet); err != nil {
					t.Fatal(err, r.Said())
				}
				r.Produce()
				r.head(r.head(0).HeadNum + 4)
			}
			if got := noderig.Must[[]uint32](t)(r.blockNums()); got[0] != 1 {
				t.Errorf("got a log of the blocks %v, want it to begin at 1", got)
			}
			if got := r.Said(); strings.Contains(got, "trying the next one") {
				t.Errorf("got a snapshot that failed, want only readable ones to be tried:\n%s", got)
			}
		})
	}
}

// blockNums returns the first and the last block of the node's log.
func (r *rig) blockNums() ([]uint32, error) {
	c, err := r.runner.paths.Contents()
	return []uint32{c.First, c.Last}, err
}

// TestUpgradeSnapshotsExpire with their versions, but never those of the two versions of a switch.
func TestUpgradeSnapshotsExpire(t *testing.T) {
	r := newRig(t)
	r.Cfg.Upgrade.Keep = 1
	runner := r.filed()
	file := r.File("snapshot-1.bin", "state")
	for i, step := range []struct{ from, to, left string }{
		{"a", "b", "a"}, {"b", "c", "a b"}, {"c", "a", "a b c"}, {"a", "d", "a c"},
	} {
		link := noderig.Must[string](t)(runner.data.LinkForUpgrade(file, step.from, step.to, true))
		at := time.Unix(int64(i), 0)
		if err := os.Chtimes(filepath.Dir(link), at, at); err != nil {
			t.Fatal(err)
		}
		if got := nodedata.Subfolders(runner.paths.UpgradeFolder()); !slices.Equal(got, strings.Fields(step.left)) {
			t.Errorf("from %s to %s: %q are left, want %s", step.from, step.to, got, step.left)
		}
	}
}

// The bootstrap's snapshot is deleted as soon as the new version has made one of its own.
func TestARollbackFindsTheKeptSnapshotOfABootstrap(t *testing.T) {
	t.Parallel()
	r := producing(t)
	made := r.snapshotElsewhere()
	boot := r.runner.paths.BootSnapshot()
	kit.WriteFile(t, boot, kit.ReadFile(t, made))
	order := operations.UpgradeSnapshot{From: "v1.0.0", To: "v2.0.0", Existing: true}
	kept := noderig.Must[node.SnapshotFile](t)(r.runner.KeepForUpgrade(t.Context(), order))
	r.makeLocalSnapshot()
	got := r.survey().snapshots()
	if !slices.ContainsFunc(got, func(f node.SnapshotFile) bool { return f.Path == kept.Path }) {
		t.Errorf("got %v to rebuild from, want %s among them", got, kept.Path)
	}
}
