package runner

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"roundtable/backup/nodedata"
	"roundtable/chain/snapshotfile"
	"roundtable/internal/fsutil"
	"roundtable/internal/logkey"
	"roundtable/node"
)

// An operator who has supplied a chain snapshot must learn why the node does not use it. So snapshotDefect both decides
// which files a start skips, and gives the reason.

// snapshots lists the chain snapshots on this host that are worth trying: Roundtable's, the operator's, and those in
// the configuration.
func (v survey) snapshots() (all []node.SnapshotFile) {
	layout := v.logs.layout
	for _, dir := range append([]string{v.paths.LocalFolder(), layout.Snapshots}, v.paths.UpgradeFolders()...) {
		layout.Snapshots = dir
		if c, err := layout.Holds(); err == nil {
			all = append(all, c.Snapshots...)
		}
	}
	configured := v.configuredSnapshots()
	for _, path := range slices.Concat(configured, v.suppliedSnapshots()) {
		listed := slices.ContainsFunc(all, func(f node.SnapshotFile) bool { return f.Path == path })
		if !listed && filepath.IsAbs(path) && isRegularFile(path) {
			all = append(all, describeSnapshot(path))
		}
	}
	return slices.DeleteFunc(all, func(f node.SnapshotFile) bool {
		return v.snapshotDefect(f.Path, slices.Contains(configured, f.Path)) != ""
	})
}

func (v survey) configuredSnapshots() []string {
	return []string{v.paths.BootSnapshot(), v.bootstrap.Snapshot, v.oneOffArgs.path(optSnapshot)}
}

// suppliedSnapshots lists the files that an operator may have put there as chain snapshots. Archives have them in
// nodeos' folder, or at the top.
func (v survey) suppliedSnapshots() []string {
	return slices.Concat(givenSnapshots(v.logs.layout.Snapshots), givenSnapshots(v.logs.layout.Data))
}

// givenSnapshots lists the files in a folder that are named like a chain snapshot, which may be packed.
func givenSnapshots(dir string) (paths []string) {
	entries, _ := os.ReadDir(dir) // the folder may not exist
	for _, e := range entries {
		name := e.Name()
		path := filepath.Join(dir, name)
		isOtherFile := node.IsStateFile(name) || snapshotfile.IsJunk(name)
		if snapshotfile.HasSnapshotName(name) && !isOtherFile && isRegularFile(path) {
			paths = append(paths, path)
		}
	}
	return paths
}

// isRegularFile keeps out pipes, which would block. On error it says no, since nodeos could not open the path either.
func isRegularFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

// snapshotDefect returns why the node does not try a file, worded to follow its name, or "" if it does.
func (v survey) snapshotDefect(path string, configured bool) string {
	// nodeos reports no recognizable error for an incomplete file, so a rescue would not move on to the next one.
	if isTorn(path) {
		return "is incomplete"
	}
	switch err := snapshotfile.Check(path); {
	case errors.Is(err, snapshotfile.ErrNotASnapshot) && nodedata.SnapshotID(path) == "": // nodeos judges its own files
		return "is compressed, or not a chain snapshot"
	case isFileError(err):
		return "cannot be read (" + err.Error() + ")"
	case !configured && !strings.HasSuffix(path, ".bin"):
		return "has a name that does not end in .bin"
	case v.leap5 && snapshotfile.NeedsSpring(path):
		return "was made by Spring, and Leap cannot load it"
	case v.failed.has(v.now, path):
		return "was rejected by nodeos"
	case v.isFromOtherChain(path, configured):
		return "belongs to another chain"
	case !configured && !v.logs.Kept() && describeSnapshot(path).Num == 0:
		return "does not reveal its block"
	}
	return ""
}

// isFromOtherChain reports whether a snapshot is not from the cluster's chain. While that chain is unknown, it compares
// with the chain of the local snapshots, but accepts any configured snapshot.
func (v survey) isFromOtherChain(path string, configured bool) bool {
	if v.cluster != nil && v.cluster.Cluster.ChainID != "" {
		return snapshotfile.OfOtherChain(path, v.cluster.Cluster.ChainID)
	}
	return !configured && snapshotfile.OfOtherChain(path, v.paths.SnapshotChain())
}

// unusedSnapshotsReason explains why a node that has no snapshot to start from cannot use those that were supplied.
func (v survey) unusedSnapshotsReason() string {
	var reasons []string
	for _, path := range v.suppliedSnapshots() {
		why := v.snapshotDefect(path, slices.Contains(v.configuredSnapshots(), path))
		if f := describeSnapshot(path); why == "" && !v.logs.compatible(f) {
			why = fmt.Sprintf("is at block %d, which is not compatible with the logs", f.Num)
		}
		if why != "" {
			reasons = append(reasons, filepath.Base(path)+" "+why)
		}
	}
	return strings.Join(reasons, "; ")
}

// replayIgnoresSnapshot reports whether a node that has never run came with a chain snapshot that it cannot use, such as
// a compressed one. A replay may take weeks, and is not what its operator meant. A node that has run must come back by
// itself, whatever lies in its folders.
func (v survey) replayIgnoresSnapshot() bool {
	isIgnored := func(path string) bool {
		return nodedata.SnapshotID(path) == "" && !v.failed.has(v.now, path) && v.snapshotDefect(path, false) != ""
	}
	return fsutil.IsMissing(v.paths.Journal(stateSizeFile)) && slices.ContainsFunc(v.suppliedSnapshots(), isIgnored)
}

const ignoredSnapshotHint = "unpack or replace that file; to replay all blocks instead, move it away"

func (v survey) ignoredSnapshotProblem() string {
	return "the node has blocks but no state, and " + v.unusedSnapshotsReason()
}

func (s *starter) warnOfUnusedSnapshots(reason string) {
	if reason != "" {
		s.log.Warn("the node cannot use the chain snapshots in its folder", logkey.Reason, reason)
	}
}
