package attach

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"roundtable/internal/durable"
	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/internal/instance"
)

// Allow transfers ownership of a folder to the owner of a home, and makes it writable in the sandbox of the home's
// unit, as Attach does for nodeos' folders. It succeeds only after a test write from that sandbox. It needs root.
//
// A folder that belongs to another user keeps its owner. Allow accepts it only if files that the service creates there
// get that owner too, as on a share that maps all hosts to one user. Otherwise hosts could not read each other's files.
//
// If the home is a link, Allow also prepares the unit for that. To do only this, pass the home as the folder.
func (s *System) Allow(ctx context.Context, home, dir string) error {
	name := instance.Of(home)
	if err := s.followHome(ctx, home); err != nil {
		return err
	}
	info, err := os.Stat(home)
	if err != nil {
		return err
	}
	uid, _ := ownerOf(info)
	if fsutil.SamePath(dir, home) {
		return s.checkHomeWritable(ctx, home, int(uid))
	}
	owner, err := chownFolder(dir, info)
	if err != nil {
		return err
	}
	var text strings.Builder
	unit := service{home: name.Home(), writes: []string{dir}, proc: s.Proc}
	if mounts := unit.mountUnits(); len(mounts) > 0 {
		fmt.Fprintf(&text, "[Unit]\nAfter=%s\n", strings.Join(mounts, " "))
	}
	text.WriteString("[Service]\n")
	for _, d := range unit.sandbox() {
		fmt.Fprintf(&text, "%s=%s\n", d.key, strings.ReplaceAll(d.value, "%", "%%"))
	}
	dropIn := fmt.Sprintf("%s/allow-%.4x.conf", name.DropInDir(), sha256.Sum256([]byte(dir)))
	_, err = os.Stat(filepath.Join(s.Etc, dropIn))
	isNew := err != nil
	if err := s.install(ctx, map[string]string{dropIn: text.String()}); err != nil {
		return err
	}
	err = s.checkWritable(ctx, allowedFolder{dir: dir, home: home, owner: int(owner), service: int(uid)})
	if err != nil && isNew {
		removeErr := durable.Remove(filepath.Join(s.Etc, dropIn))
		_, reloadErr := s.Run(ctx, "systemctl", "daemon-reload")
		return errors.Join(err, removeErr, reloadErr)
	}
	return err
}

// checkHomeWritable checks that the service can write behind a home's link. systemd itself sees to a plain home.
func (s *System) checkHomeWritable(ctx context.Context, home string, uid int) error {
	if !fsutil.IsLink(home) {
		return nil
	}
	return s.checkWritable(ctx, allowedFolder{dir: home, home: home, owner: uid, service: uid})
}

// allowedFolder is a folder that a home's service must write to.
type allowedFolder struct {
	dir, home      string
	owner, service int // UIDs
}

// checkWritable checks that the service can write to a folder as the folder's owner.
func (s *System) checkWritable(ctx context.Context, f allowedFolder) error {
	name := instance.Of(f.home)
	unit, err := s.Run(ctx, "systemctl", "cat", name.Unit())
	sandbox := executionDirectives(name, unit)
	if err != nil || len(sandbox) == 0 {
		return &Problem{"systemd has no usable " + name.Unit(), "install the package, and repeat the command"}
	}
	writesAs, err := s.tryWrite(ctx, name, sandbox, f.dir)
	if f.owner != f.service && writesAs != strconv.Itoa(f.owner) {
		return s.uidMismatchError(ctx, f)
	}
	return err
}

// tryWrite creates a file in a folder, as a unit's user and in its sandbox. It returns the new file's UID.
func (s *System) tryWrite(ctx context.Context, name instance.Name, sandbox []directive, dir string) (string, error) {
	args := append(transientUnit(sandbox), "/bin/sh", "-c", `f=$$(mktemp -p "$$0") && ls -n "$$f" && rm "$$f"`,
		strings.ReplaceAll(dir, "$", "$$"))
	listing, err := s.Run(ctx, "systemd-run", args...)
	if err != nil {
		_, output, _ := strings.Cut(err.Error(), "\n") // the first line repeats all sandbox options
		return "", &Problem{
			fmt.Sprintf("%s cannot write to %s: %s", name.Unit(), dir, strings.TrimSpace(output)),
			"the service's user must be able to enter every parent folder, and the disk must be writable; " +
				"or choose another folder",
		}
	}
	var mode, links, uid string
	_, _ = fmt.Sscan(listing, &mode, &links, &uid) // an unknown UID matches no owner
	return uid, nil
}

// chownFolder transfers ownership of a new or empty folder to the owner of a home, unless a non-root user already owns
// it. It returns the folder's owner.
func chownFolder(dir string, home fs.FileInfo) (owner uint32, err error) {
	uid, gid := ownerOf(home)
	existing, err := os.Stat(dir)
	if err == nil && existing.IsDir() {
		owner, _ = ownerOf(existing)
		if owner == uid {
			return owner, nil
		}
	}
	if err := durable.Walk(dir, func(at string, info fs.FileInfo) error {
		isForeignFolder := owner != 0 && os.SameFile(info, existing)   // left unchanged
		if other, _ := ownerOf(info); other != 0 && !isForeignFolder { // its owner could swap in a symlink
			return &Problem{at + " does not belong to root", "choose a folder whose parent folders belong to root"}
		}
		if owner == 0 && !onlyRootWrites(info) && !os.SameFile(info, existing) { // and so could any other writer
			return &Problem{"other users may write to " + at, "chmod go-w " + hint.Quote(at) + ", or choose another folder"}
		}
		return nil
	}); err != nil || owner != 0 {
		return owner, err
	}
	if err := mkdirWorldReadable(dir); err != nil {
		return 0, err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return 0, err
	}
	if slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() != "lost+found" }) {
		return 0, &Problem{dir + " is not empty", "choose a new folder, or give this one to the home's owner with chown -R"}
	}
	return uid, errors.Join(os.Chown(dir, int(uid), int(gid)), durable.Sync(dir))
}

// mkdirWorldReadable creates the missing folders of a path so that all users can enter them, regardless of the umask.
func mkdirWorldReadable(dir string) error {
	existing := fsutil.NearestExisting(dir)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for created := dir; created != existing; created = filepath.Dir(created) {
		if err := errors.Join(os.Chmod(created, 0o755), durable.Sync(created), durable.Sync(filepath.Dir(created))); err != nil {
			return err
		}
	}
	return nil
}
