package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"roundtable/backup/nodedata"
	"roundtable/internal/hint"
	"roundtable/node"
)

// A reader recovers missed blocks by having the node replay them: the node's state is rebuilt from an earlier chain
// snapshot and the block log (see rescue.go). The previous state is set aside, and restored if the replay fails.

// planRewind returns the snapshot from which to replay so that block number first is included; an empty path means a
// replay from block 1. snapshots must be compatible with the block log and sorted newest first.
func planRewind(c node.Contents, snapshots []node.SnapshotFile, first, limit uint32) (node.SnapshotFile, error) {
	from, ok := nodedata.NewestBefore(snapshots, first)
	switch {
	case c.First > first:
		return from, hint.With(fmt.Errorf("its block log begins at block %d", c.First), "restore an older backup")
	case !ok && !c.Replayable():
		return from, hint.With(fmt.Errorf("it has no chain snapshot from before block %d", first), "put one in snapshots/")
	case !ok:
		from.Num = 1
	}
	if limit == 0 || c.Last-min(c.Last, from.Num) > limit {
		return from, fmt.Errorf("a replay from block %d is longer than reader.max_replay allows", from.Num+1)
	}
	return from, nil
}

// compatibleSnapshots lists the chain snapshots compatible with the node's logs, newest first.
func (v survey) compatibleSnapshots() []node.SnapshotFile {
	list := slices.DeleteFunc(v.snapshots(), func(f node.SnapshotFile) bool { return !v.logs.compatible(f) })
	slices.SortStableFunc(list, func(a, b node.SnapshotFile) int { return cmp.Compare(b.Num, a.Num) })
	return list
}

// rewind implements Runner.Rewind.
func (s *starter) rewind(ctx context.Context, first, limit uint32) (from uint32, err error) {
	if !s.node.Changing.TryLock() {
		return 0, errors.New("an operation is using the node")
	}
	defer s.node.Changing.Unlock()
	snapshot, err := s.rewindPoint(first, limit)
	if err != nil {
		return 0, err
	}
	defer s.node.OrderStart()
	if err := s.node.Supervisor.Stop(ctx); err != nil {
		return 0, err
	}
	source := fromBlocks
	if snapshot.Path != "" {
		source = fromSnapshotFile + snapshot.Path
	}
	tx := s.lock()
	defer s.unlock(tx)
	return snapshot.Num + 1, tx.Rescue(source, snapshot.Path, onlyState, nodedata.SuffixState)
}

// rewindPoint applies planRewind to the node's data, and runs the checks that do not require stopping the node.
func (s *starter) rewindPoint(first, limit uint32) (node.SnapshotFile, error) {
	tx := s.lock()
	defer s.unlock(tx)
	if _, unsettled := tx.Unsettled(); unsettled || s.blockedReason != "" {
		return node.SnapshotFile{}, errors.New("its data is being replaced")
	}
	v, err := s.surveyLocked()
	if err != nil {
		return node.SnapshotFile{}, err
	}
	l := v.logs
	snapshot, err := planRewind(l.blocks, v.compatibleSnapshots(), first, limit)
	if err == nil && snapshot.Path == "" && !l.AllowsReplay() {
		err = &mismatchError{"a replay from block 1", l.History}
	}
	if err == nil {
		err = s.space.checkSecondState(0)
	}
	return snapshot, err
}
