package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"roundtable/backup/nodedata"
	"roundtable/chain"
	"roundtable/chain/nodefiles"
	"roundtable/chain/snapshotfile"
	"roundtable/cluster/operations"
	"roundtable/config"
	"roundtable/internal/clock"
	"roundtable/internal/durable"
	"roundtable/internal/logkey"
	"roundtable/internal/stuck"
	"roundtable/node"
	"roundtable/node/nodeapi"
)

// Local chain snapshots: the node creates one per config.SnapshotInterval. The newest (up to node.snapshot_keep) stay
// in Paths.LocalFolder. A node that did not start at block 1 recovers from them after a power loss (rescue.go). nodeos
// processes no blocks while writing one, so the operations package schedules them.

const (
	snapshotCheckInterval = 2 * time.Second
	idleCheckInterval     = 6 * time.Second
	snapshotRate          = 50 << 20 // assumed best write speed of nodeos, in bytes of state per second
	// maxSnapshotDrift is how many blocks may pass between reading the head and nodeos starting the snapshot.
	maxSnapshotDrift = 2 * chain.WindowSlots
)

// snapshotRequest is HOME/backup/snapshot.json: the last snapshot request. nodeos finishes a snapshot even if nobody is
// waiting for it anymore, and this record distinguishes that file from the operator's snapshots.
type snapshotRequest struct {
	Head      uint32                    `json:"head"`     // head block when requested; 0 once the file is collected
	Existing  []string                  `json:"existing"` // snapshots already in nodeos' folder
	Scheduled []nodeapi.SnapshotRequest `json:"scheduled"`
	Took      time.Duration             `json:"took"` // time to write the last snapshot
}

func (o snapshotRequest) matches(f node.SnapshotFile) bool {
	return o.Head != 0 && f.Num+1 >= o.Head && f.Num <= o.Head+maxSnapshotDrift && !hasFileNamed(o.Existing, f.Path)
}

// hasFileNamed reports whether a recorded list has a chain snapshot, whose folder may have moved since.
func hasFileNamed(list []string, path string) bool {
	return slices.ContainsFunc(list, func(listed string) bool { return filepath.Base(listed) == filepath.Base(path) })
}

// readRequest returns the zero value if the file is unreadable, so that no snapshot is treated as ours and deleted.
func (b *backups) readRequest() snapshotRequest {
	o, _, _ := durable.Load[snapshotRequest](b.paths.Journal("snapshot.json"))
	return o
}

func (b *backups) updateRequest(change func(*snapshotRequest)) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	o := b.readRequest()
	change(&o)
	return durable.Save(b.paths.Journal("snapshot.json"), o)
}

func (b *backups) collectSnapshots(ctx context.Context) {
	for ctx.Err() == nil {
		_ = b.collectSnapshot(ctx) // LocalSnapshots reports the error
		if err := b.space.rememberSize(); err != nil {
			b.log.Debug("cannot record the size of the node's state", logkey.Err, err)
		}
		_ = clock.Sleep(ctx, clock.NextTick(b.checkInterval()))
	}
}

// checkInterval returns a longer interval while the node is running and no snapshot is imminent, since a check reads
// several folders.
func (b *backups) checkInterval() time.Duration {
	s := b.local.Load()
	dueSoon := s.Every > 0 && b.now().Sub(s.Newest) > s.Every-time.Minute
	calm := !s.Up.IsZero() && !s.Pending && s.Problem == ""
	if !calm || dueSoon || b.readRequest().Head != 0 {
		return snapshotCheckInterval
	}
	return idleCheckInterval
}

// collectSnapshot stores the requested snapshot if nodeos has finished it, and publishes the snapshots' state.
func (b *backups) collectSnapshot(ctx context.Context) error {
	b.collecting.Lock()
	defer b.collecting.Unlock()
	request := b.readRequest()
	c, err := b.paths.Contents()
	if i := slices.IndexFunc(c.Snapshots, request.matches); i >= 0 {
		err = b.keepRequested(ctx, request, c.Snapshots[i])
	}
	view, _ := b.node.Monitor.View()
	writeTime := max(request.Took, time.Duration(view.DB.Used/snapshotRate)*time.Second)
	state := operations.Snapshots{
		Every: b.cfg().SnapshotInterval(writeTime), Chosen: b.cfg().SnapshotIntervalIsSet(),
		Takes: writeTime, Pending: slices.ContainsFunc(c.Leftovers, b.mayStillFinish),
		AcceptDowntime: b.cfg().Node.SnapshotAcceptDowntime,
	}
	if st := b.node.Supervisor.Status(); st.State == node.StateRunning {
		state.Up = st.Since
	}
	local := b.paths.LocalSnapshots()
	state.Newest = newestTime(local)
	if err != nil {
		state.Problem = err.Error()
	} else {
		state.Problem = b.roomProblem(state)
	}
	b.local.Store(state)
	return err
}

// newestTime returns when the first snapshot in list was written; zero if unknown.
func newestTime(list []node.SnapshotFile) time.Time {
	if len(list) > 0 {
		if info, err := os.Stat(list[0].Path); err == nil {
			return info.ModTime()
		}
	}
	return time.Time{}
}

// mayStillFinish reports whether nodeos may still finish a partial snapshot. nodeos never removes a failed one. On
// error it returns false: nodeos has usually just renamed the file.
func (b *backups) mayStillFinish(path string) bool {
	info, err := os.Stat(path)
	return err == nil && (awaitsFinality(path) || time.Since(info.ModTime()) < b.cfg().Backup.SnapshotTimeout.D())
}

func awaitsFinality(path string) bool { return strings.HasPrefix(filepath.Base(path), ".pending-") }

// keepRequested moves the requested snapshot to the local snapshots folder, and deletes those that it supersedes.
func (b *backups) keepRequested(ctx context.Context, request snapshotRequest, f node.SnapshotFile) error {
	if isTorn(f.Path) {
		return b.discardRequested(f)
	}
	if err := keepSnapshot(ctx, b.node.Client, b.data, f.Path); err != nil {
		return err
	}
	if !isScheduled(request.Scheduled, nodeapi.Snapshot{HeadNum: f.Num}) {
		if err := b.data.DeleteSnapshot(f.Path); err != nil {
			return err
		}
	}
	if err := b.updateRequest(func(o *snapshotRequest) { *o = snapshotRequest{Took: o.Took} }); err != nil {
		return err
	}
	b.log.Info("local chain snapshot made", "block", f.Num, "took", request.Took.Round(time.Millisecond))
	return b.dropSuperseded()
}

// isTorn reports whether a chain snapshot has lost its end. nodeos gives a snapshot its final name without syncing it.
func isTorn(path string) bool {
	return nodefiles.IsBlank(path) || errors.Is(snapshotfile.Verify(path), snapshotfile.ErrIncomplete)
}

// discardRequested deletes a requested snapshot that a power loss has torn, so that it supersedes no sound one.
func (b *backups) discardRequested(f node.SnapshotFile) error {
	b.log.Warn("deleting a chain snapshot that did not reach the disk", "block", f.Num)
	if err := b.data.DeleteSnapshot(f.Path); err != nil {
		return err
	}
	return b.updateRequest(func(o *snapshotRequest) { *o = snapshotRequest{Took: o.Took} })
}

// keepAsLocal also keeps a backup's snapshot as a local snapshot, unless those are disabled. It counts as the periodic
// snapshot, so the node need not stall to write another.
func (b *backups) keepAsLocal(ctx context.Context, s nodeapi.Snapshot) error {
	if b.cfg().Node.SnapshotEvery == 0 {
		return nil
	}
	b.collecting.Lock()
	defer b.collecting.Unlock()
	if err := keepSnapshot(ctx, b.node.Client, b.data, s.Path); err != nil {
		return err
	}
	b.log.Info("the backup's chain snapshot is kept as a local one", "block", s.HeadNum)
	return b.dropSuperseded()
}

// dropSuperseded deletes the snapshots that a new local one has made unnecessary.
func (b *backups) dropSuperseded() error {
	b.data.ExpireSnapshots(b.cfg().Node.SnapshotKeep)
	if s, ok := b.data.Unsettled(); ok && s.Snapshot == b.paths.BootSnapshot() {
		return nil
	}
	if err := b.data.DeleteSnapshot(b.paths.BootSnapshot()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// recordRequest records that Roundtable requested the next snapshot.
func (b *backups) recordRequest(ctx context.Context) error {
	if err := errors.Join(b.collectSnapshot(ctx), b.makeRoomForSnapshot()); err != nil {
		return err
	}
	before, err := b.paths.Contents()
	if err != nil {
		return err
	}
	scheduled, err := b.node.Client.SnapshotRequests(ctx)
	if err != nil {
		return fmt.Errorf("list nodeos' scheduled snapshots: %w", err)
	}
	info, err := b.node.Client.Info(ctx)
	if err != nil {
		return fmt.Errorf("chain snapshot: %w", err)
	}
	return b.updateRequest(func(o *snapshotRequest) {
		o.Head = info.HeadNum
		o.Scheduled = scheduled
		o.Existing = nil
		for _, f := range before.Snapshots {
			o.Existing = append(o.Existing, f.Path)
		}
	})
}

// withIdleTimeout returns a context that ends with cause once the node has made no progress for limit.
func (b *backups) withIdleTimeout(
	ctx context.Context, limit config.Duration, cause error,
) (context.Context, context.CancelFunc) {
	return stuck.WithHangTimeout(ctx, limit.D(), cause, b.node.Idle)
}

// awaitRequested waits until any earlier request is finished, so that two snapshots are never confused. The caller
// holds the snapshot lock, b.node.Shooting.
func (b *backups) awaitRequested(ctx context.Context) error {
	ctx, cancel := b.withIdleTimeout(ctx, b.cfg().Backup.SnapshotTimeout, errSnapshotTimeout)
	defer cancel()
	for b.collectSnapshot(ctx) == nil && b.readRequest().Head != 0 && b.local.Load().Pending {
		if clock.Sleep(ctx, 200*time.Millisecond) != nil {
			return fmt.Errorf("nodeos is busy with another chain snapshot: %w", context.Cause(ctx))
		}
	}
	if b.readRequest().Head == 0 {
		return nil
	}
	return b.updateRequest(func(o *snapshotRequest) { o.Head = 0 })
}

// makeSnapshot asks nodeos for a snapshot and keeps it.
func (b *backups) makeSnapshot(ctx context.Context) error {
	if err := b.node.LockSnapshots(ctx); err != nil {
		return err
	}
	defer b.node.Shooting.Unlock()
	ctx, cancel := b.withIdleTimeout(ctx, b.cfg().Backup.SnapshotTimeout, errSnapshotTimeout)
	defer cancel()
	if err := b.awaitRequested(ctx); err != nil {
		return err
	}
	if err := b.recordRequest(ctx); err != nil {
		return err
	}
	_, err := b.node.Client.CreateSnapshot(ctx)
	if err != nil && !errors.Is(err, nodeapi.ErrSnapshotExists) { // if it already exists, the chain is not advancing
		return fmt.Errorf("chain snapshot: %w", cmp.Or(context.Cause(ctx), err))
	}
	return b.collectSnapshot(ctx)
}

// writeSnapshot implements Runner.WriteSnapshot. It does not wait for finality, which takes minutes on Leap and does
// not stall the node.
func (b *backups) writeSnapshot(ctx context.Context) error {
	writing, stop := context.WithCancel(ctx)
	defer stop()
	begun := time.Now()
	dir := b.paths.Layout().Snapshots
	result := make(chan error, 1)
	go func() {
		defer stop()
		result <- b.makeSnapshot(writing)
	}()
	written := false
	for !written && clock.Sleep(writing, 100*time.Millisecond) == nil {
		entries, _ := os.ReadDir(dir)
		written = slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return awaitsFinality(e.Name()) })
	}
	stop()
	took := time.Since(begun)
	if err := <-result; err != nil && !written {
		return err
	}
	return errors.Join(b.updateRequest(func(o *snapshotRequest) { o.Took = took }), b.collectSnapshot(ctx))
}

// isScheduled reports whether the operator also scheduled this snapshot in nodeos. Both requests then share one file,
// which we must not delete.
func isScheduled(list []nodeapi.SnapshotRequest, s nodeapi.Snapshot) bool {
	return slices.ContainsFunc(list, func(r nodeapi.SnapshotRequest) bool { return r.Wants(s.HeadNum) })
}

// keepSnapshot adds a chain snapshot of the running node's chain to the local snapshots folder. It skips a file that is
// not named after its block: the link would share its content, which its owner may overwrite with a later snapshot.
func keepSnapshot(ctx context.Context, client *nodeapi.Client, data *nodedata.Mover, path string) error {
	if nodedata.SnapshotID(path) == "" {
		return nil
	}
	info, err := client.Info(ctx)
	if err != nil {
		return fmt.Errorf("cannot determine the node's chain: %w", err)
	}
	return data.KeepSnapshot(path, info.ChainID)
}
