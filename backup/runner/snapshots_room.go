package runner

import (
	"errors"
	"os"

	"roundtable/backup/nodedata"
	"roundtable/chain/snapshotfile"
	"roundtable/cluster/operations"
	"roundtable/fsm"
	"roundtable/internal/hint"
)

// makeRoomForSnapshot ensures that a new snapshot leaves the node enough free space, removing old snapshots if
// necessary, but never the newest. If removing them would not free enough, it removes none, unless the node itself is
// short of space.
func (b *backups) makeRoomForSnapshot() error {
	for n := len(b.paths.LocalSnapshots()); ; n-- {
		err := b.space.checkSnapshot(b.lastSnapshotSize())
		short, ok := errors.AsType[*shortage](err)
		if !ok || n <= 1 || (short.missing() > b.data.SurplusBytes() && short.free >= short.reserved) {
			return err
		}
		b.data.ExpireSnapshots(n - 1)
	}
}

// roomProblem returns why the next local snapshot will not fit, or "". It checks in advance, so that the operator has a
// whole interval to act. The caller holds b.collecting.
func (b *backups) roomProblem(state operations.Snapshots) string {
	var err error
	switch {
	case state.Every == 0 || state.Pending || state.Up.IsZero():
	case b.now().Sub(state.Newest) >= state.Every:
		err = b.makeRoomForSnapshot() // do it now, to avoid a pointless handoff
	case b.local.Load().Problem == "" && len(nodedata.Subfolders(b.paths.Journal(operationsFolder))) > 0:
		// The running operation will release its space.
	default:
		err = b.space.checkSnapshot(b.lastSnapshotSize())
		if short, ok := errors.AsType[*shortage](err); ok && short.missing() <= b.data.SurplusBytes() {
			err = nil
		}
	}
	if err == nil {
		return ""
	}
	message, _ := hint.Split(err) // the alert has its own hint
	return message
}

// lastSnapshotSize returns the size of the newest local snapshot, or else of the largest known one: the operator's, the
// bootstrap's, or a backup's. It is 0 if there is none.
func (b *backups) lastSnapshotSize() int64 {
	size := b.space.ownSnapshotSize()
	if size > 0 {
		return size
	}
	c, _ := b.paths.Contents() // unreadable files are ignored
	for _, f := range c.Snapshots {
		size = max(size, f.Size)
	}
	for _, file := range []string{b.paths.BootSnapshot(), b.cfg().Bootstrap.Snapshot} {
		if info, err := os.Stat(file); err == nil && info.Mode().IsRegular() && snapshotfile.Readable(file) {
			size = max(size, info.Size())
		}
	}
	if s, ok := b.clusterState(); ok {
		for _, made := range s.Backups {
			if made.Copies == fsm.CopiesSnapshot && made.Of.ChainID == s.Cluster.ChainID {
				size = max(size, made.Of.Size)
			}
		}
	}
	return size
}
