package nodebackup

import (
	"errors"

	"roundtable/internal/hint"
	"roundtable/logkey"
	"roundtable/manager/nodebackup/internal/nodedata"
	"roundtable/node"
)

// A source in [bootstrap] replaces only the state of a node that keeps a history. The node waits if it does not fit.

// bootMisfit refuses a source of the bootstrap.
func bootMisfit(l logs, label string) error {
	return hint.With(&misfitError{"the " + label, l.History},
		"name another source in [bootstrap], or none; to give the history up, move its folders away")
}

// checkBootBackup saves the download of a backup that the catalogue shows not to fit.
func (s *starter) checkBootBackup(id string) error {
	state, known := s.clusterState()
	if !known {
		return nil
	}
	l, _ := readLogs(s.paths) // after an error, no snapshot fits
	if b := state.Backups[id]; b.Of.Head != 0 && !l.takes(b) {
		return bootMisfit(l, "backup "+id)
	}
	return nil
}

// bootOnHistory puts a source in place if it is a chain snapshot that fits. snapshot is "" for all other sources.
func (s *starter) bootOnHistory(l logs, label, staging, snapshot string) error {
	s.mu.Lock()
	s.noteRejection(node.Exit{}, nodedata.Swap{})
	failed := s.failedSnapshots.has(s.now(), snapshot)
	s.mu.Unlock()
	if snapshot == "" || failed || !l.fits(describeSnapshot(snapshot)) {
		return bootMisfit(l, label)
	}
	s.log.Info("the node's state is replaced, and its history stays", "from", label)
	return s.data.ReplaceState(0, label, staging, snapshot)
}

// takeBackBootstrap puts the former state back after nodeos has refused the snapshot of bootOnHistory, and leaves the
// node to the next bootstrap. The caller holds s.mu.
func (s *starter) takeBackBootstrap(tx nodedata.Tx, swap nodedata.Swap, exit node.Exit) error {
	s.log.Error("the node does not start from the snapshot and its logs", "from", swap.Backup, logkey.Reason, exit.String())
	s.failedSnapshots.add(s.now(), []string{swap.Snapshot})
	s.blocked = "nodeos has refused the " + swap.Backup
	s.bootMisfit.Store(true)
	return tx.Revert()
}

// noteBootMisfit passes the result of an attempt to bootstrap on to the report of the history.
func (s *starter) noteBootMisfit(err error) {
	_, misfit := errors.AsType[*misfitError](err)
	s.bootMisfit.Store(misfit)
	select {
	case s.historyChanged <- struct{}{}:
	default:
	}
}
