package runner

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"roundtable/backup/nodedata"
	"roundtable/backup/runner/startplan"
	"roundtable/chain/snapshotfile"
	"roundtable/internal/logkey"
	"roundtable/node"
)

// A rescue rebuilds a missing or unloadable state from a local chain snapshot and the block log (fact 18). A log that
// is incompatible with the snapshot is set aside, unless the node keeps history (see nodefiles.History). The rescue
// is a nodedata.Swap, so a crash at any point leaves either the old or the new data complete. finalizers/ is untouched.

// Descriptions of the source of a rebuilt state, for the log and the journal.
const (
	fromBlocks       = "the existing blocks"
	fromSnapshotFile = "the chain snapshot " // followed by its path
)

// repairFailed reports whether a start on repaired data failed in a way that another source may fix.
func repairFailed(e node.Exit) bool {
	causes := []node.Cause{node.CauseBadSnapshot, node.CauseSIGSEGV, node.CauseStartTimeout}
	return e.Damaged() || slices.Contains(causes, e.Cause)
}

// isUnfinishedState reports whether the exit was caused by a state left by an incomplete first start, which no later
// start can load (fact 56).
func isUnfinishedState(e node.Exit) bool {
	return outputContains(e, "state database version pre-dates versioning",
		"database_header_object in read only database")
}

// refusesForkDB reports whether nodeos rejected the fork database at startup, as Leap does with one written by Spring
// (fact 79).
func refusesForkDB(e node.Exit) bool {
	return e.AtStart() && outputContains(e, "fork_database_exception: ", `  {"fork_db_dat":`)
}

func outputContains(e node.Exit, texts ...string) bool {
	output := e.Detail + "\n" + strings.Join(e.Lines, "\n")
	return slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(output, text) })
}

// stateAfter infers the state's condition from how nodeos exited.
func stateAfter(e node.Exit) startplan.State {
	switch {
	case isUnfinishedState(e):
		return startplan.Unfinished
	case e.Cause == node.CauseCorruptBlocks:
		return startplan.BadLog
	case e.StateMayBeSound():
		return startplan.OtherBuild
	case e.Damaged():
		return startplan.Dirty
	}
	return startplan.Good
}

// rescue implements Runner.Rescue.
func (s *starter) rescue(exit node.Exit) (restart bool, wait string) {
	s.awaitCatalog(stateAfter(exit))
	tx := s.lock()
	defer s.unlock(tx)
	swap, unsettled := tx.Unsettled()
	loadsSnapshot := unsettled && !swap.Up && swap.Snapshot != ""
	if loadsSnapshot && refusesForkDB(exit) {
		moved := tx.SetForkDBAside()
		if moved {
			return true, "" // neither the snapshot nor the block log is at fault
		}
	}
	s.recordRejection(exit, swap)
	var err error
	switch {
	case s.blockedReason != "":
	case unsettled && isBootstrapOfData(swap):
		restart, wait, err = s.rescueBootstrap(tx, swap, exit)
	case unsettled && !swap.Rescue: // a restore or a bootstrap is in progress
		if swap.Operation == 0 && len(swap.Only) > 0 && !swap.Up && repairFailed(exit) {
			err = s.revertBootstrap(tx, swap, exit)
		}
	case !unsettled:
		restart, wait, err = s.beginRescue(tx, exit)
	case swap.Up:
	case swap.Snapshot == "" && isUnfinishedState(exit): // the first start after the rescue failed too
		if err = tx.Settle(); err == nil {
			restart, wait, err = s.beginRescue(tx, exit)
		}
	case repairFailed(exit):
		restart, err = s.nextRescue(tx, exit)
	}
	if err != nil {
		s.log.Error("the node's state cannot be replaced", logkey.Err, err)
		return false, ""
	}
	return restart, wait
}

// The entries of the data folder that a rescue replaces.
var (
	onlyState      = []string{"state"}
	stateAndBlocks = []string{"state", "blocks"}
)

// beginRescue replaces the state if there is a source to rebuild it from. A replay is left to the supervisor.
func (s *starter) beginRescue(tx nodedata.Tx, exit node.Exit) (restart bool, wait string, err error) {
	state := stateAfter(exit)
	if state == startplan.Good {
		return false, "", nil
	}
	v, err := s.surveyLocked()
	if err != nil {
		return false, "", err
	}
	facts := v.facts(state)
	switch plan := startplan.Choose(facts); {
	case plan.Source == startplan.LocalSnapshot:
		wait, err = s.replaceState(tx, v.logs.blocks, plan, exit)
		return wait == "", wait, err
	case state == startplan.Unfinished:
		return true, "", s.clearFirstStart(tx, v.logs, exit)
	case plan.Source == startplan.Restore:
		return s.stopForRestore(facts), "", nil
	case v.mayStartAfresh(exit):
		return true, "", s.clearFirstStart(tx, v.logs, exit)
	}
	return false, "", nil
}

// mayStartAfresh reports whether the node has nothing to lose, and a configured source to begin with. A power loss soon
// after the first start leaves a state that nodeos can never load, and no block.
func (v survey) mayStartAfresh(exit node.Exit) bool {
	if !v.paths.WritesBlockLog() {
		return false // it may have no blocks however long it has run
	}
	useless := exit.Dirty() || exit.Cause == node.CauseReplayRequired
	hasBlocks := v.logs.blocks.Last > 0 || v.logs.blocks.Unindexed || v.logs.Kept()
	return useless && !hasBlocks && v.initialSource().Source != startplan.Nothing
}

func (s *starter) logRescue(source string, exit node.Exit) {
	s.log.Warn("nodeos cannot load its state: it is moved aside and made anew", "from", source,
		logkey.Reason, exit.String())
}

// replaceState replaces the state that nodeos rejected, or returns why the node must wait for disk space.
func (s *starter) replaceState(
	tx nodedata.Tx, c node.Contents, plan startplan.Plan, exit node.Exit,
) (wait string, err error) {
	// A dirty state is useless, and may occupy as much memory as the new one needs. A state that another version could
	// load is deleted only to free space, and only if the snapshot is known to match the block log.
	shortage := s.space.stateShortage()
	replaceable := plan.Snapshot.Block != 0 && (!plan.DropLog || !exit.StateMayBeSound())
	expendable := exit.Dirty() || (shortage != "" && replaceable)
	if c.Memory && expendable && snapshotfile.Verify(plan.Snapshot.Path) == nil {
		if err := tx.DeleteState(); err != nil {
			return "", err
		}
	} else if shortage != "" {
		return shortage, nil
	}
	s.logRescue(fromSnapshotFile+plan.Snapshot.Path, exit)
	return "", s.loadSnapshot(tx, c, plan, asideSuffix(exit))
}

// asideSuffix returns the suffix of the folder for a state that nodeos has rejected. It decides how long that is kept.
func asideSuffix(exit node.Exit) string {
	if exit.Dirty() || isUnfinishedState(exit) {
		return nodedata.SuffixDirty
	}
	return nodedata.SuffixState
}

// rebuildMissingState executes a plan for a node whose state was deleted, or lost in a reboot.
func (s *starter) rebuildMissingState(tx nodedata.Tx, c node.Contents, plan startplan.Plan) error {
	s.log.Warn("the node has no state: rebuilding it", "from", plan.Snapshot.Path)
	return s.loadSnapshot(tx, c, plan, nodedata.SuffixDirty)
}

// loadSnapshot moves aside the data that conflicts with a plan, so that the next start loads its snapshot.
func (s *starter) loadSnapshot(tx nodedata.Tx, c node.Contents, plan startplan.Plan, suffix string) error {
	s.warnIfStateMayNotFit(plan.Snapshot.Path)
	only := onlyState
	switch {
	case plan.DropLog:
		s.log.Warn("the block log is not compatible with the chain snapshot: setting it aside",
			"block", plan.Snapshot.Block, "first", c.First, "last", c.Last)
		only = nil
		suffix = nodedata.SuffixBlocks
	case c.Last == 0 && !c.Unindexed && c.ForkDB: // nodeos rejects a snapshot if there is a fork database but no log
		only = stateAndBlocks
	}
	return tx.Rescue(fromSnapshotFile+plan.Snapshot.Path, plan.Snapshot.Path, only, suffix)
}

// warnIfStateMayNotFit only warns that the new state may be too large: the node is down, so trying costs nothing.
func (s *starter) warnIfStateMayNotFit(snapshot string) {
	if err := s.space.checkStateFrom(describeSnapshot(snapshot).Size); err != nil {
		s.log.Warn("the node's new state may not fit", logkey.Reason, err)
		s.alarm("disk", "", "the node's new state may not fit: "+err.Error())
	}
}

// clearFirstStart removes the leftovers of a failed first start. The next start then chooses its source.
func (s *starter) clearFirstStart(tx nodedata.Tx, l logs, exit node.Exit) error {
	source := fromBlocks
	only := onlyState
	if l.blocks.Last <= 1 && !l.blocks.Unindexed && !l.Kept() { // a chain without blocks
		source = "nothing: its first start failed"
		only = stateAndBlocks
	}
	s.logRescue(source, exit)
	if err := tx.Rescue(source, "", only, asideSuffix(exit)); err != nil {
		return err
	}
	return tx.Settle() // there is nothing to roll back to
}

// nextRescue chooses another source after the node has failed to start from a snapshot.
func (s *starter) nextRescue(tx nodedata.Tx, exit node.Exit) (restart bool, err error) {
	swap, _ := tx.Unsettled()
	if swap.Snapshot == "" {
		return false, nil
	}
	tried := append(slices.Clone(swap.Tried), swap.Snapshot)
	withLog := len(swap.Only) > 0
	if !withLog || exit.Cause == node.CauseBadSnapshot {
		s.failedSnapshots.add(s.now(), []string{swap.Snapshot})
	}
	if !withLog { // the next snapshot may match the log that was set aside
		if err := tx.Revert(); err != nil {
			return false, err
		}
	}
	v, err := s.surveyLocked()
	if err != nil {
		return false, err
	}
	plan := v.localPlan(tried)
	found := plan.Source == startplan.LocalSnapshot
	if found {
		s.reportNextSnapshot(swap.Snapshot, plan.Snapshot, exit)
	}
	if withLog && found && !plan.DropLog {
		return true, tx.SwitchSnapshot(plan.Snapshot.Path, tried)
	}
	if withLog {
		if err := tx.Revert(); err != nil {
			return false, err
		}
	}
	if !found {
		s.log.Error("no chain snapshot restores the node", "tried", tried, logkey.Reason, exit.String())
		alreadyFailed := func(path string) bool { return v.failed.has(v.now, path) }
		s.failedSnapshots.add(s.now(), slices.DeleteFunc(tried, alreadyFailed))
		return false, nil
	}
	if err := s.loadSnapshot(tx, v.logs.blocks, plan, nodedata.SuffixState); err != nil {
		return false, err
	}
	return true, tx.SwitchSnapshot(plan.Snapshot.Path, tried)
}

// reportNextSnapshot reports why a rescue changes its source. If the next snapshot has already been tried, the block
// log is blamed, unless nodeos merely crashed.
func (s *starter) reportNextSnapshot(failed string, next startplan.Snapshot, exit node.Exit) {
	if !next.Tried || !exit.Damaged() {
		s.log.Warn("the node does not start from a chain snapshot: trying the next one", "failed", failed,
			"next", next.Path, logkey.Reason, exit.String())
		return
	}
	s.log.Error("the node's block log cannot be used", "from", next.Path, logkey.Reason, exit.String())
	s.alarm("blocks", "", fmt.Sprintf("the node's block log cannot be used (%s): the node restarts from %s, "+
		"and its previous data is kept in %s", exit.String(), next.Path, s.paths.Data(nodedata.AsideFolder)))
}

// restorable reports whether a backup could repair the node. On error it returns false, so nothing relies on one.
func (s *starter) restorable() bool {
	_, err := s.newestUsable()
	return err == nil
}

// newestUsable returns the newest chain snapshot from which the node can rebuild its current state without peers.
func (s *starter) newestUsable() (node.SnapshotFile, error) {
	tx := s.lock()
	defer s.unlock(tx)
	v, err := s.surveyLocked()
	if err != nil {
		return node.SnapshotFile{}, err
	}
	compatible := v.compatibleSnapshots()
	if len(compatible) == 0 {
		return node.SnapshotFile{}, errors.New("no chain snapshot is compatible with the block log")
	}
	return compatible[0], nil
}
