package nodebackup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"roundtable/chain"
	"roundtable/clock"
	"roundtable/fsm"
	"roundtable/logkey"
	"roundtable/manager/nodebackup/internal/nodedata"
	"roundtable/meter"
	"roundtable/node"
)

// Local chain snapshots: this member's node creates one every node.snapshot_every, and the last node.snapshot_keep stay
// in Paths.LocalFolder. A node that did not start at block 1 recovers from them after a power loss (rescue.go). nodeos
// processes no block while it writes one.

const (
	snapshotCheckInterval = 5 * time.Second
	snapshotStartDelay    = time.Minute      // after the node's start: other nodes may be starting, too
	firstTurn             = 20 * time.Second // offset between the members' first snapshots
	snapshotLag           = 5 * time.Second  // maximum age of a current head
	snapshotRate          = 50 << 20         // bytes per second that nodeos is assumed to write, until measured
)

// snapshotTurn is the input for the decision whether to create a chain snapshot.
type snapshotTurn struct {
	now    time.Time
	every  time.Duration
	newest time.Time // time of the last snapshot, zero if none
	up     time.Time // since when the node is up, zero if it is not
	synced bool
	busy   bool // an operation is running in the cluster
	turn   int  // position of this member among those with a node
	of     int
	takes  time.Duration // expected duration
	free   time.Duration // time until this node's next slot; negative if it does not sign
}

// due reports whether to create a chain snapshot now. The members take turns, so that no two standbys pause at the same
// time; the lease holder creates its snapshot between its production windows or not at all.
func (s snapshotTurn) due() bool {
	if s.every <= 0 || s.up.IsZero() || !s.synced || s.busy || s.of == 0 ||
		s.now.Sub(s.up) < min(snapshotStartDelay, s.every) {
		return false
	}
	if s.free >= 0 && s.free < 3*s.takes+10*time.Second {
		return false
	}
	age, part := s.now.Sub(s.newest), s.every/time.Duration(s.of)
	if s.newest.IsZero() || age > 2*s.every {
		part = min(part, firstTurn)
	} else if age < s.every-part {
		return false
	}
	return part <= 0 || int(s.now.UnixNano()/int64(part)%int64(s.of)) == s.turn
}

func (b *backups) makeSnapshots(ctx context.Context) {
	tick := time.NewTicker(snapshotCheckInterval)
	defer tick.Stop()
	takes, failed := time.Duration(0), ""
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if !b.currentTurn(takes).due() {
			continue
		}
		begun := time.Now()
		err := b.makeSnapshot(ctx)
		if took := time.Since(begun); err == nil {
			takes = took // includes the wait until its block is irreversible, so it exceeds the pause of nodeos
		}
		text := ""
		if err != nil && ctx.Err() == nil {
			if text = err.Error(); text != failed {
				b.log.Warn("no local chain snapshot: after a power loss the node restarts from an older one, "+
					"or needs a manual restore", logkey.Err, err)
			}
			_ = clock.Sleep(ctx, min(b.cfg().Node.SnapshotEvery.D(), 10*time.Minute))
		}
		failed = text
	}
}

// currentTurn collects the input for the decision.
func (b *backups) currentTurn(takes time.Duration) snapshotTurn {
	now := b.now()
	view, _ := b.node.Monitor.View()
	st := b.node.Supervisor.Status()
	out := snapshotTurn{now: now, every: b.cfg().Node.SnapshotEvery.D(), takes: takes, free: -1,
		synced: view.Healthy && !view.Syncing && view.ChainID != "" && view.Lag(now) < snapshotLag}
	if st.State == node.StateRunning {
		out.up = st.Since
	}
	if takes == 0 {
		out.takes = time.Duration(view.DB.Used/snapshotRate) * time.Second
	}
	if list := b.paths.LocalSnapshots(); len(list) > 0 {
		if info, err := os.Stat(list[0].Path); err == nil {
			out.newest = info.ModTime()
		}
	}
	s, ok := b.clusterState()
	if !ok {
		return out
	}
	me := b.cfg().Manager.ID
	out.busy = len(s.RunningOperations()) > 0
	out.turn, out.of = turnOf(s, me)
	if s.Lease.Open() && s.Lease.Holder == me {
		slot := chain.SlotAt(now.UnixMilli())
		out.free = 0
		ours := func(name string) bool { return slices.Contains(b.cfg().Node.Producers, name) }
		if next, ok := slot.Next(view.Schedule.Names(), ours); ok {
			out.free = time.Duration(max(next, slot)-slot) * chain.SlotMillis * time.Millisecond
		}
	}
	return out
}

// turnOf is a member's position among those with a node.
func turnOf(s *fsm.State, id string) (turn, of int) {
	for other, m := range s.Members {
		if !m.HasNode() {
			continue
		}
		of++
		if other < id {
			turn++
		}
	}
	return turn, of
}

// makeSnapshot has nodeos create a snapshot and keeps it.
func (b *backups) makeSnapshot(ctx context.Context) error {
	if !b.node.Shooting.TryLock() {
		return nil // another snapshot is in progress
	}
	defer b.node.Shooting.Unlock()
	if err := b.makeRoomForSnapshot(); err != nil {
		return err
	}
	before, err := b.paths.Contents()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, b.cfg().Backup.SnapshotTimeout.D())
	defer cancel()
	scheduled, err := b.node.Client.SnapshotRequests(ctx)
	if err != nil {
		return fmt.Errorf("list nodeos' scheduled snapshots: %w", err)
	}
	begun := time.Now()
	s, err := b.node.Client.CreateSnapshot(ctx)
	if errors.Is(err, node.ErrSnapshotExists) {
		return nil // the chain is not advancing
	}
	if err != nil {
		return fmt.Errorf("chain snapshot: %w", err)
	}
	if err := keepSnapshot(ctx, b.node.Client, b.data, s.Path); err != nil {
		return err
	}
	existed := slices.ContainsFunc(before.Snapshots, func(f node.SnapshotFile) bool { return f.Path == s.Path })
	if !existed && !isScheduled(scheduled, s) {
		if err := b.data.DeleteSnapshot(s.Path); err != nil {
			return err
		}
	}
	b.log.Info("local chain snapshot made", "block", s.HeadNum, "took", time.Since(begun).Round(time.Millisecond))
	b.data.ExpireSnapshots(b.cfg().Node.SnapshotKeep)
	if s, ok := b.data.Unsettled(); ok && s.Snapshot == b.paths.BootSnapshot() {
		return nil
	}
	if err := b.data.DeleteSnapshot(b.paths.BootSnapshot()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// isScheduled reports whether a snapshot is also one that the operator scheduled in nodeos, which makes one file for
// both: it is not ours to delete.
func isScheduled(list []node.SnapshotRequest, s node.Snapshot) bool {
	return slices.ContainsFunc(list, func(r node.SnapshotRequest) bool { return r.Wants(s.HeadNum) })
}

// makeRoomForSnapshot ensures that a snapshot leaves the node enough free space, if necessary by removing older ones,
// but never the newest.
func (b *backups) makeRoomForSnapshot() error {
	view, _ := b.node.Monitor.View()
	need := view.DB.Used // a snapshot is smaller than the state
	if list := b.paths.LocalSnapshots(); len(list) > 0 {
		need = max(uint64(list[0].Size), 1<<20) / 4 * 5
	}
	tight := func() (found node.Space, is bool) {
		dir := b.paths.Layout().Snapshots
		free, err := b.space.free(dir)
		for _, s := range b.node.Supervisor.Spaces() {
			if err == nil && s.Dir == b.paths.Layout().Data {
				s.Free = free
				return s, free < s.Least+need
			}
		}
		return found, false
	}
	for n := len(b.paths.LocalSnapshots()); ; n-- {
		s, is := tight()
		switch {
		case !is:
			return nil
		case n <= 1:
			return fmt.Errorf("%w: a chain snapshot needs %s, and %s", errNoRoom, meter.FormatSize(int64(need)), s)
		}
		b.data.ExpireSnapshots(n - 1)
	}
}

// keepSnapshot adds a chain snapshot of the running node's chain to the local ones.
func keepSnapshot(ctx context.Context, client *node.Client, data *nodedata.Mover, path string) error {
	if !strings.HasPrefix(filepath.Base(path), "snapshot-") {
		return nil // its block is unknown
	}
	info, err := client.Info(ctx)
	if err != nil {
		return fmt.Errorf("cannot determine the node's chain: %w", err)
	}
	return data.KeepSnapshot(path, info.ChainID)
}
