package versions

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"roundtable/internal/durable"
	"roundtable/internal/fsutil"
)

// Link installs an external folder as a version by symlinking versions/<tag> to it. It replaces neither the current
// version nor a real folder. It is idempotent and safe to interrupt at any point.
func (h *Home) Link(tag, folder string) error {
	if err := CheckTag(tag); err != nil {
		return err
	}
	if info, err := os.Stat(folder); err != nil || !info.IsDir() {
		return problem(ErrUnknown, "put the version there, with its run.toml, or specify the correct folder",
			"there is no folder %s for version %s", folder, tag).Because(err)
	}
	if err := durable.MkdirAll(h.versions()); err != nil {
		return homeError(h.dir, err)
	}
	unlock, err := h.lock()
	if err != nil {
		return err
	}
	defer unlock()
	existing, err := os.Readlink(h.folder(tag))
	current, _ := h.current()
	// A link that already leads to the folder is only ever replaced by a direct one: another might lead to itself.
	canShorten := err == nil && existing != folder && tag != current && fsutil.Resolve(folder) == folder
	switch {
	case sameFolder(h.folder(tag), folder) && !canShorten:
		return nil
	case tag == Genesis, errors.Is(err, unix.EINVAL):
		return problem(ErrInUse, "remove one of the two", "version %s is in %s, so %s is not used", tag, h.folder(tag), folder)
	case err == nil && tag == current:
		return problem(ErrInUse, "use a different tag for the new folder",
			"version %s is the current one and points to %s, not to %s", tag, existing, folder)
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return homeError(h.folder(tag), err)
	}
	tempLink := h.folder(tempLinkPrefix + tag) // not the staging folder, which another process may be using
	if err := os.RemoveAll(tempLink); err != nil {
		return homeError(tempLink, err)
	}
	if err := os.Symlink(folder, tempLink); err != nil {
		return homeError(tempLink, err)
	}
	h.step("symlink " + filepath.Base(tempLink))
	if err := os.Rename(tempLink, h.folder(tag)); err != nil {
		return homeError(h.folder(tag), err)
	}
	h.step("rename to " + tag)
	if err := durable.Sync(h.versions()); err != nil {
		return homeError(h.versions(), err)
	}
	h.step("sync versions")
	return nil
}
