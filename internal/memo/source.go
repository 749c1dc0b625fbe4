package memo

import (
	"time"

	"golang.org/x/sys/unix"
)

// SettleTime is how long after its last change a file is still read each time. The times of some file systems move in
// steps of two seconds, so another change within that time might not show.
const SettleTime = 2 * time.Second

// source is a file as it was before it was read.
type source struct {
	path      string
	version   version
	isSettled bool
}

// version tells the states of a file apart. No program can set the time of the last change.
type version struct {
	err           error // of stat; an errno
	device, inode uint64
	size          int64
	changed       unix.Timespec
}

func versionOf(path string) version {
	var s unix.Stat_t
	if err := unix.Stat(path, &s); err != nil {
		return version{err: err}
	}
	return version{device: s.Dev, inode: s.Ino, size: s.Size, changed: s.Ctim}
}

func sourceAt(path string) source {
	v := versionOf(path)
	age := time.Since(time.Unix(v.changed.Unix()))
	return source{path: path, version: v, isSettled: age.Abs() > SettleTime}
}

func (s source) mayHaveChanged() bool { return !s.isSettled || versionOf(s.path) != s.version }
