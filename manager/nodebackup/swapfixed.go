package nodebackup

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
	"roundtable/node"
)

// A folder of the node's data may be a separate mount (a faster disk, a tmpfs) or a link to one, which no rename can replace. Its contents are then
// moved in two steps that the journal distinguishes:
//
//   - until its name is in swap.Emptied, everything in the folder is former data, and so is everything in its folder aside.
//   - from then on everything in the folder is new data, and all former data is aside.
//
// The folder aside is inside the folder itself, and so on the same file system. New data may come from another file system: it is then copied, and
// the original stays until the swap is settled.

// asideWithin is the subfolder for former data in a folder that stays. nodeos and backups ignore it.
const asideWithin = ".aside"

// locate records which of a swap's folders no rename can replace, and what must not move with them. Folders that options
// put elsewhere count unless data comes in, which needs the default layout.
func (r *Runner) locate(s *swap) {
	l := r.nodeLayout()
	for _, path := range []string{
		l.Finalizers, l.Snapshots, l.Blocks, l.State, r.cfg().Node.ConfigDir, s.Snapshot, s.Genesis,
		r.data(asideFolder), r.data(sideFolder), r.data(imageFolder), r.data(node.LockName),
	} {
		if path != "" {
			s.Spared = append(s.Spared, resolved(path))
		}
	}
	for _, name := range s.names() {
		dir := r.data(name)
		if configured := map[string]string{"blocks": l.Blocks, "state": l.State}[name]; configured != "" && !s.bringsData() {
			dir = configured
		}
		all, _ := contentsOf(dir) // the move reports an error
		own, _ := s.contents(name, resolved(dir))
		if dir != r.data(name) || stays(dir) || len(own) < len(all) {
			s.fixAt(name, resolved(dir))
		}
	}
}

// bringsData reports whether folders are moved in. Otherwise nodeos makes them from a chain snapshot, a genesis or blocks.
func (s *swap) bringsData() bool { return s.Side != "" && s.Snapshot == "" }

// resolved is a path without links, if it exists.
func resolved(path string) string {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		return target
	}
	return path
}

// contents lists the entries of a folder that the swap replaces. Without new data that is only the state itself in the
// state's folder.
func (s *swap) contents(name, dir string) ([]string, error) {
	list, err := contentsOf(dir)
	onlyState := name == "state" && !s.bringsData()
	return slices.DeleteFunc(list, func(entry string) bool {
		path := filepath.Join(dir, entry)
		return entry == "lost+found" || onlyState && !node.IsStateFile(entry) ||
			slices.ContainsFunc(s.Spared, func(spared string) bool { return spared == path || within(spared, path) })
	}), err
}

func (s *swap) fixAt(name, dir string) {
	if s.Fixed == nil {
		s.Fixed = map[string]string{}
	}
	s.Fixed[name] = dir
}

// stays reports whether a path is a link to a folder or a mount point.
func stays(path string) bool {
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
	return info.IsDir() && (own.Attributes&unix.STATX_ATTR_MOUNT_ROOT != 0 || own.Dev_major != parent.Dev_major || own.Dev_minor != parent.Dev_minor)
}

// asideOf is where the former contents of a folder that stays are kept.
func (s *swap) asideOf(name string) string {
	return filepath.Join(s.Fixed[name], asideWithin, filepath.Base(s.Aside))
}

// empty moves the former contents of a folder aside.
func (r *Runner) empty(name string) error {
	dir, aside := r.swap.Fixed[name], r.swap.asideOf(name)
	if err := errors.Join(os.MkdirAll(aside, 0o755), r.sync(filepath.Dir(aside)), r.sync(dir)); err != nil {
		return err
	}
	list, err := r.swap.contents(name, dir)
	if err != nil {
		return err
	}
	for _, entry := range list {
		if err := r.move(filepath.Join(dir, entry), filepath.Join(aside, entry)); err != nil {
			return err
		}
	}
	next := *r.swap
	next.Emptied = append(slices.Clone(next.Emptied), name)
	return r.writeSwap(&next, "emptied "+name)
}

// refill moves the new contents of a folder in.
func (r *Runner) refill(name string) error {
	dir, side := r.swap.Fixed[name], filepath.Join(r.swap.Side, name)
	list, err := contentsOf(side)
	if err != nil {
		return err
	}
	for _, entry := range list {
		err := r.move(filepath.Join(side, entry), filepath.Join(dir, entry))
		if errors.Is(err, syscall.EXDEV) {
			err = backup.Image(context.Background(), backup.Source{Dir: side, Files: []string{entry}}, dir, nil)
			r.step("copy " + entry)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// restock puts the former contents of a folder back, as part of moveBack. It may be repeated.
func (r *Runner) restock(name string) error {
	s := r.swap
	dir, aside := s.Fixed[name], s.asideOf(name)
	if slices.Contains(s.Emptied, name) {
		list, err := s.contents(name, dir)
		if err != nil {
			return err
		}
		for _, entry := range list {
			at, to := filepath.Join(dir, entry), filepath.Join(s.Side, name, entry)
			if s.State == swapMoving && slices.Contains(s.New, name) && !exists(to) {
				if err := r.move(at, to); err != nil {
					return err
				}
			}
		}
		if err := r.clearAway(name); err != nil {
			return err
		}
		next := *s
		next.Emptied = slices.DeleteFunc(slices.Clone(next.Emptied), func(n string) bool { return n == name })
		if err := r.writeSwap(&next, "cleared "+name); err != nil {
			return err
		}
	}
	list, err := contentsOf(aside)
	if err != nil {
		return err
	}
	for _, entry := range list {
		if err := r.move(filepath.Join(aside, entry), filepath.Join(dir, entry)); err != nil {
			return err
		}
	}
	_ = os.Remove(aside)
	_ = os.Remove(filepath.Dir(aside)) // only if empty
	return nil
}

// contentsOf lists a folder without asideWithin; a missing folder is empty.
func contentsOf(dir string) (list []string, err error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		if e.Name() != asideWithin {
			list = append(list, e.Name())
		}
	}
	return list, err
}
