package fsutil

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// Some callers must see each symbolic link in a path, or stop before one. So this file resolves a path step by step.

// MaxLinks is the kernel's limit on the symbolic links in one path.
const MaxLinks = 40

// FollowLinks replaces each link in an absolute path, as the kernel does for a process whose root folder is root. All
// paths, also the targets of links, are those of that process.
//
// It calls visit, if not nil, for each folder, link and file on the way, before it touches that entry. The entry may
// be missing, and its parents contain no links. After a link, it visits the folder that the target starts from.
//
// If visit fails, FollowLinks returns that error, and takes the rest of the path by name. It also takes an entry by
// name that it cannot read or that exceeds MaxLinks, and returns the first such error.
func FollowLinks(root, path string, visit func(at string) error) (resolved string, firstErr error) {
	at := "/"
	rest := strings.Split(path, "/")
	for links := 0; len(rest) > 0; {
		at = filepath.Join(at, rest[0]) // safe for "..", because at contains no links
		rest = rest[1:]
		if visit != nil {
			if err := visit(at); err != nil {
				return filepath.Join(at, filepath.Join(rest...)), err
			}
		}
		if at == "/" { // root itself may be a link, as in /proc
			continue
		}
		target, err := os.Readlink(filepath.Join(root, at))
		switch {
		case errors.Is(err, syscall.EINVAL), errors.Is(err, fs.ErrNotExist): // not a link
		case err != nil:
			firstErr = cmp.Or(firstErr, err)
		case links == MaxLinks:
			firstErr = cmp.Or[error](firstErr, &fs.PathError{Op: "open", Path: path, Err: syscall.ELOOP})
		default:
			links++
			at = filepath.Dir(at)
			if filepath.IsAbs(target) {
				at = "/"
			}
			rest = slices.Concat([]string{"."}, strings.Split(target, "/"), rest)
		}
	}
	return at, firstErr
}
