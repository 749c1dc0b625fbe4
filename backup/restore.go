package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"roundtable/durable"
)

// Marker is the file in a folder that a restore has made or is making. Settle removes it once the folder is put in place.
const Marker = ".roundtable-restore"

// mark is what is in the marker.
type mark struct {
	Repository string `json:"repository"`
	Backup     string `json:"backup"`
	Manifest   string `json:"manifest"`
	Done       bool   `json:"done"`
}

// Restore writes a committed backup into a folder, which is missing, empty, or one that Restore of the same backup has begun:
// then what is there already is compared, and what is missing is fetched. Every segment is verified before it is written; the
// first damage is an error. Holes are holes, and what has only zeros may be one. All is on disk when it returns. The Marker
// stays in the folder.
//
// Errors: ErrNoBackup, *Damage, ErrFolder; after others it may be called again.
func (r *Repository) Restore(ctx context.Context, id, dir string, report func(Progress)) (Info, error) {
	m, err := r.find(ctx, id, manifestsAt)
	if err != nil {
		return Info{}, err
	}
	if err := r.restore(ctx, m, dir, report); err != nil {
		return Info{}, fmt.Errorf("restore backup %s into %s: %w", id, dir, err)
	}
	return m.info(), nil
}

// Restored reports whether a folder was made by Restore, from which backup, and whether that is complete.
func Restored(dir string) (id string, done, ok bool) {
	m, err := readMark(dir)
	return m.Backup, m.Done, err == nil
}

// Settle removes the Marker. Without one it does nothing.
func Settle(dir string) error {
	if err := os.Remove(filepath.Join(dir, Marker)); err != nil {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	}
	return durable.Sync(dir)
}

func readMark(dir string) (mark, error) {
	content, err := os.ReadFile(filepath.Join(dir, Marker))
	if err != nil {
		return mark{}, err
	}
	var m mark
	return m, json.Unmarshal(content, &m)
}

func writeMark(dir string, m mark) error {
	content, err := json.Marshal(m)
	if err != nil {
		return err
	}
	return durable.Write(filepath.Join(dir, Marker), append(content, '\n'))
}

// restorer is one run of Restore.
type restorer struct {
	m     *manifest
	root  *os.Root // nothing outside of it can be reached
	again bool     // there may be something in the folder already
	room  room
}

func (r *Repository) restore(ctx context.Context, m *manifest, dir string, report func(Progress)) error {
	marked := mark{Repository: r.format.id, Backup: m.ID, Manifest: m.object.String()}
	again, err := ready(dir, marked)
	if err != nil {
		return err
	}
	s := &restorer{m: m, again: again, room: room{dir: dir, least: r.reserve}}
	c := &check{r: r, m: m, first: true, visit: s.write, progress: newProgress(report, "restoring", 0)}
	counts, err := c.count(ctx) // before anything is written
	if err != nil {
		return err
	}
	if err := writeMark(dir, marked); err != nil {
		return err
	}
	if s.root, err = os.OpenRoot(dir); err != nil {
		return err
	}
	defer func() { _ = s.root.Close() }()
	if err := s.layOut(ctx); err != nil {
		return err
	}
	var have target
	defer have.close()
	if again {
		if err := c.entries(ctx, func(p piece) error { return s.empty(ctx, &have, p) }); err != nil {
			return err
		}
		c.need = func(p piece) (bool, error) {
			if ctx.Err() != nil {
				return false, context.Cause(ctx)
			}
			ok, err := have.has(s, p)
			return !ok, err
		}
	}
	if err := c.read(ctx, counts); err != nil {
		return err
	}
	if err := s.settle(ctx); err != nil {
		return err
	}
	marked.Done = true
	if err := writeMark(dir, marked); err != nil {
		return err
	}
	c.progress.end("restored")
	return nil
}

// ready makes the folder, or checks that an existing one can be continued.
func ready(dir string, want mark) (again bool, err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return false, err
	}
	names, err := os.ReadDir(dir)
	if err != nil {
		return false, err
	}
	for _, d := range names {
		if strings.HasPrefix(d.Name(), "."+Marker) { // of a marker that was being written
			if err := os.Remove(filepath.Join(dir, d.Name())); err != nil {
				return false, err
			}
			continue
		}
		again = true
	}
	if !again {
		return false, nil
	}
	have, err := readMark(dir)
	have.Done = false
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return false, fmt.Errorf("%w (hint: restore into a new one)", ErrFolder)
	case err != nil:
		return false, fmt.Errorf("%w, and its %s cannot be read: %w", ErrFolder, Marker, err)
	case have != want:
		return false, fmt.Errorf("%w: it has what was restored from backup %.100s (hint: restore into a new one)", ErrFolder, have.Backup)
	}
	return true, nil
}

// layOut makes all folders, and all files with their size and nothing in them.
func (s *restorer) layOut(ctx context.Context) error {
	for i := range s.m.Files {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err := s.make(&s.m.Files[i]); err != nil {
			return err
		}
	}
	return nil
}

func (s *restorer) make(f *file) error {
	info, err := s.root.Lstat(f.Path)
	there := err == nil
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if f.Dir {
		if !there {
			return s.root.Mkdir(f.Path, 0o700)
		}
		if !info.IsDir() {
			return fmt.Errorf("%w: %s is not a folder", ErrFolder, f.Path)
		}
		return s.root.Chmod(f.Path, 0o700)
	}
	if there {
		if !info.Mode().IsRegular() {
			return fmt.Errorf("%w: %s is not a file", ErrFolder, f.Path)
		}
		if err := s.root.Chmod(f.Path, 0o600); err != nil {
			return err
		}
	}
	o, err := s.root.OpenFile(f.Path, os.O_RDWR|os.O_CREATE|syscall.O_NOFOLLOW, 0o600)
	if err != nil {
		return err
	}
	defer o.Close()
	if there && info.Size() != f.Size {
		if err := o.Truncate(0); err != nil {
			return err
		}
	}
	return o.Truncate(f.Size)
}

// concurrentSyncs is how many files are synced at a time. A sync mostly waits for the disk to flush its cache, and
// syncs that wait together share one flush, so the number does not depend on the cores.
const concurrentSyncs = 32

// settle gives files and folders their modes and times, and makes all of it durable.
func (s *restorer) settle(ctx context.Context) error {
	syncs, running := errgroup.WithContext(ctx)
	syncs.SetLimit(concurrentSyncs)
	for i := range s.m.Files {
		if f := &s.m.Files[i]; !f.Dir && running.Err() == nil {
			syncs.Go(func() error { return s.last(f) })
		}
	}
	if err := syncs.Wait(); err != nil {
		return err
	}
	for i := len(s.m.Files) - 1; i >= 0 && ctx.Err() == nil; i-- { // what is in a folder comes after it
		if f := &s.m.Files[i]; f.Dir {
			if err := s.last(f); err != nil {
				return err
			}
		}
	}
	return context.Cause(ctx)
}

// last gives a file or folder its mode and times, and syncs it.
func (s *restorer) last(f *file) error {
	o, err := s.root.OpenFile(f.Path, os.O_RDONLY|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return err
	}
	defer o.Close()
	if err := o.Chmod(fs.FileMode(f.Mode)); err != nil {
		return err
	}
	at := time.Unix(0, f.MTime)
	if err := s.root.Chtimes(f.Path, at, at); err != nil {
		return err
	}
	return o.Sync()
}
