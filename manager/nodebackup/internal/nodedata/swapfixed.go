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
	"roundtable/internal/antelope/nodedirs"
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

// recordFixedFolders records which of a swap's folders cannot be renamed, and which paths must never move.
func (m *Mover) recordFixedFolders(s *Swap) {
	l := m.paths.Layout()
	s.Shared = l.State != m.paths.Data("state")
	for _, path := range []string{
		l.Finalizers, l.Snapshots, l.Blocks, l.State, m.paths.Config().Node.ConfigDir, s.Snapshot, s.Genesis,
		m.paths.Data(AsideFolder), m.paths.Data(StagingFolder), m.paths.Data(ImageFolder),
		m.paths.Data(node.LockName),
	} {
		if path != "" {
			s.Spared = append(s.Spared, nodedirs.Resolve(path))
		}
	}
	names := s.names()
	if len(s.Only) == 0 && l.Retained != l.Blocks {
		s.markFixed(retainedFolder, nodedirs.Resolve(l.Retained))
		s.Spared = append(s.Spared, s.Fixed[retainedFolder]) // it may be inside the blocks folder
	}
	for _, name := range names {
		dir := map[string]string{"blocks": l.Blocks, "state": l.State, "state-history": m.paths.history()}[name]
		if name == "state-history" && !Exists(dir) {
			continue
		}
		all, _ := contentsOf(dir) // the move will report any error
		own, _ := s.contents(name, nodedirs.Resolve(dir))
		if dir != m.paths.Data(name) || isMountOrLink(dir) || len(own) < len(all) {
			s.markFixed(name, nodedirs.Resolve(dir))
		}
	}
}

// hasStagedData reports whether the new folders come from Staging. Otherwise nodeos creates them from a chain snapshot,
// a genesis or blocks.
func (s *Swap) hasStagedData() bool { return s.Staging != "" && s.Snapshot == "" }

// contents lists the entries of a folder that the swap replaces. In the state folder, if no data is staged, those are
// only the state files.
func (s *Swap) contents(name, dir string) ([]string, error) {
	list, err := contentsOf(dir)
	onlyState := name == "state" && (!s.hasStagedData() || s.Shared)
	return slices.DeleteFunc(list, func(entry string) bool {
		path := filepath.Join(dir, entry)
		return entry == "lost+found" || onlyState && !node.IsStateFile(entry) ||
			slices.ContainsFunc(s.Spared, func(spared string) bool { return spared == path || within(spared, path) })
	}), err
}

func (s *Swap) markFixed(name, dir string) {
	if s.Fixed == nil {
		s.Fixed = map[string]string{}
	}
	s.Fixed[name] = dir
}

// isMountOrLink reports whether a path is a mount point or a symlink to a folder.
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
	dir, staging := m.swap.Fixed[name], filepath.Join(m.swap.Staging, name)
	list, err := contentsOf(staging)
	if err != nil {
		return err
	}
	for _, entry := range list {
		err := m.move(filepath.Join(staging, entry), filepath.Join(dir, entry))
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
			at, to := filepath.Join(dir, entry), filepath.Join(s.Staging, name, entry)
			if s.State == Moving && slices.Contains(s.New, name) && !Exists(to) {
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
