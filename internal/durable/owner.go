package durable

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"

	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
)

// ErrForeign is returned when running as root if another user could redirect the path. Nothing was changed.
var ErrForeign = errors.New("root does not write into another user's folder")

// checkOwnership, when running as root, refuses a folder if another user owns or may change any part of its path, so
// only root can change the path before it is used. Sticky folders such as /tmp are allowed. If the folder is missing,
// its nearest existing ancestor is checked.
func checkOwnership(dir string) error {
	if os.Geteuid() != 0 {
		return nil
	}
	return Walk(dir, requireRootOnly)
}

// Walk calls visit for each folder and symlink traversed in resolving a path, and for the target. It stops at a missing
// entry, or with visit's error.
func Walk(path string, visit func(at string, info fs.FileInfo) error) error {
	path, err := filepath.Abs(path)
	if err != nil {
		return err
	}
	isMissing := false
	_, err = fsutil.FollowLinks("/", path, func(at string) error {
		info, err := os.Lstat(at)
		if err != nil {
			isMissing = errors.Is(err, fs.ErrNotExist)
			return err
		}
		return visit(at, info)
	})
	if isMissing {
		return nil
	}
	return err
}

func requireRootOnly(path string, info fs.FileInfo) error {
	const (
		worldWritable = 0o002
		groupWritable = 0o020
	)
	s, ok := info.Sys().(*syscall.Stat_t)
	switch {
	case ok && s.Uid != 0:
		name := strconv.FormatUint(uint64(s.Uid), 10)
		fix := "run it as the user with that UID"
		if u, err := user.LookupId(name); err == nil {
			name = u.Username
			fix = "run it as that user: runuser -u " + u.Username + " -- roundtable ..."
		}
		return hint.With(fmt.Errorf("%w: %s belongs to %s", ErrForeign, path, name), fix)
	case !info.IsDir(), info.Mode()&fs.ModeSticky != 0:
		return nil
	case info.Mode()&worldWritable != 0:
		return hint.Withf(fmt.Errorf("%w: all users may write to %s", ErrForeign, path),
			"chmod go-w %s", hint.Quote(path))
	case ok && s.Gid != 0 && info.Mode()&groupWritable != 0:
		return hint.Withf(fmt.Errorf("%w: the members of group %d may write to %s", ErrForeign, s.Gid, path),
			"chmod g-w %s", hint.Quote(path))
	}
	return nil
}
