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

	"roundtable/durable"
)

// Image lays out a folder that Backup can read while the files of the source are written to again. Those of Source.Sizes are hard links,
// which stay what they are when a file is renamed or deleted; what is written behind their size belongs to no backup. All others are
// copies: clones where the file system has them, else with their holes. Until it returns no process may write to the source. All of it is on
// disk then, for the machine may end before it is read.
//
// The links come first, so that a folder on another file system (EXDEV) costs no copy. Called again after it has failed or was killed it
// makes each file anew. It removes nothing else: that is for the caller, whose folder it is.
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
			total += min(f.Size, f.blocks)
		}
	}
	p := newProgress(report, "making a local copy", total)
	for _, step := range []func(f *found, to string) error{ // one after the other for all
		func(f *found, to string) error {
			if !f.Dir {
				return nil
			}
			if err := os.Mkdir(to, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
				return err
			}
			return os.Chmod(to, fs.FileMode(f.Mode))
		},
		func(f *found, to string) error {
			if f.Dir || !f.capped {
				return nil
			}
			return link(f.real, to)
		},
		func(f *found, to string) error {
			if f.Dir || f.capped {
				return nil
			}
			return duplicate(ctx, f, to, func(n int64) { p.add(n, 0) })
		},
		func(f *found, to string) error {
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

// link gives a file another name. What was written last may be in no disk yet: the size that is promised must be.
func link(from, to string) error {
	from, err := filepath.EvalSymlinks(from) // else the link would be one to a name
	if err != nil {
		return err
	}
	if err := anew(to); err != nil {
		return err
	}
	if err := os.Link(from, to); err != nil {
		return err
	}
	return durable.Sync(to)
}

// duplicate copies a file with its holes, its mode and its time.
func duplicate(ctx context.Context, f *found, to string, done func(n int64)) error {
	in, err := os.Open(f.real)
	if err != nil {
		return err
	}
	defer in.Close()
	if err := anew(to); err != nil {
		return err
	}
	out, err := os.OpenFile(to, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	defer out.Close()
	if unix.IoctlFileClone(int(out.Fd()), int(in.Fd())) != nil { // few file systems can
		if err := copyData(ctx, out, in, f.Size, done); err != nil {
			return err
		}
	}
	return errors.Join(out.Chmod(fs.FileMode(f.Mode)), setTime(f, to), out.Sync(), out.Close())
}

// setTime gives a copy the time of what it is of.
func setTime(f *found, to string) error {
	at := time.Unix(0, f.MTime)
	return os.Chtimes(to, at, at)
}

// stretch is how much is copied before it is had on disk. More at a time would delay all other writes, a raft log's too.
const stretch = 64 << 20

// copyData copies what is no hole, into a file that is empty.
func copyData(ctx context.Context, out, in *os.File, size int64, done func(n int64)) error {
	if err := out.Truncate(size); err != nil {
		return err
	}
	for end := int64(0); end < size; {
		at, err := in.Seek(end, unix.SEEK_DATA)
		if errors.Is(err, syscall.ENXIO) { // a hole up to the end
			return nil
		}
		if err == nil {
			end, err = in.Seek(at, unix.SEEK_HOLE)
		}
		for err == nil && at < end {
			n := min(end-at, stretch)
			err = copyStretch(ctx, out, in, at, n)
			at += n
			done(n)
		}
		if err != nil {
			return fmt.Errorf("copy %s: %w", in.Name(), err)
		}
	}
	return nil
}

func copyStretch(ctx context.Context, out, in *os.File, at, n int64) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	_, ierr := in.Seek(at, io.SeekStart)
	_, oerr := out.Seek(at, io.SeekStart)
	if err := errors.Join(ierr, oerr); err != nil {
		return err
	}
	if _, err := io.CopyN(out, in, n); err != nil { // by the kernel, where it can
		return err
	}
	if err := out.Sync(); err != nil {
		return err
	}
	_ = unix.Fadvise(int(out.Fd()), at, n, unix.FADV_DONTNEED) // the memory is for the node's own file, which it is about to read
	return nil
}

// anew removes what an earlier try left.
func anew(path string) error {
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
