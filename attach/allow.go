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
	"strings"

	"roundtable/durable"
	"roundtable/internal/feature/instance"
	"roundtable/internal/lib/fsutil"
)

// Allow gives a folder to the owner of a home, and opens it in the sandbox of the home's unit, as Attach does for
// nodeos' folders. It succeeds only if a process in that sandbox has written there. It needs root.
func (s *System) Allow(ctx context.Context, home, dir string) error {
	name := instance.Of(home)
	info, err := os.Stat(home)
	if err != nil {
		return err
	}
	if err := giveFolder(dir, info); err != nil {
		return err
	}
	var text strings.Builder
	text.WriteString("[Service]\n")
	for _, d := range (service{home: name.Home(), writes: []string{dir}, proc: s.Proc}).sandbox() {
		fmt.Fprintf(&text, "%s=%s\n", d.key, strings.ReplaceAll(d.value, "%", "%%"))
	}
	dropIn := fmt.Sprintf("%s/allow-%.4x.conf", name.DropInDir(), sha256.Sum256([]byte(dir)))
	_, err = os.Stat(filepath.Join(s.Etc, dropIn))
	isNew := err != nil
	if err := s.install(ctx, map[string]string{dropIn: text.String()}); err != nil {
		return err
	}
	err = s.tryWriting(ctx, name, dir)
	if err != nil && isNew {
		removeErr := os.Remove(filepath.Join(s.Etc, dropIn))
		_, reloadErr := s.Run(ctx, "systemctl", "daemon-reload")
		return errors.Join(err, removeErr, reloadErr)
	}
	return err
}

// tryWriting creates a file in a folder, as a unit's user and in its sandbox.
func (s *System) tryWriting(ctx context.Context, name instance.Name, dir string) error {
	unit, err := s.Run(ctx, "systemctl", "cat", name.Unit())
	sandbox := executionDirectives(name, unit)
	if err != nil || len(sandbox) == 0 {
		return &Problem{"systemd does not show " + name.Unit(), "install the package, and repeat the command"}
	}
	args := append(transientUnit(sandbox), "/bin/sh", "-c", `f=$$(mktemp -p "$$0") && rm "$$f"`,
		strings.ReplaceAll(dir, "$", "$$"))
	if _, err := s.Run(ctx, "systemd-run", args...); err != nil {
		_, output, _ := strings.Cut(err.Error(), "\n") // the first line has the whole sandbox
		return &Problem{
			fmt.Sprintf("%s cannot write to %s: %s", name.Unit(), dir, strings.TrimSpace(output)),
			"the service's user must be able to enter each folder above it, and its disk must be writable; " +
				"or choose another folder",
		}
	}
	return nil
}

// giveFolder gives a new or empty folder to the owner of a home.
func giveFolder(dir string, home fs.FileInfo) error {
	uid, gid := ownerOf(home)
	if info, err := os.Stat(dir); err == nil && info.IsDir() {
		if owner, _ := ownerOf(info); owner == uid {
			return nil
		}
	}
	if err := durable.Walk(dir, func(at string, info fs.FileInfo) error {
		if owner, _ := ownerOf(info); owner != 0 { // its owner could turn it into a link to anywhere
			return &Problem{at + " does not belong to root", "choose a folder below one that root owns"}
		}
		return nil
	}); err != nil {
		return err
	}
	if err := mkdirWorldReadable(dir); err != nil {
		return err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() != "lost+found" }) {
		return &Problem{dir + " is not empty", "choose a new folder, or give this one to the home's owner with chown -R"}
	}
	return os.Chown(dir, int(uid), int(gid))
}

// mkdirWorldReadable creates the missing folders of a path so that all users can enter them, whatever the umask is.
func mkdirWorldReadable(dir string) error {
	existing := fsutil.NearestExisting(dir)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for made := dir; made != existing; made = filepath.Dir(made) {
		if err := os.Chmod(made, 0o755); err != nil {
			return err
		}
	}
	return nil
}
