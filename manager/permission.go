package manager

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"roundtable/durable"
)

// foundFile permits a home to found the cluster, once: init writes it for one member, and its manager deletes it when the cluster exists.
// Without it an empty raft folder means lost data.
const foundFile = "found"

// PermitFounding permits a home to found the cluster.
func PermitFounding(home string) error {
	return durable.Write(filepath.Join(home, foundFile), []byte("The permission to found the cluster, once. The manager deletes it when the cluster exists. Never copy it to a member of one.\n"))
}

// mayFound reports whether a home has the permission.
func mayFound(home string) (bool, error) {
	_, err := os.Stat(filepath.Join(home, foundFile))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// markFounded durably revokes the permission to found.
func markFounded(home string) error {
	if err := os.Remove(filepath.Join(home, foundFile)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return durable.Sync(home)
}
