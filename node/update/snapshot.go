package update

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"roundtable/cluster/operations"
	"roundtable/internal/hint"
	"roundtable/node"
)

// finalityTimeout is how long finality may stall before a chain snapshot is abandoned. nodeos finishes a snapshot only
// when its block is irreversible.
const finalityTimeout = time.Minute

var (
	errNodeDown        = errors.New("the node is down")
	errNodeCrashes     = errors.New("the node keeps crashing")
	errFinalityStalled = errors.New("no blocks are becoming irreversible")
)

// SnapshotReason returns why the switch to a staged version needs a chain snapshot, or "" if it needs none.
func (u *Updater) SnapshotReason(ctx context.Context, tag string) string {
	return string(u.compatibilityOf(ctx, tag))
}

// HasSnapshot reports whether the host is known to have any chain snapshot from which the node could start.
func (u *Updater) HasSnapshot() bool { return u.FindSnapshot() }

// SnapshotBefore makes a chain snapshot from which the new version can start, and keeps it for a rollback. If nodeos
// cannot make one, an earlier snapshot is used. Only a node that is down may proceed without a snapshot, since the new
// version may fix it.
func (u *Updater) SnapshotBefore(ctx context.Context, tag string) (summary string, err error) {
	if u.KeepSnapshot == nil {
		return u.Snapshot(ctx)
	}
	view := u.View()
	order := operations.UpgradeSnapshot{From: cmp.Or(view.StartedTag, view.Tag), To: tag,
		Rebuild: u.compatibilityOf(ctx, tag) == incompatible}
	obstacle := u.awaitFinality(ctx)
	switch {
	case ctx.Err() != nil:
		return "", ctx.Err()
	case obstacle == nil:
	case u.Restorable():
		order.Existing = true
	case errors.Is(obstacle, errNodeDown):
		return "no chain snapshot: " + obstacle.Error(), nil
	default:
		return "", hint.Withf(fmt.Errorf("%w, so nodeos cannot finish a snapshot", obstacle),
			"put a snapshot of this chain into %s, with the name that nodeos gave it", u.Node.Supervisor.Layout().Snapshots)
	}
	kept, err := u.KeepSnapshot(ctx, order)
	switch {
	case err != nil:
		return "", err
	case order.Existing:
		return fmt.Sprintf("no new chain snapshot, because %v; an earlier one is kept: %s", obstacle, kept.Path), nil
	}
	return fmt.Sprintf("chain snapshot of block %d kept for a rollback", kept.Num), nil
}

// awaitFinality waits for the node's last irreversible block to advance, or returns why it did not.
func (u *Updater) awaitFinality(ctx context.Context) error {
	if failsToStart(u.Node.Supervisor.Status()) || u.Node.Answers(ctx) != nil {
		return errNodeDown
	}
	if u.Stability().Failing() && u.Restorable() { // it might crash before finishing a snapshot
		return errNodeCrashes
	}
	if err := u.Node.LockSnapshots(ctx); err != nil { // while nodeos writes a snapshot, it sees no blocks
		return err
	}
	defer u.Node.Shooting.Unlock()
	ctx, cancel := context.WithTimeout(ctx, u.finalityTimeout)
	defer cancel()
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for first := uint32(0); ; {
		if info, err := u.Node.Client.Info(ctx); err == nil {
			first = cmp.Or(first, info.LIBNum)
			if info.LIBNum > first {
				return nil
			}
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			if u.Node.Supervisor.Status().State != node.StateRunning {
				return errNodeDown
			}
			return errFinalityStalled
		}
	}
}
