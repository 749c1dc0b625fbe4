package nodedata

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"roundtable/chain/snapshotfile"
	"roundtable/internal/logkey"
	"roundtable/internal/textutil"
	"roundtable/node"
)

// ReclaimSnapshots removes the local chain snapshots if they are on dir's disk, except the newest, the one from the
// last upgrade, and those that a reader may need. It returns a description of what it removed, or "".
func (m *Mover) ReclaimSnapshots(dir string) (removed string, err error) {
	if !node.SameDisk(dir, m.paths.LocalFolder()) {
		return "", nil
	}
	upgrades := m.paths.UpgradeFolders()
	size, err := m.removeUpgradeSnapshots(upgrades[min(len(upgrades), 1):], upgradeGrace)
	for _, f := range m.surplusSnapshots(1) {
		if failed := os.Remove(f.Path); failed != nil {
			err = errors.Join(err, failed)
			continue
		}
		size += f.Size
	}
	if size > 0 {
		removed = fmt.Sprintf("old chain snapshots, %s", textutil.FormatSize(size))
	}
	return removed, err
}

// How long a pre-upgrade snapshot is kept: normally, and when disk space is low.
const (
	upgradeRetention = 30 * 24 * time.Hour
	upgradeGrace     = 24 * time.Hour
)

// ExpireUpgradeSnapshots removes old pre-upgrade snapshots. The latest is kept until a newer local snapshot can replace
// it.
func (m *Mover) ExpireUpgradeSnapshots() {
	folders := m.paths.UpgradeFolders()
	if len(folders) == 0 {
		return
	}
	if !m.hasReplacement(folders[0]) {
		folders = folders[1:]
	}
	if size, err := m.removeUpgradeSnapshots(folders, upgradeRetention); err != nil {
		m.log.Warn("cannot delete an old chain snapshot", logkey.Err, err)
	} else if size > 0 {
		m.log.Info("deleted expired chain snapshots from before upgrades", "bytes", size)
	}
}

// hasReplacement reports whether there is a local snapshot that is newer than pre-upgrade folder dir, in the same or an
// older format, so that the nodeos that wrote dir's snapshots can read it.
func (m *Mover) hasReplacement(dir string) bool {
	local := m.paths.LocalSnapshots()
	if len(local) == 0 || !modTime(local[0].Path).After(modTime(dir)) {
		return false
	}
	version := snapshotfile.Version(local[0].Path)
	return version != 0 && slices.ContainsFunc(filesIn(dir), func(f file) bool {
		return snapshotfile.Version(f.path) >= version
	})
}

// removeUpgradeSnapshots removes the folders older than age, and returns their size. After a rollback, the running
// version has a folder too. That folder is kept until hasReplacement is true, since the node may be unable to read any
// other snapshot.
func (m *Mover) removeUpgradeSnapshots(folders []string, age time.Duration) (size int64, err error) {
	for _, dir := range folders {
		if at := modTime(dir); at.IsZero() || m.now().Sub(at) < age {
			continue
		}
		if m.paths.mayBeRunning(filepath.Base(dir)) && !m.hasReplacement(dir) {
			continue
		}
		files := filesIn(dir)
		if failed := os.RemoveAll(dir); failed != nil {
			err = errors.Join(err, failed)
			continue
		}
		for _, f := range files {
			if f.info != nil {
				size += f.info.Size()
			}
		}
	}
	return size, err
}

// modTime returns when a file was written. On error it returns the zero time, and a folder of that age is kept.
func modTime(path string) time.Time {
	info, err := os.Stat(path)
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}

// ReclaimAside prunes set-aside data on dir's disk before it expires, but keeps anything that may be the only copy.
func (m *Mover) ReclaimAside(dir string) (removed string, err error) {
	for _, folder := range m.asideFolders() {
		if !node.SameDisk(dir, folder) {
			continue
		}
		for _, name := range Subfolders(folder) {
			path := filepath.Join(folder, name)
			if _, ok := m.droppable(path); !ok {
				continue
			}
			before := len(filesIn(path))
			err = errors.Join(err, m.prune(path, false))
			if len(filesIn(path)) < before {
				removed += " " + path
			}
		}
	}
	if removed != "" {
		removed = "the node's previous data in" + removed
	}
	return removed, err
}
