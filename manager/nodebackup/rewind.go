package nodebackup

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"roundtable/node"
)

// A reader that has missed blocks gets them again if the node executes them again: its state is rebuilt from an earlier
// chain snapshot and the block log, as in a rescue. The former state is kept aside, and returns if that fails.

// KeepSnapshotsFor makes retention keep the newest local chain snapshot before each of some blocks, or the oldest
// snapshot while they are not known. Call it before Run.
func (r *Runner) KeepSnapshotsFor(blocks func() (list []uint32, known bool)) { r.replayable = blocks }

// surplusSnapshots returns the local chain snapshots that may go if the newest keep stay.
func (r *Runner) surplusSnapshots(keep int) []node.SnapshotFile {
	list := r.localSnapshots()
	old := slices.Clone(list[min(len(list), max(keep, 1)):])
	if r.replayable == nil {
		return old
	}
	blocks, known := r.replayable()
	if !known {
		return old[:max(len(old)-1, 0)]
	}
	for _, block := range blocks {
		if needed, ok := newestBefore(list, block); ok {
			old = slices.DeleteFunc(old, func(f node.SnapshotFile) bool { return f.Path == needed.Path })
		}
	}
	return old
}

// newestBefore returns the snapshot from which the shortest replay reaches a block. list has the newest first.
func newestBefore(list []node.SnapshotFile, block uint32) (node.SnapshotFile, bool) {
	for _, f := range list {
		if f.Num != 0 && f.Num < block {
			return f, true
		}
	}
	return node.SnapshotFile{}, false
}

// planRewind returns the snapshot from which a replay reaches the block first; one without a path stands for block 1.
// shots are those that fit the block log, newest first.
func planRewind(c node.Contents, shots []node.SnapshotFile, first, most uint32) (node.SnapshotFile, error) {
	from, ok := newestBefore(shots, first)
	switch {
	case c.First > first:
		return from, fmt.Errorf("its block log begins at block %d (hint: restore an older backup)", c.First)
	case !ok && !c.Replayable():
		return from, fmt.Errorf("it has no chain snapshot from before block %d (hint: put one in snapshots/)", first)
	case !ok:
		from.Num = 1
	}
	if most == 0 || c.Last-min(c.Last, from.Num) > most {
		return from, fmt.Errorf("a replay from block %d is longer than reader.max_replay allows", from.Num+1)
	}
	return from, nil
}

// Rewind restarts the node so that it executes its blocks again, the block first among them, but not more than most.
// It returns the first block of the replay once the start is ordered. After an error the node has its former state.
func (r *Runner) Rewind(ctx context.Context, first, most uint32) (from uint32, err error) {
	if !r.node.Changing.TryLock() {
		return 0, errors.New("an operation is changing it")
	}
	defer r.node.Changing.Unlock()
	shot, err := r.rewindPoint(first, most)
	if err != nil {
		return 0, err
	}
	defer r.node.OrderStart()
	if err := r.node.Supervisor.Stop(ctx); err != nil {
		return 0, err
	}
	next := swap{Rescue: true, Only: []string{"state"}, Snapshot: shot.Path, Backup: "the blocks that are there"}
	if shot.Path != "" {
		next.Backup = "the chain snapshot " + shot.Path
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return shot.Num + 1, r.exchange(next, suffixState)
}

// rewindPoint is planRewind for the node's data, with the checks that need no stop.
func (r *Runner) rewindPoint(first, most uint32) (node.SnapshotFile, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.swap != nil || r.blocked != "" {
		return node.SnapshotFile{}, errors.New("its data is being replaced")
	}
	c, err := r.holds()
	if err != nil {
		return node.SnapshotFile{}, err
	}
	shot, err := planRewind(c, r.usable(c), first, most)
	if err == nil && r.stateRoom() != "" {
		err = fmt.Errorf("%w for a second state in %s", errNoRoom, r.nodeLayout().State)
	}
	return shot, err
}
