package cluster

import (
	"errors"
	"os"
	"path/filepath"

	"roundtable/fsm"
)

// HasLog reports whether a raft folder has a log file, even an empty one. On error it says no: the start then fails.
func HasLog(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, raftFile))
	return err == nil
}

// StoredState returns the state in a raft folder that no manager has open. The cluster's name is "" if the member has
// not joined one.
func StoredState(dir string) (*fsm.State, error) {
	stores, err := fileStores(dir, raftLogger(quiet), false)
	if err != nil {
		return nil, err
	}
	folder := &Recovery{dir: dir, stores: stores}
	if err := errors.Join(folder.read(), folder.Close()); err != nil {
		return nil, err
	}
	return folder.found.State, nil
}
