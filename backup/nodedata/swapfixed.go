package nodedata

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"

	"roundtable/backup"
	"roundtable/chain/nodeargs"
	"roundtable/chain/nodefiles"
	"roundtable/internal/fsutil"
	"roundtable/node"
)

// A data folder may be a separate mount (a faster disk, a tmpfs) or a symlink to one, which cannot be replaced by
// renaming. Such a folder is called fixed. Its contents move in two phases, recorded in the journal:
//
//   - until its name is in Swap.Emptied, everything in the folder is previous data, and so is everything in its
//     set-aside folder.
//   - from then on everything in the folder is new data, and all previous data is set aside.
//
// The set-aside folder is inside the fixed folder, and so on the same file system. New data from another file system is
// copied, and the original is kept until the swap is committed.

// innerAsideFolder is the subfolder for previous data in a fixed folder. nodeos and backups ignore it.
const innerAsideFolder = ".aside"

// foldersByName returns the node's folders by their names in a swap. It omits a folder of strides that is not separate.
func (p Paths) foldersByName() map[string]string {
	d := p.Dirs()
	folders := map[string]string{
		"blocks": d.Blocks, "state": d.State, "state-history": d.StateHistory, tracesFolder: d.Traces,
	}
	if !fsutil.SamePath(d.RetainedBlocks, d.Blocks) {
		folders[retainedFolder] = d.RetainedBlocks
	}
	if d.RetainedHistory != "" &&
		!fsutil.InsideByName(nodefiles.Resolve(d.StateHistory), nodefiles.Resolve(d.RetainedHistory)) {
		folders[retainedHistoryFolder] = d.RetainedHistory
	}
	return folders
}

// sparedPaths returns the paths that a swap must not move along with a folder that contains them.
func (m *Mover) sparedPaths(s *Swap) (spared []string) {
	l := m.paths.Layout()
	paths := []string{
		l.Finalizers, l.Snapshots, l.Blocks, l.State, m.paths.Config().Node.ConfigDir, s.Snapshot, s.Genesis,
		m.paths.Data(AsideFolder), m.paths.Data(StagingFolder), m.paths.Data(ImageFolder),
		m.paths.Data(node.LockName),
	}
	folders := m.paths.foldersByName()
	for _, name := range append([]string{"state-history"}, optionalFolders...) {
		if folders[name] != m.paths.Data(name) { // it may be inside another of the node's folders
			paths = append(paths, folders[name])
		}
	}
	for _, path := range paths {
		if path != "" {
			spared = append(spared, nodefiles.Resolve(path))
		}
	}
	return spared
}

// recordFixedFolders records which of a swap's folders cannot be renamed, and which paths must never move.
func (m *Mover) recordFixedFolders(s *Swap) {
	folders := m.paths.foldersByName()
	s.Shared = folders["state"] != m.paths.Data("state")
	s.Spared = m.sparedPaths(s)
	for _, name := range s.names() {
		dir := folders[name]
		if name == "state-history" && !m.mayGetHistory(s, dir) {
			continue
		}
		resolved := nodefiles.Resolve(dir)
		all, _ := contentsOf(dir) // the move will report any error
		own, _ := s.contents(name, resolved)
		// A spared folder may be created later, even by the swap itself.
		enclosesSpared := slices.ContainsFunc(s.Spared, func(spared string) bool { return isBelow(resolved, spared) })
		if dir != m.paths.Data(name) || isMountOrLink(dir) || len(own) < len(all) || enclosesSpared {
			s.markFixed(name, resolved)
		}
	}
	if len(s.Only) > 0 {
		return
	}
	if dir := folders[retainedFolder]; dir != "" {
		s.markFixed(retainedFolder, nodefiles.Resolve(dir))
	}
	if dir := folders[retainedHistoryFolder]; dir != "" && m.mayGetHistory(s, dir) {
		s.markFixed(retainedHistoryFolder, nodefiles.Resolve(dir))
	}
	if s.isStaged(tracesFolder) {
		s.markFixed(tracesFolder, nodefiles.Resolve(folders[tracesFolder]))
	}
}

// mayGetHistory reports whether a folder for state history exists, or would be filled by the swap or by the node.
func (m *Mover) mayGetHistory(s *Swap, dir string) bool {
	return !fsutil.IsMissing(dir) || s.isStaged("state-history") ||
		nodeargs.HasPlugin(m.paths.Settings(), "state_history_plugin")
}

// isStaged reports whether the swap's new data has the named folder.
func (s *Swap) isStaged(name string) bool {
	return s.HasStagedData() && !fsutil.IsMissing(filepath.Join(s.Staging, name))
}

// HasStagedData reports whether the new folders come from Staging. Otherwise nodeos creates them from a chain snapshot,
// a genesis or blocks.
func (s *Swap) HasStagedData() bool { return s.Staging != "" && s.Snapshot == "" }

// contents lists the entries of a folder that the swap replaces. In the state folder, if no data is staged, those are
// only the state files.
func (s *Swap) contents(name, dir string) ([]string, error) {
	list, err := contentsOf(dir)
	onlyState := name == "state" && (!s.HasStagedData() || s.Shared)
	return slices.DeleteFunc(list, func(entry string) bool {
		path := filepath.Join(dir, entry)
		return entry == "lost+found" || (onlyState && !node.IsStateFile(entry)) ||
			slices.ContainsFunc(s.Spared, func(spared string) bool { return spared == path || isBelow(path, spared) })
	}), err
}

func (s *Swap) markFixed(name, dir string) {
	if s.Fixed == nil {
		s.Fixed = map[string]string{}
	}
	s.Fixed[name] = dir
}

// isMountOrLink reports whether a path is a mount point or a symlink to a folder. On error it returns false; the
// attempt to rename the path then reports it.
func isMountOrLink(path string) bool {
	info, err := os.Lstat(path)
	if err != nil {
		return false
	}
	if info.Mode()&os.ModeSymlink != 0 {
		info, err = os.Stat(path)
		return err == nil && info.IsDir()
	}
	var own, parent unix.Statx_t
	if unix.Statx(unix.AT_FDCWD, path, unix.AT_SYMLINK_NOFOLLOW, unix.STATX_TYPE, &own) != nil ||
		unix.Statx(unix.AT_FDCWD, filepath.Dir(path), 0, unix.STATX_TYPE, &parent) != nil {
		return false
	}
	otherDevice := own.Dev_major != parent.Dev_major || own.Dev_minor != parent.Dev_minor
	return info.IsDir() && (own.Attributes&unix.STATX_ATTR_MOUNT_ROOT != 0 || otherDevice)
}

// asideOf returns where the previous contents of a fixed folder are kept.
func (s *Swap) asideOf(name string) string {
	return filepath.Join(s.Fixed[name], innerAsideFolder, filepath.Base(s.Aside))
}

// emptyFixed moves the previous contents of a fixed folder aside.
func (m *Mover) emptyFixed(name string) error {
	dir, aside := m.swap.Fixed[name], m.swap.asideOf(name)
	if err := errors.Join(os.MkdirAll(aside, 0o755), m.sync(filepath.Dir(aside)), m.sync(dir)); err != nil {
		return err
	}
	list, err := m.swap.contents(name, dir)
	if err != nil {
		return err
	}
	for _, entry := range list {
		if err := m.move(filepath.Join(dir, entry), filepath.Join(aside, entry)); err != nil {
			return err
		}
	}
	next := *m.swap
	next.Emptied = append(slices.Clone(next.Emptied), name)
	return m.writeSwap(&next, "emptied "+name)
}

// fillFixed moves a fixed folder's new contents into place.
func (m *Mover) fillFixed(name string) error {
	dir := m.swap.Fixed[name]
	staging := filepath.Join(m.swap.Staging, name)
	list, err := contentsOf(staging)
	if err != nil {
		return err
	}
	for _, entry := range list {
		from := filepath.Join(staging, entry)
		to := filepath.Join(dir, entry)
		if fsutil.IsPresent(to) && len(filesIn(from)) == 0 {
			continue // an empty folder that the node has too, such as lost+found
		}
		err := m.move(from, to)
		if errors.Is(err, syscall.EXDEV) {
			err = backup.Image(context.Background(), backup.Source{Dir: staging, Files: []string{entry}}, dir, nil)
			m.step("copy " + entry)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// restoreFixed restores a fixed folder's previous contents, as part of moveBack. It is idempotent.
func (m *Mover) restoreFixed(name string) error {
	s := m.swap
	dir, aside := s.Fixed[name], s.asideOf(name)
	if slices.Contains(s.Emptied, name) {
		list, err := s.contents(name, dir)
		if err != nil {
			return err
		}
		for _, entry := range list {
			at := filepath.Join(dir, entry)
			to := filepath.Join(s.Staging, name, entry)
			if s.State == Moving && slices.Contains(s.New, name) && !fsutil.IsPresent(to) {
				if err := m.move(at, to); err != nil {
					return err
				}
			}
		}
		if err := m.clearNewData(name); err != nil {
			return err
		}
		next := *s
		next.Emptied = slices.DeleteFunc(slices.Clone(next.Emptied), func(n string) bool { return n == name })
		if err := m.writeSwap(&next, "cleared "+name); err != nil {
			return err
		}
	}
	list, err := contentsOf(aside)
	if err != nil {
		return err
	}
	for _, entry := range list {
		if err := m.move(filepath.Join(aside, entry), filepath.Join(dir, entry)); err != nil {
			return err
		}
	}
	_ = os.Remove(aside)
	_ = os.Remove(filepath.Dir(aside)) // only if empty
	return nil
}

// contentsOf lists a folder without innerAsideFolder; a missing folder is empty.
func contentsOf(dir string) (list []string, err error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		if e.Name() != innerAsideFolder {
			list = append(list, e.Name())
		}
	}
	return list, err
}
