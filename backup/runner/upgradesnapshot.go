package runner

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"roundtable/chain/snapshotfile"
	"roundtable/cluster/operations"
	"roundtable/internal/hint"
	"roundtable/node"
)

// An older nodeos may be unable to read a newer one's state and snapshots. So the pre-upgrade snapshot is linked into a
// folder named after the version that wrote it. That folder is exempt from the retention policy for local snapshots.

func (b *backups) keepForUpgrade(
	ctx context.Context, order operations.UpgradeSnapshot,
) (f node.SnapshotFile, err error) {
	if order.Existing {
		f, err = b.newestUsable()
	} else {
		f, err = b.freshSnapshot(ctx)
	}
	if err != nil {
		return f, err
	}
	if order.Rebuild && snapshotfile.Verify(f.Path) != nil { // unverified, so the old state must be kept
		if err := b.space.checkSecondState(0); errors.Is(err, errNoRoom) {
			return f, fmt.Errorf("the new version needs a second state: %w", err)
		}
	}
	if filepath.Dir(f.Path) != b.paths.LocalFolder() { // only local snapshots expire
		return f, nil
	}
	if f.Path, err = b.data.LinkForUpgrade(f.Path, order.From, order.To, !order.Existing); err != nil {
		return f, fmt.Errorf("cannot keep the chain snapshot: %w", err)
	}
	b.log.Info("chain snapshot kept for a rollback", "version", order.From, "file", f.Path)
	return f, nil
}

// freshSnapshot returns a local snapshot that is not older than the last irreversible block at the time of the call.
func (b *backups) freshSnapshot(ctx context.Context) (node.SnapshotFile, error) {
	info, err := b.node.Client.Info(ctx)
	if err != nil {
		return node.SnapshotFile{}, fmt.Errorf("chain snapshot: %w", err)
	}
	if err := b.makeSnapshot(ctx); err != nil {
		return node.SnapshotFile{}, err
	}
	list := b.paths.LocalSnapshots()
	if len(list) == 0 || list[0].Num < info.LIBNum {
		return node.SnapshotFile{}, hint.New("nodeos made no new chain snapshot", "try again")
	}
	return list[0], nil
}
