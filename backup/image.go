package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/internal/durable"
	"roundtable/internal/writeback"
)

// Image makes a point-in-time copy of the source, which Backup can read after writes to the source resume. The files in
// Source.Sizes become hard links, which survive a rename or deletion; data appended beyond the given size is not part
// of the backup. All other files are cloned if the file system supports it, or else copied with their holes. No process
// may write to the source until Image returns. By then everything is synced, because the machine may crash before the
// image is read.
//
// The links are created first, so that a destination on another file system (EXDEV) fails before anything is copied. If
// Image fails or is killed, the next call recreates every file. It removes nothing else: the caller owns the folder.
func Image(ctx context.Context, src Source, folder string, report func(Progress)) error {
	all, err := walk(src, slog.New(slog.DiscardHandler))
	if err != nil {
		return fmt.Errorf("image: %w", err)
	}
	if err := os.MkdirAll(folder, 0o700); err != nil {
		return fmt.Errorf("image: %w", err)
	}
	var total int64
	for _, f := range all {
		if !f.Dir && !f.capped {
			total += min(f.Size, f.diskBytes)
		}
	}
	p := newProgress(report, "making a local copy", total)
	for _, step := range []func(f *sourceFile, to string) error{ // each step runs on all files before the next
		func(f *sourceFile, to string) error {
			if !f.Dir {
				return nil
			}
			if err := os.Mkdir(to, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
				return err
			}
			return os.Chmod(to, fs.FileMode(f.Mode))
		},
		func(f *sourceFile, to string) error {
			if f.Dir || !f.capped {
				return nil
			}
			return link(f.diskPath, to)
		},
		func(f *sourceFile, to string) error {
			if f.Dir || f.capped {
				return nil
			}
			return copyFile(ctx, f, to, func(n int64) { p.add(n, 0) })
		},
		func(f *sourceFile, to string) error {
			if !f.Dir {
				return nil
			}
			return errors.Join(setTime(f, to), durable.Sync(to))
		},
	} {
		for _, f := range all {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			if err := step(f, filepath.Join(folder, filepath.FromSlash(f.Path))); err != nil {
				return fmt.Errorf("image: %w", err)
			}
		}
	}
	if err := errors.Join(durable.Sync(folder), durable.Sync(filepath.Dir(folder))); err != nil {
		return fmt.Errorf("image: %w", err)
	}
	p.end("made a local copy")
	return nil
}

// link creates a hard link and syncs the file. The latest writes may still be cached, and the number of bytes given in
// Source.Sizes must be on disk.
func link(from, to string) error {
	from, err := filepath.EvalSymlinks(from) // otherwise the hard link would point to the symlink
	if err != nil {
		return err
	}
	if err := removeIfExists(to); err != nil {
		return err
	}
	if err := os.Link(from, to); err != nil {
		return err
	}
	return durable.Sync(to)
}

// copyFile copies a file, preserving its holes, mode and modification time.
func copyFile(ctx context.Context, f *sourceFile, to string, onCopied func(n int64)) error {
	in, err := os.Open(f.diskPath)
	if err != nil {
		return err
	}
	defer in.Close()
	if err := removeIfExists(to); err != nil {
		return err
	}
	out, err := os.OpenFile(to, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	defer out.Close()
	if unix.IoctlFileClone(int(out.Fd()), int(in.Fd())) != nil { // few file systems support cloning
		if err := copyData(ctx, out, in, f.Size, onCopied); err != nil {
			return err
		}
	}
	return errors.Join(out.Chmod(fs.FileMode(f.Mode)), setTime(f, to), out.Sync(), out.Close())
}

func setTime(f *sourceFile, to string) error {
	at := time.Unix(0, f.MTime)
	return os.Chtimes(to, at, at)
}

// syncChunk is how many bytes are copied before they are synced, and so can leave the page cache.
const syncChunk = 64 << 20

// copyData copies everything but the holes into an empty file.
func copyData(ctx context.Context, out, in *os.File, size int64, onCopied func(n int64)) error {
	if err := out.Truncate(size); err != nil {
		return err
	}
	for end := int64(0); end < size; {
		offset, err := in.Seek(end, unix.SEEK_DATA)
		if errors.Is(err, syscall.ENXIO) { // the rest of the file is a hole
			return nil
		}
		if err == nil {
			end, err = in.Seek(offset, unix.SEEK_HOLE)
		}
		for err == nil && offset < end {
			n := min(end-offset, syncChunk)
			err = copyChunk(ctx, out, in, offset, n)
			offset += n
			onCopied(n)
		}
		if err != nil {
			return fmt.Errorf("copy %s: %w", in.Name(), err)
		}
	}
	return nil
}

func copyChunk(ctx context.Context, out, in *os.File, offset, n int64) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	_, ierr := in.Seek(offset, io.SeekStart)
	_, oerr := out.Seek(offset, io.SeekStart)
	if err := errors.Join(ierr, oerr); err != nil {
		return err
	}
	if err := writeback.To(out).CopyN(in, int(n)); err != nil {
		return err
	}
	if err := out.Sync(); err != nil {
		return err
	}
	// Drop the copy from the page cache, to leave room for the original, which the node is about to read.
	_ = unix.Fadvise(int(out.Fd()), offset, n, unix.FADV_DONTNEED)
	return nil
}

// removeIfExists removes a file left by an earlier attempt.
func removeIfExists(path string) error {
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
