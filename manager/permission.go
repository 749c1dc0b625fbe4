package manager

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"roundtable/internal/durable"
)

// foundingPermitFile is a one-time permission to create ("found") the cluster. init writes it for one member, whose
// manager deletes it once the cluster exists. Without the file, an empty raft folder means that data was lost.
const foundingPermitFile = "found"

// PermitFounding allows the member in home to create the cluster.
func PermitFounding(home string) error {
	return durable.Write(filepath.Join(home, foundingPermitFile), []byte("One-time permission to found the cluster. "+
		"The manager deletes it when the cluster exists. Never copy it to a member of an existing cluster.\n"))
}

func mayCreateCluster(home string) (bool, error) {
	_, err := os.Stat(filepath.Join(home, foundingPermitFile))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// markFounded durably revokes the permission to create the cluster.
func markFounded(home string) error {
	if err := os.Remove(filepath.Join(home, foundingPermitFile)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return durable.Sync(home)
}
