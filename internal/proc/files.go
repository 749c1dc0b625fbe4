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

// Files lists the open files of a process. Only root may list those of another user's process.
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
// read-only or closed.
func (f FS) MayWrite(pid, fd int) bool {
	info, err := f.Fields(pid, "fdinfo/"+strconv.Itoa(fd))
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, ErrGone)
	}
	flags, err := strconv.ParseUint(info["flags"], 8, 64)
	return err != nil || flags&syscall.O_ACCMODE != syscall.O_RDONLY
}
