package nodebackup

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"roundtable/internal/snapshotfile"
	"roundtable/logkey"
	"roundtable/manager/nodebackup/internal/nodedata"
	"roundtable/node"
)

// A state that nodeos cannot load after a kill or a power loss is moved aside and rebuilt from a local chain snapshot
// and the block log (fact 18). If the log does not fit either, the snapshot is used alone and the log is kept aside,
// unless the node keeps a history (history.go).
// All of this is a swap, so a crash at any point leaves one of the two data sets complete. finalizers/ stays.

// Descriptions of the source of a rebuilt state, for the log and the journal.
const (
	fromBlocks       = "the blocks that are there"
	fromSnapshotFile = "the chain snapshot " // followed by its path
)

// repairFailed reports whether a start on repaired data failed in a way that another source may cure.
func repairFailed(e node.Exit) bool {
	causes := []node.Cause{node.CauseBadSnapshot, node.CauseSIGSEGV, node.CauseStartTimeout}
	return e.Damaged() || slices.Contains(causes, e.Cause)
}

// unfinished reports a state left by an incomplete first start, which no later start can load (fact 56).
func unfinished(e node.Exit) bool {
	return slices.ContainsFunc(append([]string{e.Detail}, e.Lines...), func(line string) bool {
		return strings.Contains(line, "state database version pre-dates versioning") ||
			strings.Contains(line, "database_header_object in read only database")
	})
}

// rescue implements Runner.Rescue.
func (s *starter) rescue(exit node.Exit) (again bool, wait string) {
	if s.preferRestore(exit) {
		return true, ""
	}
	tx := s.lock()
	defer s.unlock(tx)
	swap, unsettled := tx.Unsettled()
	s.noteRejection(exit, swap)
	var err error
	switch {
	case s.blocked != "":
	case unsettled && !swap.Rescue: // a restore or a bootstrap is in progress
		if swap.Operation == 0 && len(swap.Only) > 0 && !swap.Up && repairFailed(exit) {
			err = s.takeBackBootstrap(tx, swap, exit)
		}
	case !unsettled:
		again, wait, err = s.beginRescue(tx, exit)
	case swap.Up:
	case swap.Snapshot == "" && unfinished(exit): // the rescue's own start failed, too
		if err = tx.Settle(); err == nil {
			again, wait, err = s.beginRescue(tx, exit)
		}
	case repairFailed(exit):
		again, err = s.nextRescue(tx, exit)
	}
	if err != nil {
		s.log.Error("the node's state cannot be replaced", logkey.Err, err)
		return false, ""
	}
	return again, wait
}

// beginRescue replaces a state if there is something to rebuild it from.
func (s *starter) beginRescue(tx nodedata.Tx, exit node.Exit) (again bool, wait string, err error) {
	fresh := unfinished(exit)
	if !fresh && !exit.Damaged() {
		return false, "", nil
	}
	l, err := readLogs(s.paths)
	if err != nil {
		return false, "", err
	}
	c := l.blocks
	source, snapshot, only := fromBlocks, "", []string{"state"}
	switch snapshots := s.usable(l); {
	case len(snapshots) > 0:
		source, snapshot = fromSnapshotFile+snapshots[0].Path, snapshots[0].Path
		if wait = s.space.stateShortage(); wait != "" {
			// A state that another version could load is given up only for a snapshot that is known to fit the block log.
			if !slices.ContainsFunc(snapshots, func(f node.SnapshotFile) bool {
				return (f.Num != 0 || exit.Dirty()) && snapshotfile.Verify(f.Path) == nil
			}) {
				return false, wait, nil
			}
			if err := tx.DeleteState(); err != nil {
				return false, "", err
			}
		}
	case fresh && c.Unindexed: // nodeos will say what the block log lacks
	case fresh && c.Last <= 1 && !l.Kept(): // a chain without blocks
		only, source = []string{"state", "blocks"}, "nothing: its first start failed"
	case fresh && c.Replayable() && l.AllowsReplay():
	default:
		return false, "", nil
	}
	s.log.Warn("nodeos cannot load its state: it is moved aside and made anew", "from", source,
		logkey.Reason, exit.String())
	suffix := nodedata.SuffixState
	if exit.Dirty() || fresh {
		suffix = nodedata.SuffixDirty
	}
	if err := tx.Rescue(source, snapshot, only, suffix); err != nil {
		return false, "", err
	}
	if c.Clean() && s.lastUp != "" && s.lastUp != s.failedProgram {
		if err := tx.KeepStateFor(s.lastUp); err != nil {
			s.log.Warn("a rollback would have to rebuild the state", logkey.Err, err)
		}
	}
	return true, "", nil
}

// nextRescue tries the snapshot before the one that failed, and the newest one without the block log if all fail and the
// node keeps no history.
func (s *starter) nextRescue(tx nodedata.Tx, exit node.Exit) (again bool, err error) {
	next, _ := tx.Unsettled()
	if next.Snapshot == "" {
		return false, nil
	}
	next.Tried = append(slices.Clone(next.Tried), next.Snapshot)
	l, err := readLogs(s.paths)
	if err != nil {
		return false, err
	}
	tried := func(f node.SnapshotFile) bool { return slices.Contains(next.Tried, f.Path) }
	left := slices.DeleteFunc(s.usable(l), tried)
	switch {
	case len(next.Only) == 0: // already without the block log
		if left = nil; exit.Cause == node.CauseBadSnapshot {
			left = slices.DeleteFunc(s.snapshots(false), tried)
		}
	case len(left) == 0 && !l.Kept():
		return s.withoutLog(tx, exit, next.Tried)
	}
	if len(left) == 0 {
		s.log.Error("no chain snapshot restores the node", "tried", next.Tried, logkey.Reason, exit.String())
		s.failedSnapshots.add(s.now(), next.Tried)
		return false, tx.Revert()
	}
	s.log.Warn("the node does not start from a chain snapshot: trying the next one", "failed", next.Snapshot,
		"next", left[0].Path, logkey.Reason, exit.String())
	return true, tx.SwitchSnapshot(left[0].Path, next.Tried)
}

// withoutLog starts from the newest snapshot alone and keeps the block log aside. The state to be replaced stays aside.
func (s *starter) withoutLog(tx nodedata.Tx, exit node.Exit, tried []string) (again bool, err error) {
	snapshots := s.snapshots(false)
	if exit.Cause == node.CauseBadSnapshot {
		snapshots = slices.DeleteFunc(snapshots, func(f node.SnapshotFile) bool { return slices.Contains(tried, f.Path) })
	}
	if err := tx.Revert(); err != nil {
		return false, err
	}
	if len(snapshots) == 0 {
		s.failedSnapshots.add(s.now(), tried)
		return false, nil
	}
	s.log.Error("the node's block log cannot be used", "from", snapshots[0].Path, logkey.Reason, exit.String())
	text := fmt.Sprintf("the node's block log cannot be used (%s): the node restarts from %s, "+
		"and its former data is kept in %s", exit.String(), snapshots[0].Path, s.paths.Data(nodedata.AsideFolder))
	s.alarm("blocks", "", text)
	return true, tx.Rescue(fromSnapshotFile+snapshots[0].Path, snapshots[0].Path, nil, nodedata.SuffixBlocks)
}

// rebuildState rebuilds a missing state if there are blocks, such as after the reboot of a machine that kept it in
// memory. nodeos would refuse to start or replay all blocks.
func (s *starter) rebuildState(tx nodedata.Tx) error {
	if _, unsettled := tx.Unsettled(); unsettled {
		return nil
	}
	l, err := readLogs(s.paths)
	if err != nil || l.blocks.Memory || l.blocks.Last <= 1 && !l.Kept() {
		return nil //nolint:nilerr // nodeos will say what is wrong
	}
	snapshots := s.usable(l)
	if len(snapshots) == 0 {
		return nil
	}
	s.log.Warn("the node has blocks but no state: rebuilding the state", "from", snapshots[0].Path)
	return tx.Rescue(fromSnapshotFile+snapshots[0].Path, snapshots[0].Path, []string{"state"}, nodedata.SuffixDirty)
}

// usable are the chain snapshots that fit the node's logs, newest first.
func (s *starter) usable(l logs) []node.SnapshotFile {
	return slices.DeleteFunc(s.snapshots(l.Kept()), func(f node.SnapshotFile) bool { return !l.fits(f) })
}

// restorable implements Runner.Restorable.
func (s *starter) restorable() bool {
	tx := s.lock()
	defer s.unlock(tx)
	l, err := readLogs(s.paths)
	return err == nil && len(s.usable(l)) > 0
}

// snapshots are all local chain snapshots that have not failed lately, newest first: Roundtable's, the operator's, and those
// in the configuration. With anyName, the operator's need not be named as nodeos names them. The caller holds s.mu.
func (s *starter) snapshots(anyName bool) []node.SnapshotFile {
	layout := s.paths.Layout()
	var all []node.SnapshotFile
	for _, dir := range append([]string{s.paths.LocalFolder(), layout.Snapshots}, s.paths.UpgradeFolders()...) {
		layout.Snapshots = dir
		if c, err := layout.Holds(); err == nil {
			all = append(all, c.Snapshots...)
		}
	}
	given := []string{s.paths.BootSnapshot(), s.cfg().Bootstrap.Snapshot, s.argSnapshot}
	if anyName {
		given = append(given, givenSnapshots(s.paths.Layout().Snapshots)...)
	}
	for _, file := range given {
		if slices.ContainsFunc(all, func(f node.SnapshotFile) bool { return f.Path == file }) {
			continue
		}
		if info, err := os.Stat(file); err == nil && filepath.IsAbs(file) && info.Mode().IsRegular() && snapshotfile.Readable(file) {
			all = append(all, describeSnapshot(file))
		}
	}
	slices.SortStableFunc(all, func(a, b node.SnapshotFile) int { return cmp.Compare(b.Num, a.Num) })
	return slices.DeleteFunc(all, func(f node.SnapshotFile) bool {
		// nodeos reports an incomplete file like a wrong option, so no other snapshot would be tried.
		return s.failedSnapshots.has(s.now(), f.Path) || errors.Is(snapshotfile.Verify(f.Path), snapshotfile.ErrIncomplete)
	})
}

// newestUsable returns the newest chain snapshot that fits the node's logs.
func (s *starter) newestUsable() (node.SnapshotFile, error) {
	tx := s.lock()
	defer s.unlock(tx)
	l, err := readLogs(s.paths)
	if err != nil {
		return node.SnapshotFile{}, err
	}
	usable := s.usable(l)
	if len(usable) == 0 {
		return node.SnapshotFile{}, errors.New("no chain snapshot fits the block log")
	}
	return usable[0], nil
}
