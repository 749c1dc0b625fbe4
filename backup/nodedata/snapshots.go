package nodedata

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"roundtable/chain/nodefiles"
	"roundtable/chain/snapshotfile"
	"roundtable/internal/durable"
	"roundtable/internal/fsutil"
	"roundtable/internal/logkey"
	"roundtable/node"
)

// KeepSnapshotsFor protects from deletion the newest local chain snapshot before each listed block, or the oldest
// snapshot while the list is unknown. Call it before Run.
func (m *Mover) KeepSnapshotsFor(blocks func() (list []uint32, known bool)) { m.readerNeeds = blocks }

// nodeosName matches the name that nodeos gives a chain snapshot.
var nodeosName = regexp.MustCompile(`^snapshot-([0-9a-f]{64})\.bin$`)

// SnapshotID returns the block id in a chain snapshot's name, or "" if nodeos would not name a file that way.
func SnapshotID(path string) string {
	match := nodeosName.FindStringSubmatch(filepath.Base(path))
	if match == nil {
		return ""
	}
	return match[1]
}

// surplusSnapshots returns the local chain snapshots that may be deleted. keep is how many of the newest to retain.
func (m *Mover) surplusSnapshots(keep int) []node.SnapshotFile {
	list := m.paths.LocalSnapshots()
	if len(list) == 0 {
		return nil
	}
	surplus := append(m.unneededSnapshots(list, keep), m.unlistedSnapshots()...)
	swap, _ := m.Unsettled() // each start loads its snapshot again
	return slices.DeleteFunc(surplus, func(f node.SnapshotFile) bool { return f.Path == swap.Snapshot })
}

// unlistedSnapshots returns the links to providers' files that earlier releases left among the local chain snapshots.
func (m *Mover) unlistedSnapshots() (unlisted []node.SnapshotFile) {
	dir := m.paths.LocalFolder()
	configured := nodefiles.Resolve(m.paths.Config().Bootstrap.Snapshot)
	entries, _ := os.ReadDir(dir) // on error, the files are kept
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		if !isSnapshotName(e.Name()) || SnapshotID(path) != "" || nodefiles.Resolve(path) == configured {
			continue
		}
		if info, err := e.Info(); err == nil && info.Mode().IsRegular() {
			unlisted = append(unlisted, node.SnapshotFile{Path: path, Size: info.Size()})
		}
	}
	return unlisted
}

// unneededSnapshots returns those in list, which is sorted newest first, that neither keep nor a reader retains.
func (m *Mover) unneededSnapshots(list []node.SnapshotFile, keep int) []node.SnapshotFile {
	old := slices.Clone(list[min(len(list), max(keep, 1)):])
	if m.readerNeeds == nil {
		return old
	}
	blocks, known := m.readerNeeds()
	if !known {
		return old[:max(len(old)-1, 0)]
	}
	for _, block := range blocks {
		if needed, ok := NewestBefore(list, block); ok {
			old = slices.DeleteFunc(old, func(f node.SnapshotFile) bool { return f.Path == needed.Path })
		}
	}
	return old
}

// SurplusBytes returns the space that ExpireSnapshots(1) would free. A snapshot that has another hard link frees none.
// On error a file frees none either.
func (m *Mover) SurplusBytes() (bytes int64) {
	for _, f := range m.surplusSnapshots(1) {
		var st syscall.Stat_t
		if syscall.Stat(f.Path, &st) == nil && st.Nlink == 1 {
			bytes += f.Size
		}
	}
	return bytes
}

// NewestBefore returns the newest snapshot before a block. list must be sorted newest first.
func NewestBefore(list []node.SnapshotFile, block uint32) (node.SnapshotFile, bool) {
	for _, f := range list {
		if f.Num != 0 && f.Num < block {
			return f, true
		}
	}
	return node.SnapshotFile{}, false
}

// PlaceBootSnapshot creates the file Paths.BootSnapshot, which the write callback must fill and sync. The file has a
// temporary name until it is complete.
func (m *Mover) PlaceBootSnapshot(write func(*os.File) error) error {
	to := m.paths.BootSnapshot()
	part := to + partSuffix
	f, err := os.Create(part)
	if err != nil {
		return err
	}
	if err = errors.Join(write(f), f.Close()); err == nil {
		err = m.move(part, to)
	}
	if err != nil {
		return errors.Join(err, os.Remove(part))
	}
	return nil
}

// PlaceSnapshot moves a source's chain snapshot to a path in nodeos' folder for them. It fails with syscall.EXDEV if
// that is on another file system.
func (m *Mover) PlaceSnapshot(from, to string) error {
	if err := m.MakeFolder(filepath.Dir(to)); err != nil {
		return err
	}
	return m.move(from, to)
}

// partSuffix marks the bootstrap's snapshot while it is being written.
const partSuffix = ".part"

// DropPartialBootSnapshot deletes the file that a process killed in PlaceBootSnapshot has left, if any.
func (m *Mover) DropPartialBootSnapshot() error {
	if err := os.Remove(m.paths.BootSnapshot() + partSuffix); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// DeleteSnapshot deletes a chain snapshot that Roundtable requested from nodeos, or Paths.BootSnapshot. It refuses any
// other kind of file name.
func (m *Mover) DeleteSnapshot(path string) error {
	if !isSnapshotName(filepath.Base(path)) && path != m.paths.BootSnapshot() {
		return fmt.Errorf("refusing to delete %s: it is not a chain snapshot", path)
	}
	return os.Remove(path)
}

func isSnapshotName(name string) bool {
	return strings.HasPrefix(name, "snapshot-") && strings.HasSuffix(name, ".bin")
}

// DropLeftovers deletes the unfinished chain snapshots of a stopped node.
func (m *Mover) DropLeftovers(l node.Layout) error {
	_, err := l.DropLeftovers()
	return err
}

// chainFile in Paths.LocalFolder holds the chain id of the snapshots.
const chainFile = "chain"

// ExpireSnapshots deletes local chain snapshots, except those that a reader may need. keep is how many of the newest to
// retain.
func (m *Mover) ExpireSnapshots(keep int) {
	for _, f := range m.surplusSnapshots(keep) {
		if err := os.Remove(f.Path); err != nil {
			m.log.Warn("cannot delete an old chain snapshot", "file", f.Path, logkey.Err, err)
		}
	}
}

// KeepSnapshot links a chain snapshot into the local folder, and sets aside any snapshots of another chain. It fails if
// the snapshot is on another file system.
func (m *Mover) KeepSnapshot(path, chainID string) error {
	dir := m.paths.LocalFolder()
	if err := m.sync(path); err != nil { // nodeos does not, and a local snapshot must never be incomplete
		return err
	}
	if err := m.claimLocalFolder(chainID, filepath.Base(path)); err != nil {
		return err
	}
	to := filepath.Join(dir, filepath.Base(path))
	if err := os.Link(nodefiles.Resolve(path), to); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return errors.Join(m.sync(dir), m.sync(filepath.Dir(dir)))
}

// LinkForUpgrade links a snapshot into the old version's folder and returns its new path. Once the link is on disk, it
// removes other versions' folders in excess of upgrade.keep and, if fresh is true, the old version's earlier snapshots.
// The new version's snapshots are always kept.
func (m *Mover) LinkForUpgrade(path, from, to string, fresh bool) (string, error) {
	dir := filepath.Join(m.paths.UpgradeFolder(), from)
	link := filepath.Join(dir, filepath.Base(path))
	if _, id := snapshotfile.Block(path); id != "" && SnapshotID(path) == "" { // a rollback finds only nodeos' names
		link = filepath.Join(dir, "snapshot-"+id+".bin")
	}
	for _, needed := range []string{to, from} { // neither folder may expire during the switch
		_ = os.Chtimes(filepath.Join(m.paths.UpgradeFolder(), needed), time.Time{}, time.Now().Add(-time.Second))
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	if err := os.Link(path, link); err != nil && !errors.Is(err, fs.ErrExist) {
		return "", err
	}
	if err := errors.Join(m.sync(dir), m.sync(m.paths.UpgradeFolder()), m.sync(m.paths.LocalFolder())); err != nil {
		return "", err
	}
	var stale []string
	files, _ := os.ReadDir(dir) // on error, the files are kept
	for _, f := range files {
		if fresh && isSnapshotName(f.Name()) && f.Name() != filepath.Base(link) {
			stale = append(stale, filepath.Join(dir, f.Name()))
		}
	}
	others := slices.DeleteFunc(m.paths.UpgradeFolders(), func(other string) bool {
		return other == dir || filepath.Base(other) == to
	})
	for _, old := range append(stale, others[min(len(others), m.paths.Config().Upgrade.Keep):]...) {
		if err := os.RemoveAll(old); err != nil {
			m.log.Warn("cannot delete an old chain snapshot", "file", old, logkey.Err, err)
		}
	}
	return link, nil
}

// claimLocalFolder records the chain of the local snapshots, after setting aside those of another chain. newName is the
// file name of a snapshot that is known to be of this chain.
func (m *Mover) claimLocalFolder(chainID, newName string) error {
	dir := m.paths.LocalFolder()
	known, err := os.ReadFile(filepath.Join(dir, chainFile))
	if err == nil && string(known) == chainID {
		return nil
	}
	recorded := !errors.Is(err, fs.ErrNotExist)
	// An unreadable record says nothing about the chain. Nor does an empty one, which earlier releases could leave.
	unknown := recorded && (err != nil || len(known) == 0)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	var foreign []string
	// an upgrade may precede the first local snapshot
	if recorded && !unknown && !fsutil.IsMissing(m.paths.UpgradeFolder()) {
		foreign = append(foreign, filepath.Base(m.paths.UpgradeFolder()))
	}
	for _, f := range m.paths.LocalSnapshots() {
		name := filepath.Base(f.Path)
		mayBeOurs := unknown && !snapshotfile.OfOtherChain(f.Path, chainID)
		if name != newName && !mayBeOurs {
			foreign = append(foreign, name)
		}
	}
	if err := m.setAside(dir, foreign, filepath.Join(dir, innerAsideFolder, m.asideName(suffixFound))); err != nil {
		return err
	}
	return durable.Write(filepath.Join(dir, chainFile), []byte(chainID))
}
