package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"roundtable/internal/durable"
	"roundtable/internal/hint"
)

// Marker is the name of the file that marks a folder as restored or being restored. Settle removes it once the folder
// has been moved into place.
const Marker = ".roundtable-restore"

// mark is the content of the Marker file.
type mark struct {
	Repository string `json:"repository"`
	Backup     string `json:"backup"`
	Manifest   string `json:"manifest"`
	Done       bool   `json:"done"`
}

// Restore writes a committed backup into a folder, which must be missing, empty, or left by an earlier Restore of the
// same backup. In the last case it checks the existing data and fetches what is missing. Every segment is verified
// before it is written, and Restore fails at the first damage. Holes are preserved, and runs of zeros may become holes.
// Everything is synced before it returns. The Marker stays in the folder.
//
// It returns ErrNoBackup, a *Damage or ErrFolder. Other errors can be retried.
func (r *Repository) Restore(ctx context.Context, id, dir string, report func(Progress)) (Info, error) {
	m, err := r.find(ctx, id, manifestsPrefix)
	if err != nil {
		return Info{}, err
	}
	if err := r.restore(ctx, m, dir, report); err != nil {
		return Info{}, fmt.Errorf("restore backup %s into %s: %w", id, dir, err)
	}
	return m.info(), nil
}

// Restored reports whether a folder was created by Restore, from which backup, and whether the restore finished. On
// error ok is false, so the folder is not taken for a finished restore.
func Restored(dir string) (id string, done, ok bool) {
	m, err := readMark(dir)
	return m.Backup, m.Done, err == nil
}

// Settle finalizes a restored folder by removing the Marker, if there is one.
func Settle(dir string) error {
	if err := os.Remove(filepath.Join(dir, Marker)); err != nil {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	}
	return durable.Sync(dir)
}

// readMark returns fs.ErrNotExist if a folder has no marker.
func readMark(dir string) (mark, error) {
	path := filepath.Join(dir, Marker)
	m, found, err := durable.Load[mark](path)
	if err == nil && !found {
		return mark{}, fmt.Errorf("%s: %w", path, fs.ErrNotExist)
	}
	return m, err
}

func writeMark(dir string, m mark) error { return durable.Save(filepath.Join(dir, Marker), m) }

type restorer struct {
	m        *manifest
	root     *os.Root // confines all access to the folder
	resuming bool     // the folder may already contain data
	space    spaceGuard
}

func (r *Repository) restore(ctx context.Context, m *manifest, dir string, report func(Progress)) error {
	marked := mark{Repository: r.format.id, Backup: m.ID, Manifest: m.objectSum.String()}
	resuming, err := prepareFolder(dir, marked)
	if err != nil {
		return err
	}
	s := &restorer{m: m, resuming: resuming, space: spaceGuard{dir: dir, reserve: r.reserve}}
	c := &check{r: r, m: m, failFast: true, visit: s.write, progress: newProgress(report, "restoring", 0)}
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
	if err := s.createAll(ctx); err != nil {
		return err
	}
	var existing target
	defer existing.close()
	if resuming {
		if err := c.entries(ctx, func(p segmentRef) error { return s.punchIfHole(ctx, &existing, p) }); err != nil {
			return err
		}
		c.need = func(p segmentRef) (bool, error) {
			if ctx.Err() != nil {
				return false, context.Cause(ctx)
			}
			ok, err := existing.has(s, p)
			return !ok, err
		}
	}
	if err := c.read(ctx, counts); err != nil {
		return err
	}
	if err := s.finish(ctx); err != nil {
		return err
	}
	marked.Done = true
	if err := writeMark(dir, marked); err != nil {
		return err
	}
	c.progress.end("restored")
	return nil
}

// prepareFolder creates the folder, or checks that an existing one holds a resumable restore.
func prepareFolder(dir string, want mark) (resuming bool, err error) {
	if err := durable.MkdirAll(dir); err != nil { // fails if run as root in another user's folder
		return false, err
	}
	names, err := os.ReadDir(dir)
	if err != nil {
		return false, err
	}
	for _, d := range names {
		if strings.HasPrefix(d.Name(), "."+Marker) { // temporary file of an interrupted write
			if err := os.Remove(filepath.Join(dir, d.Name())); err != nil {
				return false, err
			}
			continue
		}
		if d.Name() != "lost+found" || !d.IsDir() { // a new file system has that folder
			resuming = true
		}
	}
	if !resuming {
		return false, nil
	}
	have, err := readMark(dir)
	have.Done = false
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return false, hint.With(ErrFolder, "restore into a new folder")
	case err != nil:
		return false, fmt.Errorf("%w, and its %s cannot be read: %w", ErrFolder, Marker, err)
	case have != want:
		return false, hint.With(fmt.Errorf("%w: it holds a restore of backup %.100s", ErrFolder, have.Backup),
			"restore into a new folder")
	}
	return true, nil
}

// createAll creates all folders, and all files as sparse files of their final size.
func (s *restorer) createAll(ctx context.Context) error {
	for i := range s.m.Files {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err := s.create(&s.m.Files[i]); err != nil {
			return err
		}
	}
	return nil
}

func (s *restorer) create(f *file) error {
	info, err := s.root.Lstat(f.Path)
	exists := err == nil
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if f.Dir {
		if !exists {
			return s.root.Mkdir(f.Path, 0o700)
		}
		if !info.IsDir() {
			return fmt.Errorf("%w: %s is not a folder", ErrFolder, f.Path)
		}
		return s.root.Chmod(f.Path, 0o700)
	}
	if exists {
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
	if exists && info.Size() != f.Size {
		if err := o.Truncate(0); err != nil {
			return err
		}
	}
	return o.Truncate(f.Size)
}

// concurrentSyncs is how many files are synced at a time. A sync mostly waits for the disk to flush its cache, and
// concurrent syncs share one flush, so this is independent of the CPU count.
const concurrentSyncs = 32

// finish sets the modes and times of all files and folders, and syncs them.
func (s *restorer) finish(ctx context.Context) error {
	syncs, groupCtx := errgroup.WithContext(ctx)
	syncs.SetLimit(concurrentSyncs)
	for i := range s.m.Files {
		if f := &s.m.Files[i]; !f.Dir && groupCtx.Err() == nil {
			syncs.Go(func() error { return s.finishFile(f) })
		}
	}
	if err := syncs.Wait(); err != nil {
		return err
	}
	for i := len(s.m.Files) - 1; i >= 0 && ctx.Err() == nil; i-- { // a folder's contents follow it in the list
		if f := &s.m.Files[i]; f.Dir {
			if err := s.finishFile(f); err != nil {
				return err
			}
		}
	}
	return context.Cause(ctx)
}

// finishFile sets the mode and times of a file or folder, and syncs it.
func (s *restorer) finishFile(f *file) error {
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
