package proc

import (
	"errors"
	"io/fs"
	"os"
	"strconv"
	"syscall"
)

// File is an open file descriptor of a process.
type File struct {
	FD     int
	Target string // a path, or a name such as socket:[123]
}

// Files lists a process's open files. This requires root for another user's process.
func (f FS) Files(pid int) ([]File, error) {
	entries, err := os.ReadDir(f.Path(pid, "fd"))
	if err != nil {
		return nil, f.classify(pid, err)
	}
	var files []File
	for _, entry := range entries {
		fd, err := strconv.Atoi(entry.Name())
		if err != nil {
			continue
		}
		switch target, err := os.Readlink(f.Path(pid, "fd/"+entry.Name())); {
		case err == nil:
			files = append(files, File{FD: fd, Target: target})
		case !errors.Is(err, fs.ErrNotExist): // otherwise it was closed meanwhile
			return nil, f.classify(pid, err)
		}
	}
	return files, nil
}

// MayWrite reports whether a descriptor may be open for writing. It is false only if the descriptor is known to be
// read-only or closed. On error of any other kind it returns true.
func (f FS) MayWrite(pid, fd int) bool {
	flags, err := f.OpenFlags(pid, fd)
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, ErrGone)
	}
	return flags&syscall.O_ACCMODE != syscall.O_RDONLY
}

// OpenFlags returns the access mode and status flags of a descriptor, as in open(2).
func (f FS) OpenFlags(pid, fd int) (uint64, error) {
	info, err := f.Fields(pid, "fdinfo/"+strconv.Itoa(fd))
	if err != nil {
		return 0, err
	}
	return strconv.ParseUint(info["flags"], 8, 64)
}
