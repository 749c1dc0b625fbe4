package nodedata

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
func (m *Mover) ReclaimSnapshots(dir string) (removed string, err error) {
	if !node.SameDisk(dir, m.paths.LocalFolder()) {
		return "", nil
	}
	size := int64(0)
	for _, f := range m.surplusSnapshots(1) {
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
func (m *Mover) ReclaimAside(dir string) (removed string, err error) {
	for _, folder := range m.asides() {
		if !node.SameDisk(dir, folder) {
			continue
		}
		for _, name := range Subfolders(folder) {
			path := filepath.Join(folder, name)
			if _, ok := m.droppable(path); !ok {
				continue
			}
			before := len(filesIn(path))
			err = errors.Join(err, m.prune(path, false))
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
