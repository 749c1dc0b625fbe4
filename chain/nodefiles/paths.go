package nodefiles

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"roundtable/internal/fsutil"
)

// Under returns the path that nodeos finds for path, starting in dir unless path is absolute: see [fsutil.Under].
func Under(dir, path string) string { return fsutil.Under(dir, path) }

// Resolve follows the symbolic links in the existing part of a path.
func Resolve(path string) string { return fsutil.Resolve(path) }

// Linked returns the folders reached through symbolic links in dir: each link to a folder, and the folder of each chain
// file that is a link, such as a blocks.log on another disk. On error a link is left out, since nodeos could not follow
// it either.
func Linked(dir string) []string {
	var all []string
	entries, _ := os.ReadDir(dir) // it need not exist
	for _, e := range entries {
		if e.Type()&fs.ModeSymlink == 0 {
			continue
		}
		path := filepath.Join(dir, e.Name())
		switch info, err := os.Stat(path); {
		case err == nil && info.IsDir():
			all = append(all, path)
		case err == nil && isChainFile(e.Name()):
			all = append(all, filepath.Dir(Resolve(path)))
		}
	}
	return all
}

func isChainFile(name string) bool {
	isLog := strings.HasPrefix(name, "blocks") || strings.Contains(name, "_history")
	return isLog || slices.Contains([]string{".bin", ".dat"}, filepath.Ext(name))
}
