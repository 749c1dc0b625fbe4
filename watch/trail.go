package watch

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// maxLinks is the kernel's limit on symlinks in one path.
const maxLinks = 40

// trails returns the sorted union of trail(path) for all paths.
func trails(paths []string) []string {
	var all []string
	for _, path := range paths {
		if !filepath.IsAbs(path) {
			here, err := os.Getwd()
			if err != nil {
				continue // polling still covers it
			}
			path = here + "/" + path // not cleaned: the kernel follows a link before the ".." after it
		}
		all = append(all, trail(path)...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// trail returns the directory entries that a path's content depends on: every symlink along the path, and the file
// itself or the first missing entry. Their parent paths contain no symlinks.
func trail(path string) []string {
	var names []string
	at := "/"
	rest := parts(path)
	links := 0
	for len(rest) > 0 {
		name := filepath.Join(at, rest[0]) // safe for "..", because at contains no symlinks
		rest = rest[1:]
		info, err := os.Lstat(name)
		switch {
		case err != nil:
			return append(names, name)
		case info.Mode()&fs.ModeSymlink != 0:
			names = append(names, name)
			to, err := os.Readlink(name)
			links++
			if err != nil || links > maxLinks {
				return names
			}
			if filepath.IsAbs(to) {
				at = "/"
			}
			rest = append(parts(to), rest...)
		case len(rest) == 0:
			names = append(names, name)
		default:
			at = name
		}
	}
	return names
}

func parts(path string) []string {
	return slices.DeleteFunc(strings.Split(path, "/"), func(s string) bool { return s == "" || s == "." })
}
