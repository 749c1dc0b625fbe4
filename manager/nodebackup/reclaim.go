package nodebackup

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"roundtable/meter"
	"roundtable/node"
)

// ReclaimSnapshots removes the local chain snapshots on a folder's disk, except the newest and those that a reader may
// need. It returns what it removed, "" for nothing.
func (r *Runner) ReclaimSnapshots(dir string) (removed string, err error) {
	if !node.SameDisk(dir, r.localFolder()) {
		return "", nil
	}
	size := int64(0)
	for _, f := range r.surplusSnapshots(1) {
		if failed := os.Remove(f.Path); failed != nil {
			err = errors.Join(err, failed)
			continue
		}
		size += f.Size
	}
	if size > 0 {
		removed = fmt.Sprintf("old chain snapshots, %s", meter.FormatSize(size))
	}
	return removed, err
}

// ReclaimAside removes the node's former data on a folder's disk before its time, except what may exist nowhere else.
func (r *Runner) ReclaimAside(dir string) (removed string, err error) {
	for _, folder := range r.asides() {
		if !node.SameDisk(dir, folder) {
			continue
		}
		for _, name := range names(folder) {
			if _, ok := r.droppable(name); !ok {
				continue
			}
			path := filepath.Join(folder, name)
			before := len(filesIn(path))
			err = errors.Join(err, r.prune(path, false))
			if len(filesIn(path)) < before {
				removed += " " + path
			}
		}
	}
	if removed != "" {
		removed = "the node's former data in" + removed
	}
	return removed, err
}
