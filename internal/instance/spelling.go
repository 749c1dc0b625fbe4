package instance

import (
	"path/filepath"
	"slices"

	"roundtable/internal/fsutil"
)

// ServiceHome returns a home as its service names it, so that [Of] knows it also by a relative path or through a link.
// A home without a service is returned as it is. root is the file system's root.
func ServiceHome(root, home string) string {
	names, _ := listNames(root) // if they cannot be listed, the default one remains
	var homes []string
	for _, name := range names {
		homes = append(homes, filepath.Join(root, name.ConfiguredHome(filepath.Join(root, "etc"))))
	}
	i := slices.IndexFunc(homes, func(known string) bool { return fsutil.SameFile(known, home) })
	if i < 0 || slices.Contains(homes, home) {
		return home
	}
	return homes[i]
}
