package versions

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// Retain removes downloaded versions, except the `keep` newest ones, the current one and the needed ones, and returns
// the removed tags. It never removes a version that an operator installed, or one whose files a remaining version uses.
// needed lists tags, and absolute paths of files. Nothing is removed while the current version cannot be loaded, since
// the files that it uses are then unknown.
func (h *Home) Retain(keep int, needed ...string) (removed []string, err error) {
	all, err := h.List()
	if err != nil {
		return nil, err
	}
	type fetched struct {
		Version
		at time.Time
	}
	var old []fetched
	var remaining []Version
	for _, v := range all {
		if v.Current && v.Err != nil {
			return nil, nil //nolint:nilerr // keeping all is safe, and loading the current version reports this error
		}
		at, downloaded := downloadedAt(v.Version)
		if !downloaded || v.Current || slices.Contains(needed, v.Tag) || anyInFolder(needed, v.Dir) {
			remaining = append(remaining, v.Version)
			continue
		}
		old = append(old, fetched{v.Version, at})
	}
	slices.SortFunc(old, func(a, b fetched) int { return b.at.Compare(a.at) })
	var surplus []Version
	for i, v := range old {
		if i < keep {
			remaining = append(remaining, v.Version)
		} else {
			surplus = append(surplus, v.Version)
		}
	}
	for _, v := range unusedBy(remaining, surplus) {
		if failed := h.Remove(v.Tag); failed != nil {
			err = errors.Join(err, failed)
			continue
		}
		removed = append(removed, v.Tag)
	}
	return removed, err
}

// downloadedAt returns when a version was downloaded. ok is false if an operator installed it, or may have. On error it
// is false, so the version is kept.
func downloadedAt(v Version) (at time.Time, ok bool) {
	if _, err := os.Readlink(v.Dir); err == nil {
		return time.Time{}, false // a symlink made by Link
	}
	info, err := os.Lstat(filepath.Join(v.Dir, stagedName))
	if err != nil {
		return time.Time{}, false
	}
	_, downloaded, err := readNote(v)
	return info.ModTime(), err == nil && downloaded
}

// unusedBy returns the candidates whose files none of the users needs, directly or through another candidate.
func unusedBy(users, candidates []Version) []Version {
	if len(users) == 0 {
		return candidates
	}
	var used, unused []Version
	for _, v := range candidates {
		if slices.ContainsFunc(users, func(user Version) bool { return usesFolder(user, v.Dir) }) {
			used = append(used, v)
		} else {
			unused = append(unused, v)
		}
	}
	return unusedBy(used, unused)
}

// usesFolder reports whether a version's folder, or a file that its run.toml names, lies in dir or is reached through
// it.
func usesFolder(v Version, dir string) bool {
	paths := []string{v.Dir, v.Binary, v.Config}
	args := slices.Clone(v.Args)
	for _, s := range v.Sidecars {
		paths = append(paths, s.Binary)
		args = append(args, s.Args...)
	}
	for _, arg := range args {
		_, value, _ := strings.Cut(arg, "=")
		paths = append(paths, arg, value)
	}
	return anyInFolder(paths, dir)
}

// anyInFolder reports whether one of the absolute paths lies in dir or is reached through it. It ignores the others.
func anyInFolder(paths []string, dir string) bool {
	for _, path := range paths {
		if !filepath.IsAbs(path) {
			continue
		}
		target, err := filepath.EvalSymlinks(path)
		if isBelow(path, dir) || (err == nil && isBelow(target, dir)) {
			return true
		}
	}
	return false
}

// isBelow reports whether dir is the path or one of its parents, under any name.
func isBelow(path, dir string) bool {
	for ; path != filepath.Dir(path); path = filepath.Dir(path) {
		if sameFolder(path, dir) {
			return true
		}
	}
	return false
}
