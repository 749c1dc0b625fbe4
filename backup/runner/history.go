package runner

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"roundtable/backup/nodedata"
	"roundtable/backup/runner/startplan"
	"roundtable/chain/nodefiles"
	"roundtable/chain/snapshotfile"
	"roundtable/fsm"
	"roundtable/internal/panics"
	"roundtable/node"
)

// No automatic action shortens a node's history: the block, state-history and trace logs that it must keep (package
// nodefiles). Every code path that rebuilds the state consults startplan. If no snapshot is compatible, a node with a
// history waits, and reports what it needs.

type logs struct {
	nodefiles.History
	blocks node.Contents
	layout node.Layout
}

// readLogs inspects the node's logs. On error it still returns the history, but no snapshot counts as compatible.
func readLogs(paths nodedata.Paths) (logs, error) {
	c, err := paths.Contents()
	return logs{paths.History(), c, paths.Layout()}, err
}

func (l logs) blockLog() startplan.Log {
	c := l.blocks
	return startplan.Log{First: c.First, Last: c.Last, Unindexed: c.Unindexed, Replayable: c.Replayable()}
}

// candidate describes a chain snapshot for startplan, noting whether it is on another fork than the block log.
func (l logs) candidate(f node.SnapshotFile) startplan.Snapshot {
	s := startplan.Snapshot{Path: f.Path, Block: f.Num}
	if f.Num != 0 && f.ID != "" {
		own := l.layout.BlockID(f.Num)
		s.OtherFork = own != "" && own != f.ID
	}
	return s
}

// compatible reports whether nodeos can rebuild its state from a chain snapshot while all logs stay in place.
func (l logs) compatible(f node.SnapshotFile) bool {
	return startplan.Fits(l.blockLog(), l.History, l.candidate(f))
}

// accepts reports whether a backup can be restored without losing history.
func (l logs) accepts(b fsm.Backup) bool {
	return !l.Kept() || (b.Copies == fsm.CopiesSnapshot && l.compatible(node.SnapshotFile{Num: b.Of.Head, ID: b.Of.HeadID}))
}

// mismatchError rejects a source that would shorten the node's history.
type mismatchError struct {
	source  string
	history nodefiles.History
}

func (e *mismatchError) Error() string {
	return fmt.Sprintf("%s does not continue the node's %s: %s", e.source, e.history.Kinds, e.history.Needs())
}

// describeSnapshot returns a chain snapshot's size and, if its content or name reveals it, its block.
func describeSnapshot(path string) node.SnapshotFile {
	f := node.SnapshotFile{Path: path}
	if info, err := os.Stat(path); err == nil {
		f.Size = info.Size()
	}
	f.Num, f.ID = snapshotfile.Block(path)
	if f.Num != 0 {
		return f
	}
	if id := nodedata.SnapshotID(path); id != "" {
		num, _ := strconv.ParseUint(id[:8], 16, 32) // an id is valid hex
		f.Num = uint32(num)
		f.ID = id
	}
	return f
}

// rejection records that nodeos rejected a block log. It expires when the log changes.
type rejection struct {
	log, index    time.Time // modification times
	restoreFailed bool      // restoring a backup did not help
}

func rejectionOf(l node.Layout) rejection {
	return rejection{
		log: modTime(filepath.Join(l.Blocks, "blocks.log")), index: modTime(filepath.Join(l.Blocks, "blocks.index")),
	}
}

// currentRejection returns nil unless nodeos has rejected the current block log.
func (s *starter) currentRejection() *rejection {
	r := s.rejection.Load()
	if r == nil {
		return nil
	}
	if now := rejectionOf(s.paths.Layout()); !now.log.Equal(r.log) || !now.index.Equal(r.index) {
		return nil
	}
	return r
}

// recordRejection records that nodeos has rejected the block log of a node with a history. The caller holds s.mu.
func (s *starter) recordRejection(exit node.Exit, swap nodedata.Swap) {
	known := s.currentRejection()
	s.forgetRepairedLog()
	if exit.Cause == node.CauseCorruptBlocks && s.paths.History().Kept() {
		r := rejectionOf(s.paths.Layout())
		r.restoreFailed = (known != nil && known.restoreFailed) || (swap.Operation != 0 && !isUnlinkable(exit))
		s.rejection.Store(&r)
	}
}

// forgetRepairedLog allows failed snapshots to be retried once a rejected block log has been repaired. The caller holds
// s.mu.
func (s *starter) forgetRepairedLog() {
	if s.currentRejection() == nil && s.rejection.Swap(nil) != nil {
		s.failedSnapshots = nil
	}
}

// isUnlinkable reports whether the exit shows that the block log and the state are on different forks.
func isUnlinkable(e node.Exit) bool {
	return e.Cause == node.CauseCorruptBlocks && slices.ContainsFunc(e.Lines, func(line string) bool {
		return strings.Contains(line, "unlinkable_block_exception")
	})
}

const (
	historyInterval    = 10 * time.Second // how often the logs are polled if the node's status is unchanged
	startAttemptWindow = 20 * time.Second // each start attempt of a waiting node fails within this time
)

// reportHistory updates the history report, and any obstacle to crash recovery, until ctx ends.
func (s *starter) reportHistory(ctx context.Context) {
	defer panics.Recover(ctx)
	for lastLogged := ""; ctx.Err() == nil; {
		st, changed := s.node.Supervisor.Watch()
		report := s.historyReport(st)
		s.history.Store(report)
		s.updateForecast(st)
		unused := ""
		if report.Waits() {
			v, _ := s.survey() // on error, all snapshots are incompatible
			unused = v.unusedSnapshotsReason()
		}
		if unused != lastLogged {
			lastLogged = unused
			s.warnOfUnusedSnapshots(unused)
		}
		select {
		case <-changed:
		case <-s.historyChanged:
		case <-time.After(historyInterval):
		case <-ctx.Done():
		}
	}
}

// historyReport describes the node's history, and whether the node is waiting because of it.
func (s *starter) historyReport(st node.Status) *nodefiles.HistoryReport {
	l, _ := readLogs(s.paths) // on error, all snapshots are incompatible
	r := &nodefiles.HistoryReport{History: l.History}
	if !l.Kept() || st.State == node.StateRunning {
		return r
	}
	r.Rejected, r.Bootstrap = s.currentRejection() != nil, s.bootstrapMismatch.Load()
	if r.Bootstrap || s.needsSnapshot(st, l) {
		r.Folder = l.layout.Snapshots
	}
	return r
}

// needsSnapshot reports whether the node is down because it has no state, and nothing to rebuild one from.
func (s *starter) needsSnapshot(st node.Status, l logs) bool {
	tx := s.lock()
	defer s.unlock(tx)
	if _, unsettled := tx.Unsettled(); unsettled || st.Replaying || st.LastExit == nil {
		return false
	}
	switch st.State {
	case node.StateFailed, node.StateBackoff:
		v, _ := s.surveyLocked() // on error, all snapshots are incompatible
		source := v.localPlan(nil).Source
		if !l.blocks.Memory && source == startplan.Nothing {
			return true
		}
		return st.State == node.StateFailed && st.LastExit.Damaged() && source != startplan.LocalSnapshot
	case node.StateStarting:
		return s.history.Load().Waits() && s.now().Sub(st.StartedAt) < startAttemptWindow
	default:
		return false
	}
}
