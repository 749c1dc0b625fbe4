package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/backup"
	"roundtable/internal/durable"
	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/internal/stuck"
	"roundtable/internal/writeback"
)

// unfinishedDir is the store's subfolder for files being written. They are renamed once complete and synced. Each
// writer locks its file, so an unlocked file was left by a dead process, and the next Open removes it.
const unfinishedDir = ".unfinished"

// folder is a store in a local or mounted file system. Only the owner has access to its files and folders, unless
// the URL has readable_by.
type folder struct {
	root   string
	limits *Limits
	shared fs.FileMode // read permissions for others, regardless of umask
}

func openFolder(u *url.URL, root string, o Options) (*folder, error) {
	create, _ := strconv.ParseBool(u.Query().Get("create_dir"))
	f := &folder{root: root, limits: o.Limits, shared: readerModes[u.Query().Get("readable_by")]}
	if create {
		if err := f.createRoot(); err != nil {
			v := f.diagnose(err)
			return nil, &Problem{Code: v.code, Hint: cmp.Or(v.hint, codeDescriptions[v.code].hint), Err: err}
		}
	}
	f.sweep()
	return f, nil
}

// createRoot creates the store's folder and its missing parents.
func (f *folder) createRoot() error {
	var missing []string
	for dir := f.root; ; dir = filepath.Dir(dir) {
		if _, err := os.Lstat(dir); !errors.Is(err, fs.ErrNotExist) {
			break
		}
		missing = append(missing, dir)
	}
	if err := durable.MkdirAll(f.root); err != nil {
		return err
	}
	for _, dir := range missing {
		if err := f.share(dir); err != nil {
			return err
		}
	}
	return nil
}

func folderOf(u *url.URL) (string, error) {
	if (u.Host != "" && u.Host != "localhost") || !filepath.IsAbs(u.Path) || filepath.Clean(u.Path) == "/" {
		return "", errors.New("use file:///folder, with three slashes")
	}
	return filepath.Clean(u.Path), nil
}

func (f *folder) path(name string) string { return filepath.Join(f.root, filepath.FromSlash(name)) }

// put writes a file under a temporary name, syncs it, and renames it if its final name is free.
func (f *folder) put(ctx context.Context, name string, body []byte) (err error) {
	if err := f.checkRoot(); err != nil {
		return err
	}
	final := f.path(name)
	if _, err := os.Lstat(final); err == nil {
		return fs.ErrExist
	}
	const tries = 10 // a concurrent Delete of a folder's last file, or a sweep, may interfere
	for range tries {
		if err = f.write(ctx, final, body); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return err
}

func (f *folder) write(ctx context.Context, final string, body []byte) (err error) {
	for _, dir := range []string{filepath.Join(f.root, unfinishedDir), filepath.Dir(final)} {
		if err := f.mkdir(dir); err != nil {
			return err
		}
	}
	if err := f.shareFolders(ctx, filepath.Dir(final)); err != nil {
		return err
	}
	temp, err := os.CreateTemp(filepath.Join(f.root, unfinishedDir), filepath.Base(final)+".*") // mode 0600
	if err != nil {
		return err
	}
	file := &fsutil.LockFile{File: temp}
	defer file.Close() // releases the lock, after the rename
	defer func() {
		if err != nil {
			_ = os.Remove(file.Name())
		}
	}()
	_ = file.TryLock(fsutil.Exclusive) // if locks are unsupported, sweep uses the file's age
	limiter := f.limits.upload()
	to := writeback.To(temp)
	for rest := body; len(rest) > 0; {
		n := chunkSize(limiter, len(rest))
		if err := waitForQuota(ctx, limiter, n); err != nil {
			return err
		}
		if _, err := to.Write(rest[:n]); err != nil {
			return err
		}
		noteProgress(ctx)
		rest = rest[n:]
	}
	if f.shared != 0 {
		if err := file.Chmod(0o600 | f.shared); err != nil {
			return err
		}
	}
	if err := file.Sync(); err != nil {
		return err
	}
	if err := ctx.Err(); err != nil {
		return context.Cause(ctx)
	}
	if err := renameNoReplace(file.Name(), final); err != nil {
		return err
	}
	return durable.Sync(filepath.Dir(final))
}

// renameNoReplace renames a file, and fails if the new name exists. It falls back to a hard link, because some file
// systems cannot do such a rename atomically, while others have no hard links.
func renameNoReplace(from, to string) error {
	err := unix.Renameat2(unix.AT_FDCWD, from, unix.AT_FDCWD, to, unix.RENAME_NOREPLACE)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, syscall.EINVAL), errors.Is(err, syscall.ENOSYS), errors.Is(err, syscall.ENOTSUP):
		return link(from, to)
	}
	return &os.LinkError{Op: "rename", Old: from, New: to, Err: err}
}

var errNoExclusiveName = errors.New("the file system has neither hard links nor RENAME_NOREPLACE")

// linkProblem explains why a file that this process has just created cannot get a second name.
func linkProblem(err error) error {
	if errors.Is(err, syscall.EPERM) || errors.Is(err, errors.ErrUnsupported) { // see EPERM in link(2)
		return errNoExclusiveName
	}
	return err
}

func link(from, to string) error {
	if err := os.Link(from, to); err != nil {
		return linkProblem(err)
	}
	return os.Remove(from)
}

// mkdir creates missing folders below the root and syncs their parents.
func (f *folder) mkdir(dir string) error {
	if _, err := os.Lstat(dir); err == nil {
		return nil
	}
	if dir == f.root || len(dir) < len(f.root) {
		return errNoRoot
	}
	parent := filepath.Dir(dir)
	if parent != f.root {
		if err := f.mkdir(parent); err != nil {
			return err
		}
	}
	err := os.Mkdir(dir, 0o700)
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return durable.Sync(parent)
}

// errNoRoot means that the store's folder is missing. It is not created automatically, because its disk may be
// unmounted.
var errNoRoot = errors.New("the folder does not exist")

func (f *folder) checkRoot() error {
	info, err := os.Stat(f.root)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return errNoRoot
	case err != nil:
		return err
	case !info.IsDir():
		return &fs.PathError{Op: "open", Path: f.root, Err: syscall.ENOTDIR}
	}
	return nil
}

func (f *folder) get(ctx context.Context, name string, limit int64) ([]byte, error) {
	file, err := os.Open(f.path(name))
	if err != nil {
		if errors.Is(err, fs.ErrNotExist) {
			if err := f.checkRoot(); err != nil {
				return nil, err
			}
		}
		return nil, err
	}
	defer file.Close()
	info, err := file.Stat()
	switch {
	case err != nil:
		return nil, err
	case !info.Mode().IsRegular():
		return nil, &fs.PathError{Op: "open", Path: file.Name(), Err: fs.ErrNotExist}
	case info.Size() > limit:
		return nil, fmt.Errorf("%d bytes: %w", info.Size(), errTooBig)
	}
	body := make([]byte, info.Size())
	limiter := f.limits.download()
	for rest := body; len(rest) > 0; {
		n := chunkSize(limiter, len(rest))
		if err := waitForQuota(ctx, limiter, n); err != nil {
			return nil, err
		}
		if _, err := io.ReadFull(file, rest[:n]); err != nil {
			if errors.Is(err, syscall.EIO) {
				err = fmt.Errorf("%w: %w", meaningOfEIO(file.Name()), err)
			}
			return nil, err
		}
		noteProgress(ctx)
		rest = rest[n:]
	}
	return body, nil
}

// page returns the first pageSize objects, then all the rest, so that a caller who needs only a few does not wait for
// millions. Folder listings are unordered, so next holds the first page's names, which the second page skips.
func (f *folder) page(ctx context.Context, prefix, from string) (objects []backup.Object, next string, err error) {
	if err := f.checkRoot(); err != nil {
		return nil, "", err
	}
	listed := map[string]bool{}
	for name := range strings.Lines(from) {
		listed[strings.TrimSuffix(name, "\n")] = true
	}
	top := prefix[:strings.LastIndexByte(prefix, '/')+1]
	err = f.walk(ctx, top, prefix, func(name string, d fs.DirEntry) error {
		if listed[name] {
			return nil
		}
		if from == "" && len(objects) == pageSize {
			return fs.SkipAll
		}
		info, err := d.Info()
		if err == nil {
			objects = append(objects, backup.Object{Name: name, Size: info.Size(), Modified: info.ModTime()})
		} else if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	})
	if from == "" { // List promises no order, and sorting millions of names is slow
		slices.SortFunc(objects, func(a, b backup.Object) int { return strings.Compare(a.Name, b.Name) })
	}
	if !errors.Is(err, fs.SkipAll) {
		return objects, "", err
	}
	var names strings.Builder
	for _, o := range objects {
		names.WriteString(o.Name + "\n")
	}
	return objects, names.String(), nil
}

// walk recursively visits the objects in dir that match prefix, until visit fails. dir is empty or ends with a slash.
func (f *folder) walk(ctx context.Context, dir, prefix string, visit func(string, fs.DirEntry) error) error {
	file, err := os.Open(f.path(dir))
	if err == nil {
		defer file.Close()
	}
	for err == nil {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		var entries []fs.DirEntry
		entries, err = file.ReadDir(pageSize)
		for _, d := range entries {
			noteProgress(ctx)
			if err := f.walkEntry(ctx, dir+d.Name(), d, prefix, visit); err != nil {
				return err
			}
		}
	}
	// Either no object has this prefix, or the folder was just deleted.
	if errors.Is(err, io.EOF) || errors.Is(err, fs.ErrNotExist) || (errors.Is(err, syscall.ENOTDIR) && dir != "") {
		return nil
	}
	return err
}

func (f *folder) walkEntry(
	ctx context.Context, name string, d fs.DirEntry, prefix string, visit func(string, fs.DirEntry) error,
) error {
	switch {
	case !strings.HasPrefix(name, prefix) || !validName(name): // also excludes the file system's own lost+found
	case d.IsDir():
		return f.walk(ctx, name+"/", prefix, visit)
	case d.Type().IsRegular():
		return visit(name, d)
	}
	return nil
}

// remove deletes a file, and the folders that become empty.
func (f *folder) remove(_ context.Context, name string) error {
	if err := os.Remove(f.path(name)); err != nil {
		if errors.Is(err, fs.ErrNotExist) {
			if err := f.checkRoot(); err != nil {
				return err
			}
		}
		return err
	}
	for dir, empty := filepath.Dir(f.path(name)), true; empty && len(dir) > len(f.root); dir = filepath.Dir(dir) {
		empty = unix.Rmdir(dir) == nil
	}
	return nil
}

// abandonedAge is the age at which an unfinished file is removed on a file system without locks.
const abandonedAge = 24 * time.Hour

// sweep removes files left by dead processes. Failures are retried by the next sweep.
func (f *folder) sweep() {
	dir := filepath.Join(f.root, unfinishedDir)
	entries, err := os.ReadDir(dir)
	if err != nil {
		return
	}
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		file, err := fsutil.OpenLockFile(path, os.O_RDWR|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
		if err != nil {
			continue
		}
		info, err := file.Stat()
		if err == nil && info.Mode().IsRegular() {
			err = file.TryLock(fsutil.Exclusive)
			supportsLocks := err == nil || errors.Is(err, fsutil.ErrLocked)
			if err == nil || (!supportsLocks && time.Since(info.ModTime()) > abandonedAge) {
				_ = os.Remove(path)
			}
		}
		_ = file.Close()
	}
	_ = unix.Rmdir(dir) // only if empty
}

func (f *folder) diagnose(err error) diagnosis {
	is := func(all ...syscall.Errno) bool {
		return slices.ContainsFunc(all, func(e syscall.Errno) bool { return errors.Is(err, e) })
	}
	switch {
	case errors.Is(err, stuck.ErrNoAnswer):
		return diagnosis{code: Stalled, hint: stuck.Hint}
	case errors.Is(err, errNoRoot), is(syscall.ENOTDIR):
		return diagnosis{code: NoBucket, hint: "is the disk mounted? If the folder is new, run mkdir -p " +
			hint.Quote(f.root) + ", or set create_dir=true in the URL"}
	case errors.Is(err, durable.ErrForeign):
		return diagnosis{code: Permission, hint: "root must not write to another user's folder: " +
			"run the command as the folder's owner"}
	case errors.Is(err, errNoExclusiveName):
		return diagnosis{code: Replaces, hint: "use a folder on another file system, or the storage's S3 API if it has one"}
	case errors.Is(err, errTooBig):
		return diagnosis{code: TooBig}
	case errors.Is(err, Unreadable):
		return diagnosis{code: Unreadable}
	case errors.Is(err, Lost):
		return diagnosis{code: Lost, temporary: true}
	case errors.Is(err, fs.ErrNotExist):
		return diagnosis{code: NotFound}
	case errors.Is(err, fs.ErrExist):
		return diagnosis{code: Exists}
	case is(syscall.ENOSPC, syscall.EDQUOT, syscall.EFBIG):
		return diagnosis{code: NoSpace}
	case is(syscall.EROFS):
		return diagnosis{code: ReadOnly}
	case errors.Is(err, fs.ErrPermission):
		return diagnosis{code: Permission,
			hint: "the user that roundtable runs as must own the folder, or be allowed to write to it"}
	case is(syscall.ESTALE, syscall.ETIMEDOUT, syscall.EAGAIN, syscall.EINTR, syscall.EHOSTDOWN, syscall.ENOTCONN):
		return diagnosis{code: Lost, temporary: true} // a network file system
	case errors.Is(err, io.ErrUnexpectedEOF), is(syscall.EIO):
		return diagnosis{code: Server, hint: "the disk or its file system is faulty: check dmesg and smartctl"}
	}
	return diagnosis{code: Refused}
}

func (f *folder) close() error { return nil }

func (*folder) asCloud() *cloud { return nil }
