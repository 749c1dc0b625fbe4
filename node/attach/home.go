package attach

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"roundtable/chain/nodefiles"
	"roundtable/internal/durable"
	"roundtable/internal/fsutil"
	"roundtable/internal/instance"
)

// detachedMarker appears in the name of a detached home.
const detachedMarker = ".detached-"

// homeRenamed reports whether detach has renamed the home.
func (r *Record) homeRenamed() bool { return strings.Contains(filepath.Base(r.Home), detachedMarker) }

// makeHome creates the home's folder for the manager's user, and records what it already contains.
func (r *Record) makeHome() error {
	if err := os.MkdirAll(r.Home, 0o700); err != nil {
		return err
	}
	if earlier, err := ReadRecord(r.Home); err == nil {
		r.Found = earlier.Found
		r.Peers = earlier.Peers
	} else {
		entries, err := os.ReadDir(r.Home)
		if err != nil {
			return err
		}
		r.Found = nil
		for _, e := range entries {
			r.Found = append(r.Found, e.Name())
		}
	}
	if os.Geteuid() != 0 {
		return nil
	}
	info, err := os.Lstat(r.Home)
	if err != nil {
		return err
	}
	if owner, ok := info.Sys().(*syscall.Stat_t); ok && owner.Uid == 0 && info.Mode()&fs.ModeSymlink != 0 {
		return os.Chown(r.Home, r.Manager.UID, r.Manager.GID) // only root's symlinks are safe to follow
	}
	return os.Lchown(r.Home, r.Manager.UID, r.Manager.GID)
}

// retireHome removes what attach added to the system, and renames the home so that no manager uses it.
func (m *move) retireHome(ctx context.Context) error {
	ctx = context.WithoutCancel(ctx)
	r := m.r
	m.releaseData()
	last := Detached
	if m.keep && r.Step != Preparing && r.Step != Detached {
		last = Kept
	}
	if r.Retired == "" {
		r.Retired = filepath.Base(r.Home) + detachedMarker + m.Now().UTC().Format("20060102-150405")
	}
	if err := r.write(last); err != nil {
		return err
	}
	if !r.homeRenamed() { // after the rename, the unit and data may belong to a new manager
		if err := errors.Join(m.System.uninstall(ctx, r), r.dropDataLock()); err != nil {
			return err
		}
		standard := r.Home == instance.DefaultHome && r.Manager.Start == ""
		if err := r.renameHome(); err != nil {
			return err
		}
		if standard {
			_, _ = m.System.Run(ctx, "systemd-tmpfiles", "--create", "roundtable.conf") // empty home for a new member
		}
	}
	if last != Kept {
		return nil
	}
	err := r.installGuard() // the guard file and the drop-in contain the home's path
	if r.Owner.Unit != "" {
		err = errors.Join(err, m.System.blockUnit(ctx, r))
	}
	return err
}

// renameHome renames the home. If the home is a mount point or a symlink, or contains unrelated files, it stays in
// place and the manager's files move into a subfolder.
func (r *Record) renameHome() error {
	entries, err := os.ReadDir(r.Home)
	if err != nil {
		return err
	}
	var ours []string
	for _, e := range entries {
		if e.Name() != RecordName && !r.isUnrelatedEntry(e.Name()) {
			ours = append(ours, e.Name())
		}
	}
	ours = append(ours, RecordName) // move the record last, so that a retried detach can still find the home
	parent := filepath.Dir(r.Home)
	if info, err := os.Lstat(r.Home); err == nil && info.IsDir() && len(ours) == len(entries) {
		to := filepath.Join(parent, r.Retired)
		if asOwner(parent, func() error { return os.Rename(r.Home, to) }) == nil {
			r.Home = to
			return durable.Sync(parent)
		}
	}
	to := filepath.Join(r.Home, r.Retired)
	return r.Manager.asUser(func() error {
		if err := os.MkdirAll(to, 0o700); err != nil {
			return err
		}
		for _, name := range ours {
			if err := os.Rename(filepath.Join(r.Home, name), filepath.Join(to, name)); err != nil {
				return err
			}
		}
		from := r.Home
		r.Home = to
		return errors.Join(durable.Sync(to), durable.Sync(from))
	})
}

// isUnrelatedEntry reports whether an entry in the home does not belong to the manager: it predates the attach, is a
// detached home, or is needed by the old node.
func (r *Record) isUnrelatedEntry(name string) bool {
	if name == "lost+found" || strings.Contains(name, detachedMarker) || slices.Contains(r.Found, name) {
		return true
	}
	entry := filepath.Join(nodefiles.Resolve(r.Home), name)
	return slices.ContainsFunc([]string{r.Data, r.Config}, func(path string) bool {
		return fsutil.InsideByName(entry, nodefiles.Resolve(path))
	})
}
