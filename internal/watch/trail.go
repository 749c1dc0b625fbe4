package watch

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"roundtable/internal/fsutil"
)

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
	// The walk ends at an entry that cannot be read, whose creation or change is then the next event.
	end := ""
	_, _ = fsutil.FollowLinks("/", path, func(at string) error {
		end = at
		info, err := os.Lstat(at)
		if err == nil && info.Mode()&fs.ModeSymlink != 0 {
			names = append(names, at)
		}
		return err
	})
	return append(names, end)
}
