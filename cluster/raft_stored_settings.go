package cluster

import (
	"errors"
	"os"
	"path/filepath"

	"roundtable/fsm"
)

// HasLog reports whether a raft folder has a log file, even an empty one.
func HasLog(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, raftFile))
	return err == nil
}

// StoredSettings returns the cluster's settings according to a raft folder that no manager has open. The name is "" if
// the member has not joined a cluster.
func StoredSettings(dir string) (fsm.Cluster, error) {
	stores, err := fileStores(dir, raftLogger(quiet), false)
	if err != nil {
		return fsm.Cluster{}, err
	}
	folder := &Recovery{dir: dir, stores: stores}
	if err := errors.Join(folder.read(), folder.Close()); err != nil {
		return fsm.Cluster{}, err
	}
	return folder.found.State.Cluster, nil
}
