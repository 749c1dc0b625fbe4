package store

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// readerModes maps the values of readable_by to permission bits.
var readerModes = map[string]fs.FileMode{"": 0, "owner": 0, "group": 0o040, "all": 0o044}

// shareFolders lets the readable_by users reach dir, which is the root or below it. The folders may be older than that
// setting, so the objects in them are shared too. The files in the root are not, as they may be somebody else's.
func (f *folder) shareFolders(ctx context.Context, dir string) error {
	if f.shared == 0 {
		return nil
	}
	for ; dir != f.root; dir = filepath.Dir(dir) {
		if err := f.shareWithObjects(ctx, dir); err != nil {
			return err
		}
	}
	return f.share(f.root)
}

// shareWithObjects shares a folder after its objects, so that its mode shows whether the work is done.
func (f *folder) shareWithObjects(ctx context.Context, dir string) error {
	info, err := os.Stat(dir)
	if err != nil {
		return err
	}
	if f.sharedMode(info) == info.Mode() {
		return nil
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		noteProgress(ctx)
		if !entry.Type().IsRegular() || !validName(entry.Name()) {
			continue
		}
		if err := f.share(filepath.Join(dir, entry.Name())); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return f.share(dir)
}

// share gives the readable_by users access to a file or folder.
func (f *folder) share(path string) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	if mode := f.sharedMode(info); mode != info.Mode() {
		return os.Chmod(path, mode)
	}
	return nil
}

// sharedMode returns the mode that a file or folder should have. What another user owns is that user's to share. The
// setgid bit stays, because it makes new files inherit the folder's group.
func (f *folder) sharedMode(info fs.FileInfo) fs.FileMode {
	if s, ok := info.Sys().(*syscall.Stat_t); ok && int(s.Uid) != os.Geteuid() {
		return info.Mode()
	}
	if info.IsDir() {
		return info.Mode() | f.shared | f.shared>>2
	}
	return info.Mode() | f.shared
}
