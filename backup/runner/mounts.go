package runner

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"roundtable/chain/nodefiles"
	"roundtable/internal/durable"
	"roundtable/internal/fsutil"
	"roundtable/internal/logkey"
	"roundtable/node"
)

// A folder whose file system is not mounted looks as if an operator had emptied it. Without a check, a rebuild would
// set the good state aside and start a new block log under the mount point.

// mountRecord is HOME/backup/mounts.json: where each folder of chain data was at the node's last start.
type mountRecord map[string]folderMount

type folderMount struct {
	Real  string `json:"real"`  // the folder with symlinks resolved
	Mount string `json:"mount"` // its mount point
}

// of returns a folder's entry. A folder that has a new path, such as a link in a moved home, is known by its target.
func (r mountRecord) of(folder string) (folderMount, bool) {
	if was, known := r[folder]; known {
		return was, true
	}
	target := linkTarget(folder)
	for _, was := range r {
		if was.Real == target {
			return was, true
		}
	}
	return folderMount{}, false
}

// linkTarget resolves the links in a path, including a last one whose target is missing.
func linkTarget(folder string) string {
	target := nodefiles.Resolve(folder)
	if missing, err := os.Readlink(target); err == nil {
		return nodefiles.Resolve(nodefiles.Under(filepath.Dir(target), missing))
	}
	return target
}

func (s *starter) mountsPath() string { return s.paths.Journal("mounts.json") }

// chainFolders returns the folders that must be present for the node to start safely.
func (s *starter) chainFolders() []string {
	dirs := s.paths.Dirs()
	retainedHistory := nodefiles.StoresOf(dirs)["state-history-retained-dir"]
	return slices.DeleteFunc(append(dirs.Monitored(), dirs.RetainedBlocks, retainedHistory), func(dir string) bool {
		return dir == "" || dir == dirs.Data || dir == dirs.Snapshots
	})
}

// missingMountReason returns "PROBLEM; ADVICE" if a file system that held the node's data is no longer mounted, or a
// link no longer leads to that data; otherwise "". If the record is corrupt and the blocks or the state are missing,
// it assumes that a mount is missing.
func (s *starter) missingMountReason() string {
	record, _, err := durable.Load[mountRecord](s.mountsPath())
	if err != nil {
		if dirs := s.paths.Dirs(); hasFiles(dirs.Blocks) && hasFiles(dirs.State) {
			return ""
		}
		return "its blocks or its state are missing, and the record of their file systems cannot be read; " +
			"if all of them are mounted, delete " + s.mountsPath()
	}
	mounts, err := nodefiles.ReadMounts(nodefiles.OwnMountInfo)
	if err != nil {
		return "" // unknown, so let the node start, as a plain nodeos would
	}
	recordPath := nodefiles.Resolve(s.mountsPath())
	for _, folder := range s.chainFolders() {
		was, known := record.of(folder)
		copied := fsutil.InsideByName(was.Mount, recordPath) // the record is on that file system, so the home has moved
		if known && !copied && was.isUnmounted(folder, mounts) {
			return fmt.Sprintf("%s is not mounted; mount it and restart the service, "+
				"or to continue without its data, delete %s", was.Mount, s.mountsPath())
		}
		if known && s.leavesDataBehind(folder, was) {
			return fmt.Sprintf("%s now leads to an empty folder instead of %s; correct the link, or to do without that "+
				"data, add %[2]q to node.give_up_dirs in config.toml and reload", folder, was.Real)
		}
	}
	return ""
}

// leavesDataBehind reports whether a changed link leads from a folder's data to an empty folder, and the operator has not
// given that data up. The blocks count even if they are gone, as after a move and a mistyped link.
func (s *starter) leavesDataBehind(folder string, was folderMount) bool {
	unchanged := nodefiles.Resolve(folder) == was.Real || linkTarget(folder) == was.Real
	if unchanged || hasFiles(folder) {
		return false
	}
	c := s.cfg()
	isNamed := func(dir string) bool { return fsutil.InsideByName(nodefiles.Under(c.Manager.Home, dir), was.Real) }
	if slices.ContainsFunc(c.Node.GiveUpDirs, isNamed) {
		return false
	}
	return folder == s.paths.Dirs().Blocks || hasFiles(was.Real)
}

// isUnmounted reports whether a folder is empty and its mount point is now an ancestor of the recorded one. On error
// the folder counts as empty, which holds the node back if the mount has changed.
func (was folderMount) isUnmounted(folder string, mounts nodefiles.Mounts) bool {
	if _, err := os.Stat(folder); err == nil && nodefiles.Resolve(folder) != was.Real {
		return false // a symlink was changed
	}
	now, found := mounts.PointOf(was.Real)
	return found && now != was.Mount && fsutil.InsideByName(now, was.Mount) && !hasFiles(was.Real)
}

// hasFiles reports whether there is a file below a folder, which may be a link. A missing folder has none.
func hasFiles(dir string) (found bool) {
	_ = filepath.WalkDir(dir+"/", func(_ string, entry fs.DirEntry, err error) error {
		found = err == nil && !entry.IsDir()
		if found {
			return fs.SkipAll
		}
		return nil
	})
	return found
}

// checkMounts blocks the node's start while a file system is missing, and otherwise records the mount points.
func (s *starter) checkMounts() error {
	if _, _, err := durable.Load[mountRecord](s.mountsPath()); err != nil {
		s.log.Warn("the record of the file systems of the node's data cannot be read", logkey.Err, err)
	}
	if text := s.missingMountReason(); text != "" {
		return &node.HeldError{Cause: node.CauseNotMounted, Text: text, Why: s.missingMountReason}
	}
	if err := s.recordMounts(); err != nil {
		s.log.Warn("cannot record the file systems of the node's data", logkey.Err, err)
	}
	return nil
}

func (s *starter) recordMounts() error {
	mounts, err := nodefiles.ReadMounts(nodefiles.OwnMountInfo)
	if err != nil {
		return err
	}
	now := mountRecord{}
	for _, folder := range s.chainFolders() {
		target := nodefiles.Resolve(folder)
		if point, found := mounts.PointOf(target); found {
			now[folder] = folderMount{Real: target, Mount: point}
		}
	}
	before, _, err := durable.Load[mountRecord](s.mountsPath())
	if err == nil && maps.Equal(before, now) {
		return nil
	}
	return durable.Save(s.mountsPath(), now)
}
