package nodefiles

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"roundtable/internal/fsutil"
)

// SnapshotsToCreate returns the folder that must be created before nodeos starts, or "". nodeos creates a relative
// snapshots-dir, but not an absolute one. It is an error if the folder cannot be created, or if its parent is missing
// too, as on a disk that is not mounted.
func SnapshotsToCreate(d Dirs) (string, error) {
	absolute := slices.ContainsFunc(d.optionFolders, func(f Folder) bool {
		return f.Option == "snapshots-dir" && filepath.IsAbs(f.Value)
	})
	if _, err := os.Stat(d.Snapshots); !absolute || !errors.Is(err, fs.ErrNotExist) {
		return "", nil // nodeos reports any other error
	}
	dir := filepath.Clean(d.Snapshots)
	if fsutil.IsLink(dir) {
		return "", fmt.Errorf("snapshots-dir: %s is a link that leads nowhere", dir)
	}
	if fsutil.InsideByName(d.Data, dir) { // the manager creates that folder, if it is missing
		return dir, nil
	}
	parent := filepath.Dir(dir)
	if err := unix.Access(parent, unix.W_OK); err != nil {
		return "", fmt.Errorf("snapshots-dir: cannot create %s in %s: %w", filepath.Base(dir), parent, err)
	}
	return dir, nil
}

// SnapshotsHint is the advice for an error of SnapshotsToCreate.
const SnapshotsHint = "correct the path, mount its disk, or create the folder for the service's user"
