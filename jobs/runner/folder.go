package runner

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"roundtable/fsm"
	"roundtable/internal/fsutil"
)

// prepareFolder creates the job's folder if the attempt needs it, and checks the free space there.
func (a *attempt) prepareFolder() error {
	if !a.job.Spec.HasProgram && a.work.Space == 0 {
		return nil
	}
	if err := os.MkdirAll(a.dir, 0o700); err != nil {
		return fmt.Errorf("cannot create the job's folder: %w", err)
	}
	if a.work.Space == 0 {
		return nil
	}
	free, err := fsutil.Available(a.dir)
	if errors.Is(err, fsutil.ErrUnknownSpace) { // never measurable, so only a write can tell
		return nil
	}
	if err != nil {
		return fmt.Errorf("cannot determine the free space in %s: %w", a.dir, err)
	}
	if free < a.work.Space {
		const mib = 1 << 20
		return fmt.Errorf("not enough disk space: the job needs %d MiB, and %s has %d MiB free",
			(a.work.Space-1)/mib+1, a.dir, free/mib)
	}
	return nil
}

// statItemFiles checks that the items with a path are files in dir, syncs them, and sets their clean paths and
// actual sizes.
func statItemFiles(dir string, items []fsm.Item) error {
	for i := range items {
		if item := &items[i]; item.Member != "" {
			if err := statItemFile(dir, item); err != nil {
				return fmt.Errorf("item %d is not a file in the job's folder: %w", i+1, withoutPath(err))
			}
		}
	}
	return nil
}

// withoutPath returns the cause of an error about an item's file. The reason of a failure is public, and the item's
// path is not.
func withoutPath(err error) error {
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		return withoutPath(failed.Err)
	}
	return err
}

func statItemFile(dir string, item *fsm.Item) error {
	path := filepath.Clean(item.Place)
	if relative, _ := fsutil.Inside(dir, path); relative != "" && filepath.IsAbs(path) {
		path = relative
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }()
	info, err := root.Lstat(path)
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() {
		return errors.New("it is a folder, a link or a special file")
	}
	item.Place, item.Size = path, uint64(info.Size())
	return syncItemFile(root, path)
}

// syncItemFile makes a file that a job has written durable, with its name, before the cluster lists it.
func syncItemFile(root *os.Root, path string) error {
	for ; ; path = filepath.Dir(path) {
		file, err := root.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // the job may swap in a pipe
		if err != nil {
			return err
		}
		if err := errors.Join(file.Sync(), file.Close()); err != nil || path == "." {
			return err
		}
	}
}

// removeFile deletes the expired file. A missing file counts as removed.
func (a *attempt) removeFile() Result {
	item := fsm.Item{Member: a.cfg.Member, Place: a.work.Remove.Path}
	if a.job.Firing.Item() != item.Name() {
		return Failed(errors.New("the item is a file on another member"))
	}
	root, err := os.OpenRoot(a.dir)
	if err == nil {
		defer func() { _ = root.Close() }()
		err = root.Remove(item.Place)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return Failed(fmt.Errorf("cannot delete the item's file: %w", withoutPath(err)))
	}
	return Result{End: fsm.EndFinal}
}
