package fsutil

import (
	"errors"
	"io/fs"
	"math"
	"math/bits"
	"path/filepath"

	"golang.org/x/sys/unix"

	"roundtable/internal/stuck"
)

// ErrUnknownSpace is the error for a file system that reports no size, as ramfs and some FUSE mounts do.
var ErrUnknownSpace = errors.New("the file system does not report its size")

// Space describes a file system. Its sizes are at most math.MaxInt64, so converting them to int64 is safe.
type Space struct {
	Total     uint64    // bytes
	Available uint64    // bytes that an unprivileged user can still write
	Type      int64     // the magic number, such as unix.TMPFS_MAGIC
	ID        unix.Fsid // zero if the file system has none
}

// SpaceOf describes the file system of an existing path. Errors are of type *fs.PathError.
func SpaceOf(path string) (Space, error) { return SpaceWith(Statfs, path) }

// SpaceWith is SpaceOf with a replacement for Statfs, for tests and sandboxes. Nil means Statfs.
func SpaceWith(statfs func(string, *unix.Statfs_t) error, path string) (Space, error) {
	if statfs == nil {
		statfs = Statfs
	}
	var st unix.Statfs_t
	err := statfs(path, &st)
	if err == nil && (st.Blocks == 0 || st.Bsize <= 0) {
		err = ErrUnknownSpace
	}
	if err != nil {
		return Space{}, &fs.PathError{Op: "statfs", Path: path, Err: err}
	}
	return Space{
		Total: blocksToBytes(st.Blocks, st.Bsize), Available: blocksToBytes(st.Bavail, st.Bsize),
		Type: st.Type, ID: st.Fsid,
	}, nil
}

func blocksToBytes(blocks uint64, blockSize int64) uint64 {
	overflow, n := bits.Mul64(blocks, uint64(blockSize))
	if overflow != 0 {
		return math.MaxInt64
	}
	return min(n, math.MaxInt64)
}

// Available returns how many bytes an unprivileged user can still write to the file system of an existing path.
func Available(path string) (uint64, error) {
	s, err := SpaceOf(path)
	return s.Available, err
}

// ReadOnly reports whether an existing path is on a read-only mount.
func ReadOnly(path string) (bool, error) {
	var st unix.Statfs_t
	if err := Statfs(path, &st); err != nil {
		return false, &fs.PathError{Op: "statfs", Path: path, Err: err}
	}
	return st.Flags&unix.ST_RDONLY != 0, nil
}

// Statfs is statfs(2), except that Bsize is always the unit of the block counts. The kernel's Bsize is the preferred
// size of a transfer, which is many times larger on some FUSE and virtiofs mounts. Most callers want SpaceOf.
// A file system that hangs yields stuck.ErrNoAnswer.
func Statfs(path string, st *unix.Statfs_t) error {
	found, err := stuck.Try(path, func() (unix.Statfs_t, error) {
		var found unix.Statfs_t
		err := ignoringEINTR(func() error { return unix.Statfs(path, &found) })
		return found, err
	})
	if errors.Is(err, stuck.ErrNoAnswer) {
		return stuck.ErrNoAnswer // callers add the path
	}
	if err != nil {
		return err
	}
	*st = found
	if st.Frsize > 0 {
		st.Bsize = st.Frsize
	}
	return nil
}

// NearestExisting returns path if it exists, or else its nearest existing ancestor, where it would be created. It stops
// at a path that cannot be examined, so that the error surfaces when the result is used.
func NearestExisting(path string) string {
	for {
		parent := filepath.Dir(path)
		if _, err := stuck.Stat(path); !errors.Is(err, fs.ErrNotExist) || parent == path {
			return path
		}
		path = parent
	}
}
