package node

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// FileKind describes how nodeos changes a data file.
type FileKind string

// File kinds are only hints for copying: no file is certain to stay unchanged until the node has stopped.
const (
	FileImmutable FileKind = "immutable" // a completed stride of the block log, never changed until it is deleted or archived
	FileAppended  FileKind = "appended"  // only appended to: blocks.log and blocks.index, unless the log is pruned
	FileChanged   FileKind = "changed"   // rewritten in place or completely
)

// DataFile is a file that belongs in a data backup.
type DataFile struct {
	Name string // name in the backup, with slashes: "blocks/blocks.log". Layout.Place returns its path on any node
	Path string // local path
	Kind FileKind
	Size int64
}

// Files lists the files a node needs to resume after a stop (fact 18), sorted by name: the block log with its index and
// retained strides, the fork database, and the whole state directory. The list is complete only after a clean stop
// (Supervisor.StoppedCleanly), because fork_db.dat and chain_head.dat do not exist while nodeos is running. Immutable
// and appended files may be backed up before the node stops.
//
// An appended file can start over: with blocks-log-stride, a full blocks.log is renamed to a stride and replaced by an
// empty one. So check a file's size and first bytes before resuming a partial upload.
//
// Not included: snapshots, finalizers/ (never backed up), archived strides (nodeos no longer reads them), state
// history, and data moved aside by a recovery.
func (l Layout) Files() ([]DataFile, error) {
	var all []DataFile
	growing := FileAppended
	if head, err := readLogHead(l.log()); err == nil && head.pruned {
		growing = FileChanged // pruning punches holes at its start and rewrites the count at its end
	}
	add := func(name, path string, kind FileKind) error {
		info, err := os.Stat(path)
		if errors.Is(err, fs.ErrNotExist) || (err == nil && !info.Mode().IsRegular()) {
			return nil
		}
		if err == nil {
			all = append(all, DataFile{Name: name, Path: path, Kind: kind, Size: info.Size()})
		}
		return err
	}
	err := errors.Join(add("blocks/blocks.log", l.log(), growing), add("blocks/blocks.index", l.index(), growing),
		add("blocks/reversible/fork_db.dat", l.forkDB(), FileChanged))
	strides, serr := l.strides()
	for _, s := range strides {
		folder := "blocks/"
		if l.Retained != l.Blocks {
			folder = "retained/"
		}
		for _, ext := range []string{".log", ".index"} {
			err = errors.Join(err, add(folder+s.name+ext, filepath.Join(l.Retained, s.name+ext), FileImmutable))
		}
	}
	names, derr := list(l.State)
	for _, name := range names {
		err = errors.Join(err, add("state/"+name, filepath.Join(l.State, name), FileChanged))
	}
	if err = errors.Join(err, serr, derr); err != nil {
		return nil, err
	}
	slices.SortFunc(all, func(a, b DataFile) int { return strings.Compare(a.Name, b.Name) })
	return all, nil
}

// list returns the names in a directory, none if it does not exist.
func list(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	names := make([]string, len(entries))
	for i, e := range entries {
		names[i] = e.Name()
	}
	return names, err
}
