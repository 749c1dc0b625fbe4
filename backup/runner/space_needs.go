package runner

import (
	"errors"
	"path/filepath"

	"roundtable/backup"
	"roundtable/backup/nodedata"
	"roundtable/fsm"
	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/internal/logkey"
	"roundtable/node"
)

// The requirements of each kind of work, for the checks in space.go.

// checkStateFrom returns an error if the state built from a snapshot of the given size would not fit, even if it
// replaced the current state. otherWrites lists other pending writes. If the node is down, trying costs nothing, so a
// merely estimated shortage is logged instead of returned. stateShortageFor determines whether the current state can be
// kept as well.
func (d diskSpace) checkStateFrom(snapshot int64, otherWrites ...need) error {
	s := d.state()
	bytes, measured := s.builtFrom(snapshot, d.ownSnapshotSize())
	err := d.checkNewState(s, bytes, otherWrites)
	mayBeCompressed := s.mode == modeMapped && s.file > 0 // the file system may compress it
	if err == nil || s.running || (measured && !mayBeCompressed) {
		return err
	}
	if d.checkNewState(s, times(snapshot, minStateRatio), otherWrites) != nil {
		return err
	}
	d.log.Warn("the node's new state may not fit", logkey.Reason, err)
	return nil
}

// checkNewState checks the free space for a state that replaces the current one.
func (d diskSpace) checkNewState(s stateSize, bytes int64, otherWrites []need) error {
	w := work{needs: otherWrites, mayUseSwap: true, ignoresMemory: !s.running}
	current := s.file
	label := "the new state"
	if s.running {
		current = s.bytes()
	}
	if current > 0 {
		label = "the state's growth"
	}
	if bytes > current {
		w.needs = append(w.needs, need{label, d.paths.Layout().State, bytes - current})
		if s.mode != modeMapped {
			w.memory = bytes - current
		}
	}
	return d.check(w)
}

// checkRestore checks the free space for the rest of a backup's download, and for the state built from a snapshot.
func (d diskSpace) checkRestore(info backup.Info, staging string) error {
	rest := need{"the backup", staging, max(info.Disk-nodedata.SizeOf(staging), 0)}
	if info.Meta.Kind == fsm.CopiesSnapshot {
		return d.checkStateFrom(info.Disk, rest)
	}
	return d.checkNewState(d.state(), 0, []need{rest})
}

// checkPlacement checks the free space for the parts of a fetched backup that must be copied to other disks.
func (d diskSpace) checkPlacement(staging string) error {
	copied := func(bytes int64, to string) int64 {
		if node.SameDisk(staging, fsutil.NearestExisting(to)) {
			return 0
		}
		return bytes
	}
	size := func(name string) int64 { return nodedata.SizeOf(filepath.Join(staging, name)) }
	var strides int64
	files, _ := d.paths.StagedStrides(staging) // the swap meets the same error, and reports it
	for _, path := range files {
		strides += nodedata.SizeOf(path)
	}
	l := d.paths.Layout()
	var logs []need
	if bytes := copied(size("blocks")+size("retained")-strides, l.Blocks); bytes > 0 {
		logs = append(logs, need{"the block log", l.Blocks, bytes})
	}
	if bytes := copied(strides, l.Retained); bytes > 0 {
		logs = append(logs, need{"the older blocks", l.Retained, bytes})
	}
	return d.checkNewState(d.state(), copied(size("state"), l.State), logs)
}

// checkSecondState returns an error if the state built from a snapshot of this size would not fit beside the current
// one. If snapshot is 0, it assumes the current state's size.
func (d diskSpace) checkSecondState(snapshot int64) error {
	if fsutil.IsMissing(d.stateFile()) {
		return nil
	}
	bytes, _ := d.state().builtFrom(snapshot, d.ownSnapshotSize())
	return d.check(work{needs: []need{{"a second state", d.paths.Layout().State, bytes}}, mayUseSwap: true})
}

// stateShortage returns why there is no room for a second state next to the one moved aside, or "".
func (d diskSpace) stateShortage() string { return d.stateShortageFor(0) }

// stateShortageFor is stateShortage for the state built from a snapshot of this size. Callers may delete a state based
// on the result, so an unmeasurable disk does not count as a shortage.
func (d diskSpace) stateShortageFor(snapshot int64) string {
	short, ok := errors.AsType[*shortage](d.checkSecondState(snapshot))
	if !ok {
		return ""
	}
	return hint.Format("nodeos cannot load its state, and there is not enough space for a new one: "+short.details(),
		"free some space, or delete the unusable state")
}

// checkStop returns an error if there is no space to write the node's state, so that stopping would leave it dirty.
func (d diskSpace) checkStop() error {
	if d.state().unwritten() == 0 {
		return nil
	}
	return d.check(work{needs: []need{{"stopping the node", d.paths.Layout().State, 0}}})
}

// checkImage checks the free space for a backup's local copy of the data. Only copied files count, not hard links.
// Cloned files need no space at first, but may grow to their full size, because the node writes to its state while the
// copy exists.
func (d diskSpace) checkImage(copied int64) error {
	return d.check(work{needs: []need{{"a local copy", d.paths.Data(), copied}}, optional: true, mayUseSwap: true})
}

// checkSnapshot checks the free space for a new chain snapshot. last is the size of an earlier one, or 0.
func (d diskSpace) checkSnapshot(last int64) error {
	snapshot := need{"a chain snapshot", d.paths.Layout().Snapshots, d.state().nextSnapshot(last)}
	return d.check(work{needs: []need{snapshot}, optional: true, mayUseSwap: true})
}

// trialWork returns the requirements for test-restoring a backup in a folder. Loading a snapshot touches the whole
// state in every mode, whereas the state in a data backup is only opened.
func (d diskSpace) trialWork(info backup.Info, dir string) work {
	w := work{
		needs: []need{{"the backup", dir, info.Disk}}, optional: true,
		advice: "set backup.scratch to a disk with more room, use --member for a larger host, or verify without --trial",
	}
	if info.Meta.Kind == fsm.CopiesSnapshot {
		state, _ := d.state().builtFrom(info.Disk, d.ownSnapshotSize())
		w.needs = append(w.needs, need{"the trial's state", dir, state})
		if !inMemory(dir) { // on a tmpfs it is already counted
			w.memory = state
		}
	}
	return w
}

// trialMode returns the map mode for a test restore. It uses mapped_private if the real node uses that mode to reduce
// disk writes, except on a tmpfs, where nodeos refuses it. It never uses heap or locked, which allocate all of
// chain-state-db-size-mb.
func (d diskSpace) trialMode(dir string) mapMode {
	if d.state().mode == modePrivate && !inMemory(dir) {
		return modePrivate
	}
	return modeMapped
}
