package backup

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// sourceFile is a file or folder of a Source, as the walk saw it.
type sourceFile struct {
	file             // Size is the full size; CTime is set even if it is very recent
	diskPath  string // the path to read it from
	class     class
	diskBytes int64 // bytes on disk
	capped    bool  // its size is from Source.Sizes: the file may be longer, and may grow
}

// walker finds the files to store.
type walker struct {
	src       Source
	log       *slog.Logger
	all       []*sourceFile
	matched   map[string]bool      // entries of Source.Files that exist
	ancestors map[fileID]bool      // the current folder and its ancestors, to detect symlink cycles
	skip      func(path, r string) // logs a skipped path and the reason
}

type fileID struct{ device, inode uint64 }

// walk returns all files and folders of a source, sorted by path. It follows symlinks, so their targets are stored.
func walk(src Source, log *slog.Logger) ([]*sourceFile, error) {
	w := &walker{src: src, log: log, matched: map[string]bool{}, ancestors: map[fileID]bool{}}
	w.skip = func(p, reason string) { log.Debug("left out of the backup", "path", p, "reason", reason) }
	for _, p := range slices.Concat(src.Files, src.Except) {
		if !fs.ValidPath(p) {
			return nil, fmt.Errorf("%w: %.200q is not a relative path inside the folder", ErrSource, p)
		}
	}
	info, err := os.Stat(src.Dir)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrSource, err)
	}
	if !info.IsDir() {
		return nil, fmt.Errorf("%w: %s is not a folder", ErrSource, src.Dir)
	}
	if err := w.folder(".", src.Dir, info); err != nil {
		return nil, err
	}
	for _, p := range src.Files {
		if !w.matched[p] && !src.Ahead {
			return nil, fmt.Errorf("%w: %s is not in %s", ErrSource, p, src.Dir)
		}
	}
	if len(w.all) > maxFiles {
		return nil, fmt.Errorf("%w: %s has %d files and folders, but the limit is %d",
			ErrSource, src.Dir, len(w.all), maxFiles)
	}
	slices.SortFunc(w.all, func(a, b *sourceFile) int { return cmp.Compare(a.Path, b.Path) })
	return w.all, nil
}

func (w *walker) folder(p, diskPath string, info fs.FileInfo) error {
	s, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return fmt.Errorf("cannot get the device and inode number for %s", diskPath)
	}
	id := fileID{s.Dev, s.Ino}
	if w.ancestors[id] {
		w.skip(p, "it is part of a symlink cycle")
		return nil
	}
	w.ancestors[id] = true
	defer delete(w.ancestors, id)
	names, err := os.ReadDir(diskPath)
	if err != nil {
		return err
	}
	for _, d := range names {
		if err := w.visit(path.Join(p, d.Name()), filepath.Join(diskPath, d.Name()), d); err != nil {
			return err
		}
	}
	return nil
}

func (w *walker) visit(p, diskPath string, d fs.DirEntry) error {
	if !w.wanted(p) {
		return nil
	}
	if isVoteRecord(d.Name()) || isTransient(d.Name()) {
		w.skip(p, "files with this name are never backed up")
		return nil
	}
	info, err := d.Info()
	if err == nil && info.Mode().Type() == fs.ModeSymlink {
		var to string
		if to, err = filepath.EvalSymlinks(diskPath); err == nil {
			if isVoteRecord(filepath.Base(to)) { // the folders above it may have any name
				w.log.Warn("left out of the backup", "path", p, "reason", "it links to a finalizer's vote record")
				return nil
			}
			info, err = os.Stat(diskPath)
		}
	}
	if errors.Is(err, fs.ErrNotExist) { // deleted since the listing, or a dangling symlink
		w.log.Warn("left out of the backup", "path", p, "reason", err)
		delete(w.matched, p)
		return nil
	}
	if err != nil {
		return err
	}
	if err := validPath(p); err != nil {
		return err
	}
	switch {
	case info.IsDir():
		if err := w.add(p, diskPath, info); err != nil {
			return err
		}
		return w.folder(p, diskPath, info)
	case info.Mode().IsRegular():
		return w.add(p, diskPath, info)
	}
	w.skip(p, "it is not a regular file")
	return nil
}

// wanted reports whether the source includes a path, or something below it.
func (w *walker) wanted(p string) bool {
	for _, e := range w.src.Except {
		if matched, err := path.Match(e, p); e == p || (err == nil && matched) {
			w.skip(p, "it is excluded")
			return false
		}
	}
	if len(w.src.Files) == 0 {
		return true
	}
	wanted := false
	for _, f := range w.src.Files {
		if f == "." || p == f || strings.HasPrefix(p, f+"/") {
			w.matched[f] = true
			wanted = true
		}
		wanted = wanted || strings.HasPrefix(f, p+"/")
	}
	return wanted
}

func (w *walker) add(p, diskPath string, info fs.FileInfo) error {
	f, err := fromFileInfo(info)
	if err != nil {
		return err
	}
	f.Path = p
	f.diskPath = diskPath
	f.class = classOf(p)
	if !f.Dir {
		f.Shift = f.class.segmentSize()
	}
	if size, ok := w.src.Sizes[p]; ok && !f.Dir {
		if f.Size < size {
			return fmt.Errorf("%w: %s has shrunk: it has %d bytes, not %d", ErrChanged, diskPath, f.Size, size)
		}
		f.Size = size
		f.CTime = 0
		f.capped = true
	}
	w.all = append(w.all, f)
	return nil
}

func fromFileInfo(info fs.FileInfo) (*sourceFile, error) {
	s, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return nil, fmt.Errorf("cannot get the device and inode number for %s", info.Name())
	}
	f := &sourceFile{file: file{Dir: info.IsDir(), Mode: uint32(info.Mode().Perm()), MTime: s.Mtim.Nano(),
		CTime: s.Ctim.Nano(), Inode: s.Ino}, diskBytes: s.Blocks * 512}
	if !f.Dir {
		f.Size = s.Size
	}
	return f, nil
}

// sameMetadata reports whether a and b are the same unmodified file. A matching name and inode alone do not prove it.
func sameMetadata(a, b *file) bool {
	sameTimes := a.MTime == b.MTime && a.CTime == b.CTime && a.CTime != 0
	return a.Size == b.Size && sameTimes && a.Inode == b.Inode
}
