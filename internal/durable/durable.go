// Package durable writes small files that must survive a crash: keys, certificates, configurations.
//
// Writes are atomic, even across a machine crash, and only the owner may read the files. Root writes only to paths that
// no other user can redirect, because otherwise a folder's owner could swap in a symlink just before root writes or
// chowns a file. The package never appends, and never keeps a file open.
package durable

import (
	"fmt"
	"os"
	"path/filepath"
)

// Write replaces a file. A missing folder is created, accessible only to the owner.
func Write(path string, data []byte) error {
	return write(path, data, os.Rename)
}

// Create writes a new file. If it exists, Create changes nothing and returns fs.ErrExist.
func Create(path string, data []byte) error {
	return write(path, data, func(temporary, path string) error {
		if err := os.Link(temporary, path); err != nil { // unlike a rename, a link never overwrites
			return err
		}
		return os.Remove(temporary)
	})
}

// write fills a temporary file in the target's folder, then calls place to move it.
func write(path string, data []byte, place func(temporary, path string) error) (err error) {
	dir := filepath.Dir(path)
	if err := makeAllSynced(dir); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	f, err := os.CreateTemp(dir, "."+filepath.Base(path)+".*") // 0600
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	defer func() {
		if err != nil {
			_ = f.Close()
			_ = os.Remove(f.Name())
			err = fmt.Errorf("write %s: %w", path, err)
		}
	}()
	if _, err = f.Write(data); err != nil {
		return err
	}
	if err = f.Sync(); err != nil {
		return err
	}
	if err = f.Close(); err != nil {
		return err
	}
	if err = place(f.Name(), path); err != nil {
		return err
	}
	return Sync(dir)
}

// MkdirAll durably creates a folder and its missing parents, accessible only to the owner. When run as root, it returns
// ErrForeign inside another user's folder.
func MkdirAll(dir string) error {
	if err := makeAllSynced(dir); err != nil {
		return fmt.Errorf("make %s: %w", dir, err)
	}
	return nil
}

func makeAllSynced(dir string) error {
	missing := dir
	for { // find the nearest existing ancestor; its parents need no sync
		if _, err := os.Lstat(missing); err == nil || missing == filepath.Dir(missing) {
			break
		}
		missing = filepath.Dir(missing)
	}
	if err := makeAll(dir); err != nil {
		return err
	}
	for at := filepath.Clean(dir); at != filepath.Clean(missing); {
		at = filepath.Dir(at)
		if err := Sync(at); err != nil {
			return err
		}
	}
	return nil
}

func makeAll(dir string) error {
	if err := checkOwnership(dir); err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return checkOwnership(dir) // another user may have created it first, as in /tmp
}

// Remove deletes a file, so that it does not come back after a crash. It fails as os.Remove does.
func Remove(path string) error {
	if err := os.Remove(path); err != nil {
		return err
	}
	return Sync(filepath.Dir(path))
}

// Sync makes the creations, renames and removals in a folder durable, or else a file's content, mode and owner.
func Sync(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer d.Close()
	return d.Sync()
}
