package runner

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"syscall"

	"roundtable/backup/nodedata"
	"roundtable/backup/runner/startplan"
	"roundtable/chain/snapshotfile"
	"roundtable/internal/durable"
	"roundtable/internal/hint"
	"roundtable/node"
	"roundtable/node/source"
)

// A provider's blocks often come with a chain snapshot, because a state is not portable. The snapshots go to nodeos'
// folder for them, as if the operator had unpacked the source by hand. If the source has no state, or one that nodeos
// cannot load, the bootstrap is committed, and the rescue builds the state.

// installDataFolder installs the result of sortFiles, unless the node would leave a part of it unused.
func (s *starter) installDataFolder(ctx context.Context, from startplan.Source, data initialData, leap5 bool) error {
	v, _ := s.survey() // if the logs cannot be read, they count as history
	if v.logs.Kept() {
		return bootstrapMismatch(v.logs, data.label)
	}
	if err := s.data.ArrangeStrides(data.staging); err != nil {
		return err
	}
	staged, err := readLogs(s.paths.Staged(data.staging))
	if err != nil {
		return err
	}
	v.logs = staged
	v.leap5 = leap5
	snapshots := givenSnapshots(filepath.Join(data.staging, stagedSnapshots))
	err = s.paths.CheckStridesAreRead(data.staging)
	if err == nil {
		err = v.checkSourceSnapshots(snapshots, data.snapshot)
	}
	if err != nil {
		return fmt.Errorf("the %s cannot be used: %w", data.label, err)
	}
	for _, path := range snapshots {
		if err := s.installSnapshot(ctx, path); err != nil {
			return err
		}
	}
	data.snapshot = "" // a swap with a snapshot installs no folders
	return s.beginAnew(from, data)
}

// checkSourceSnapshots refuses the chain snapshots that came with the logs in v, if the node would ignore them. named is
// the one in bootstrap.snapshot, or "".
func (v survey) checkSourceSnapshots(paths []string, named string) error {
	if named != "" {
		if !v.logs.compatible(describeSnapshot(named)) {
			return v.logs.gapError("bootstrap.snapshot", named)
		}
		paths = append(slices.Clone(paths), named)
	}
	for _, path := range paths {
		if why := v.snapshotDefect(path, path == named); why != "" {
			return fmt.Errorf("its %s %s", filepath.Base(path), why)
		}
	}
	// Only a log that is history comes before a snapshot. Any other is set aside, which status reports.
	fits := func(path string) bool { return v.logs.compatible(describeSnapshot(path)) }
	if len(paths) > 0 && !v.logs.blocks.Memory && v.logs.Kept() && !slices.ContainsFunc(paths, fits) {
		return v.logs.gapError(filepath.Base(paths[0]), paths[0])
	}
	return nil
}

// gapError explains why nodeos cannot start from a chain snapshot and the logs that came with it.
func (l logs) gapError(name, path string) error {
	problem := fmt.Errorf("%s is at block %d, and does not continue its blocks %d to %d",
		name, describeSnapshot(path).Num, l.blocks.First, l.blocks.Last)
	if l.Kept() {
		problem = fmt.Errorf("%w and its %s: %s", problem, l.Kinds, l.Needs())
	}
	return hint.With(problem, "use a snapshot of one of these blocks, or the snapshot alone")
}

// installSnapshot moves a chain snapshot to nodeos' folder, unless a complete one of that block is already there.
func (s *starter) installSnapshot(ctx context.Context, path string) error {
	dir := s.paths.Layout().Snapshots
	to := filepath.Join(dir, filepath.Base(path))
	if snapshotfile.Check(to) == nil {
		return nil
	}
	err := s.data.PlaceSnapshot(path, to)
	if errors.Is(err, syscall.EXDEV) {
		err = s.copySnapshot(ctx, path, to)
	}
	if err != nil {
		return fmt.Errorf("install the source's chain snapshot: %w", err)
	}
	return durable.Sync(dir)
}

// copySnapshot copies a chain snapshot to another disk. An interrupted copy is incomplete, so no node starts from it,
// and the next attempt overwrites it.
func (s *starter) copySnapshot(ctx context.Context, path, to string) error {
	from, err := source.Parse(path, "")
	if err != nil {
		return err
	}
	t := &source.Transfer{From: from, Disk: s.space.disk(), Report: s.unpacker.progress(filepath.Base(path))}
	_, err = t.Snapshot(ctx, source.Destination{Path: to, Copy: true})
	return err
}

// installStagedSnapshots installs the chain snapshots that are still in a bootstrap's staging folder, where earlier
// releases left them. The blocks may be useless without them, and the commit deletes that folder.
func (s *starter) installStagedSnapshots(swap nodedata.Swap) error {
	inFolder := givenSnapshots(filepath.Join(swap.Staging, stagedSnapshots))
	for _, path := range slices.Concat(inFolder, givenSnapshots(swap.Staging)) {
		if err := s.installSnapshot(context.Background(), path); err != nil {
			return err
		}
	}
	return nil
}

// isBootstrapOfData reports whether a swap has put in place the blocks or the state of a source in [bootstrap].
func isBootstrapOfData(swap nodedata.Swap) bool {
	return swap.Operation == 0 && !swap.Rescue && swap.State == nodedata.InPlace && swap.HasStagedData()
}

// commitBootstrap makes a source's data the node's own. The caller holds s.mu.
func (s *starter) commitBootstrap(tx nodedata.Tx, swap nodedata.Swap) error {
	if err := s.markBootstrapApplied(swap.Backup); err != nil {
		return err
	}
	return tx.Settle()
}

// planKeepingLog picks the newest chain snapshot on this host that continues the block log. A source may have a newer
// one, which would cost the node the blocks that came with it.
func (v survey) planKeepingLog() (plan startplan.Plan, found bool) {
	compatible := v.compatibleSnapshots()
	if len(compatible) == 0 {
		return plan, false
	}
	return startplan.Plan{Source: startplan.LocalSnapshot, Snapshot: v.logs.candidate(compatible[0])}, true
}

// rescueBootstrap replaces a source's state that nodeos has rejected, if a chain snapshot continues the source's blocks.
func (s *starter) rescueBootstrap(
	tx nodedata.Tx, swap nodedata.Swap, exit node.Exit,
) (restart bool, wait string, err error) {
	v, err := s.surveyLocked()
	if err != nil {
		return false, "", err
	}
	plan, found := v.planKeepingLog()
	if !found || stateAfter(exit) == startplan.Good {
		return false, "", nil
	}
	if err := s.commitBootstrap(tx, swap); err != nil {
		return false, "", err
	}
	wait, err = s.replaceState(tx, v.logs.blocks, plan, exit)
	return wait == "", wait, err
}
