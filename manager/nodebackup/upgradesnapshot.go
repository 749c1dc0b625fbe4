package nodebackup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"roundtable/cluster/control/operations"
	"roundtable/logkey"
	"roundtable/node"
)

// An older nodeos may be unable to read the state and the snapshots of a newer one. So the snapshot from before an upgrade
// is linked into a folder named after the version that wrote it, where the retention of local snapshots does not reach.

// upgradeFolder is below the local snapshots, and so belongs to their chain.
func (r *Runner) upgradeFolder() string { return filepath.Join(r.localFolder(), "before-upgrade") }

// upgradeFolders lists the folders of all versions, the most recently written first.
func (r *Runner) upgradeFolders() []string {
	var dirs []string
	written := map[string]int64{}
	for _, tag := range names(r.upgradeFolder()) {
		dir := filepath.Join(r.upgradeFolder(), tag)
		if info, err := os.Stat(dir); err == nil && info.IsDir() {
			dirs, written[dir] = append(dirs, dir), info.ModTime().UnixNano()
		}
	}
	slices.SortFunc(dirs, func(a, b string) int { return cmp.Compare(written[b], written[a]) })
	return dirs
}

// KeepForUpgrade makes a chain snapshot before the node changes its version, and keeps it for the way back.
func (r *Runner) KeepForUpgrade(ctx context.Context, order operations.UpgradeSnapshot) (f node.SnapshotFile, err error) {
	if order.Existing {
		f, err = r.newestUsable()
	} else {
		f, err = r.freshSnapshot(ctx)
	}
	if err != nil {
		return f, err
	}
	if order.Rebuild && r.stateRoom() != "" {
		return f, fmt.Errorf("%w: the new version needs a second state in %s, as large as the present one",
			errNoRoom, r.nodeLayout().State)
	}
	if filepath.Dir(f.Path) != r.localFolder() { // only those expire
		return f, nil
	}
	if f.Path, err = r.linkForUpgrade(f.Path, order); err != nil {
		return f, fmt.Errorf("keeping the chain snapshot: %w", err)
	}
	r.log.Info("chain snapshot kept for the way back", "version", order.From, "file", f.Path)
	return f, nil
}

func (r *Runner) newestUsable() (node.SnapshotFile, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	c, err := r.holds()
	if err != nil {
		return node.SnapshotFile{}, err
	}
	usable := r.usable(c)
	if len(usable) == 0 {
		return node.SnapshotFile{}, errors.New("no chain snapshot fits the block log")
	}
	return usable[0], nil
}

// freshSnapshot returns a local snapshot that is not older than the last irreversible block at the time of the call.
func (r *Runner) freshSnapshot(ctx context.Context) (node.SnapshotFile, error) {
	info, err := r.node.Client.Info(ctx)
	if err != nil {
		return node.SnapshotFile{}, fmt.Errorf("chain snapshot: %w", err)
	}
	if err := r.node.LockSnapshots(ctx); err != nil { // makeSnapshot would not wait for one in progress
		return node.SnapshotFile{}, err
	}
	r.node.Shooting.Unlock()
	if err := r.makeSnapshot(ctx); err != nil {
		return node.SnapshotFile{}, err
	}
	list := r.localSnapshots()
	if len(list) == 0 || list[0].Num < info.LIBNum {
		return node.SnapshotFile{}, errors.New("nodeos made no new chain snapshot (hint: try again)")
	}
	return list[0], nil
}

// linkForUpgrade links a snapshot into the folder of the present version and returns its new path. Once the link is on
// disk, it removes what is no longer needed: that version's earlier snapshots if this one is new, and the snapshots of
// versions that are further back than upgrade.keep reaches.
func (r *Runner) linkForUpgrade(path string, order operations.UpgradeSnapshot) (string, error) {
	dir := filepath.Join(r.upgradeFolder(), order.From)
	link := filepath.Join(dir, filepath.Base(path))
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	if err := os.Link(path, link); err != nil && !errors.Is(err, fs.ErrExist) {
		return "", err
	}
	if err := errors.Join(r.sync(dir), r.sync(r.upgradeFolder()), r.sync(r.localFolder())); err != nil {
		return "", err
	}
	var stale []string
	files, _ := os.ReadDir(dir) // what cannot be listed stays
	for _, f := range files {
		if ours, _ := filepath.Match("snapshot-*.bin", f.Name()); ours && !order.Existing && f.Name() != filepath.Base(link) {
			stale = append(stale, filepath.Join(dir, f.Name()))
		}
	}
	others := slices.DeleteFunc(r.upgradeFolders(), func(other string) bool {
		return other == dir || filepath.Base(other) == order.To
	})
	for _, old := range append(stale, others[min(len(others), r.cfg().Upgrade.Keep):]...) {
		if err := os.RemoveAll(old); err != nil {
			r.log.Warn("cannot delete an old chain snapshot", "file", old, logkey.Err, err)
		}
	}
	return link, nil
}
