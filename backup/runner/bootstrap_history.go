package runner

import (
	"context"
	"errors"
	"fmt"

	"roundtable/backup/nodedata"
	"roundtable/backup/runner/startplan"
	"roundtable/chain/snapshotfile"
	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/internal/logkey"
	"roundtable/node"
)

// On a node that keeps history (state history, traces or a relay's full block log; see nodefiles.History), a
// [bootstrap] source replaces only the state. If the source is incompatible with the existing logs, the node waits.

func bootstrapMismatch(l logs, label string) error {
	return hint.With(&mismatchError{"the " + label, l.History},
		"change or remove the source in [bootstrap]; to discard the history, move its folders elsewhere")
}

// checkBootstrapBackup avoids downloading a backup that the catalog shows to be incompatible.
func (s *starter) checkBootstrapBackup(id string) error {
	state, known := s.clusterState()
	if !known {
		return nil
	}
	l, _ := readLogs(s.paths) // if the logs cannot be read, no snapshot counts as compatible
	if b := state.Backups[id]; b.Of.Head != 0 && !l.accepts(b) {
		return bootstrapMismatch(l, "backup "+id)
	}
	return nil
}

// checkSameChain refuses to replace the node's data with a snapshot of another chain than the cluster's. If the
// cluster's state stays unknown, the local snapshots tell the chain.
func (s *starter) checkSameChain(data initialData) error {
	local := s.paths.SnapshotChain()
	if local == "" || snapshotfile.OfOtherChain(data.snapshot, local) {
		s.awaitClusterState()
	}
	chain, err := s.chain()
	if err != nil {
		chain = local
	}
	if !snapshotfile.OfOtherChain(data.snapshot, chain) {
		return nil
	}
	return hint.Withf(fmt.Errorf("the %s belongs to another chain", data.label),
		"use a snapshot of the chain %s; to change chains, first move the node's blocks and state elsewhere", chain)
}

// checkReplacesBootSnapshot keeps a snapshot that install would refuse from overwriting the previous one.
func (s *starter) checkReplacesBootSnapshot(path string) error {
	if fsutil.IsMissing(s.paths.BootSnapshot()) {
		return nil
	}
	if l, err := readLogs(s.paths); err == nil && l.blocks.Empty() {
		return nil
	}
	return s.checkSameChain(initialData{label: "snapshot", snapshot: path})
}

// install puts fetched data in place. The node has no state. A compatible snapshot keeps its logs; otherwise they are
// set aside, unless they are history.
func (s *starter) install(ctx context.Context, source startplan.Source, data initialData) error {
	// Unlike a snapshot or a genesis, blocks and a state cannot follow a later change of the node's folders.
	if data.isDataFolder || (data.snapshot == "" && data.genesis == "") {
		p, err := s.nextProgram(ctx)
		if err != nil {
			return fmt.Errorf("the node's folders are not known yet: %w", err)
		}
		if data.isDataFolder {
			return s.installDataFolder(ctx, source, data, node.IsLeap5(ctx, p))
		}
	}
	v, _ := s.survey() // if the logs cannot be read, no snapshot counts as compatible
	if data.snapshot != "" && !v.logs.blocks.Empty() {
		if err := s.checkSameChain(data); err != nil {
			return err
		}
	}
	l := v.logs
	file := describeSnapshot(data.snapshot)
	compatible := data.snapshot != "" && !v.failed.has(v.now, data.snapshot) && l.compatible(file)
	if l.Kept() && !compatible {
		return bootstrapMismatch(l, data.label)
	}
	if data.snapshot != "" {
		s.warnIfStateMayNotFit(data.snapshot)
	}
	lacksOnlyState := l.blocks.Last != 0 && !l.blocks.Clean()
	if l.Kept() || (compatible && file.Num != 0 && lacksOnlyState) {
		s.log.Info("the node's state is replaced, and its history stays", "from", data.label)
		return s.data.ReplaceState(0, data.label, data.staging, data.snapshot)
	}
	return s.beginAnew(source, data)
}

// beginAnew sets all of the node's data aside, and puts fetched data in its place.
func (s *starter) beginAnew(source startplan.Source, data initialData) error {
	reason := fmt.Sprintf("%s is set, and the node has no data", source)
	if source == startplan.Named {
		reason = "[bootstrap] names this source"
	}
	s.log.Info("the node begins anew", "from", data.label, logkey.Reason, reason)
	return s.data.Replace(0, data.label, data.staging, data.snapshot, data.genesis)
}

// revertBootstrap restores the previous state after nodeos fails to load a snapshot on top of the existing logs. The
// node then waits for the next bootstrap. The caller holds s.mu.
func (s *starter) revertBootstrap(tx nodedata.Tx, swap nodedata.Swap, exit node.Exit) error {
	s.log.Error("the node does not start from the snapshot and its logs", "from", swap.Backup, logkey.Reason, exit.String())
	s.failedSnapshots.add(s.now(), []string{swap.Snapshot})
	s.blockedReason = "nodeos rejected the " + swap.Backup
	s.bootstrapMismatch.Store(true)
	return tx.Revert()
}

// recordBootstrapMismatch records a bootstrap attempt's result for the history report.
func (s *starter) recordBootstrapMismatch(err error) {
	_, mismatch := errors.AsType[*mismatchError](err)
	s.bootstrapMismatch.Store(mismatch)
	select {
	case s.historyChanged <- struct{}{}:
	default:
	}
}
