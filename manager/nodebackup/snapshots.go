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
	"roundtable/meter"
	"roundtable/node"
)

// Local chain snapshots: this member's node creates one every node.snapshot_every, and the last node.snapshot_keep stay in shotsFolder. A node that
// did not start at block 1 recovers from them after a power loss (rescue.go). nodeos processes no block while it writes one.

// localFolder is next to nodeos' own snapshots, which belong to the operator, and on the same file system.
func (r *Runner) localFolder() string { return filepath.Join(r.nodeLayout().Snapshots, "local") }

// chainFile in shotsFolder holds the chain id of the snapshots.
const chainFile = "chain"

const (
	snapshotLook  = 5 * time.Second
	snapshotFirst = time.Minute      // after the node's start: other nodes may be starting, too
	firstTurn     = 20 * time.Second // offset between the members' first snapshots
	snapshotLag   = 5 * time.Second  // maximum age of a current head
	snapshotRate  = 50 << 20         // minimum speed at which nodeos writes the state, in bytes per second, until it was measured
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

// due decides. The members take turns, so that no two standbys pause at the same time; the lease holder creates its snapshot between its production
// windows or not at all.
func (s snapshotTurn) due() bool {
	if s.every <= 0 || s.up.IsZero() || !s.synced || s.busy || s.of == 0 || s.now.Sub(s.up) < min(snapshotFirst, s.every) {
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

func (r *Runner) makeSnapshots(ctx context.Context) {
	tick := time.NewTicker(snapshotLook)
	defer tick.Stop()
	takes, failed := time.Duration(0), ""
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if !r.lookAround(takes).due() {
			continue
		}
		begun := time.Now()
		err := r.makeSnapshot(ctx)
		if took := time.Since(begun); err == nil {
			takes = took // includes the wait until its block is irreversible, so it exceeds the pause of nodeos
		}
		text := ""
		if err != nil && ctx.Err() == nil {
			if text = err.Error(); text != failed {
				r.log.Warn("no local chain snapshot: after a power loss the node restarts from an older one, or needs a manual restore", logkey.Err, err)
			}
			_ = clock.Sleep(ctx, min(r.cfg().Node.SnapshotEvery.D(), 10*time.Minute))
		}
		failed = text
	}
}

// lookAround collects the input for the decision.
func (r *Runner) lookAround(takes time.Duration) snapshotTurn {
	now := r.now()
	view, _ := r.node.Monitor.View()
	st := r.node.Supervisor.Status()
	out := snapshotTurn{now: now, every: r.cfg().Node.SnapshotEvery.D(), takes: takes, free: -1,
		synced: view.Healthy && !view.Syncing && view.ChainID != "" && view.Lag(now) < snapshotLag}
	if st.State == node.StateRunning {
		out.up = st.Since
	}
	if takes == 0 {
		out.takes = time.Duration(view.DB.Used/snapshotRate) * time.Second //nolint:gosec // the size of a state
	}
	if list := r.localSnapshots(); len(list) > 0 {
		if info, err := os.Stat(list[0].Path); err == nil {
			out.newest = info.ModTime()
		}
	}
	s, ok := r.updater.State()
	if !ok {
		return out
	}
	me := r.cfg().Manager.ID
	out.busy = len(s.RunningOperations()) > 0
	out.turn, out.of = turnOf(s, me)
	if s.Lease.Open() && s.Lease.Holder == me {
		slot := chain.SlotAt(now.UnixMilli())
		out.free = 0
		if next, ok := slot.Next(view.Schedule.Names(), func(name string) bool { return slices.Contains(r.cfg().Node.Producers, name) }); ok {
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

// localSnapshots are the local chain snapshots, newest first.
func (r *Runner) localSnapshots() []node.SnapshotFile {
	layout := r.nodeLayout()
	layout.Snapshots = r.localFolder()
	c, err := layout.Holds()
	if err != nil {
		return nil
	}
	slices.Reverse(c.Snapshots)
	return c.Snapshots
}

// makeSnapshot has nodeos create a snapshot and keeps it.
func (r *Runner) makeSnapshot(ctx context.Context) error {
	if !r.node.Shooting.TryLock() {
		return nil // another snapshot is in progress
	}
	defer r.node.Shooting.Unlock()
	if err := r.snapshotRoom(); err != nil {
		return err
	}
	before, err := r.holds()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, r.cfg().Backup.SnapshotTimeout.D())
	defer cancel()
	scheduled, err := r.node.Client.SnapshotRequests(ctx)
	if err != nil {
		return fmt.Errorf("list nodeos' scheduled snapshots: %w", err)
	}
	begun := time.Now()
	s, err := r.node.Client.CreateSnapshot(ctx)
	if errors.Is(err, node.ErrSnapshotExists) {
		return nil // the chain is not advancing
	}
	if err != nil {
		return fmt.Errorf("chain snapshot: %w", err)
	}
	if err := r.keepSnapshot(ctx, s.Path); err != nil {
		return err
	}
	if !slices.ContainsFunc(before.Snapshots, func(f node.SnapshotFile) bool { return f.Path == s.Path }) && !isScheduled(scheduled, s) {
		if err := os.Remove(s.Path); err != nil {
			return err
		}
	}
	r.log.Info("local chain snapshot made", "block", s.HeadNum, "took", time.Since(begun).Round(time.Millisecond))
	r.expireSnapshots(r.cfg().Node.SnapshotKeep)
	if s, ok := r.unsettled(); ok && s.Snapshot == r.bootSnapshot() {
		return nil
	}
	if err := os.Remove(r.bootSnapshot()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// isScheduled reports whether a snapshot is also one that the operator scheduled in nodeos, which makes one file for both: it is not ours to delete.
func isScheduled(list []node.SnapshotRequest, s node.Snapshot) bool {
	return slices.ContainsFunc(list, func(r node.SnapshotRequest) bool { return r.Wants(s.HeadNum) })
}

// snapshotRoom ensures that a snapshot leaves the node enough free space, if necessary by removing older ones, but never the newest.
func (r *Runner) snapshotRoom() error {
	view, _ := r.node.Monitor.View()
	need := view.DB.Used // a snapshot is smaller than the state
	if list := r.localSnapshots(); len(list) > 0 {
		need = max(uint64(list[0].Size), 1<<20) / 4 * 5 //nolint:gosec // a file's size
	}
	tight := func() (found node.Space, is bool) {
		dir := r.nodeLayout().Snapshots
		free, err := r.free(dir)
		for _, s := range r.node.Supervisor.Spaces() {
			if err == nil && s.Dir == r.nodeLayout().Data {
				s.Free = free
				return s, free < s.Least+need
			}
		}
		return found, false
	}
	for n := len(r.localSnapshots()); ; n-- {
		s, is := tight()
		switch {
		case !is:
			return nil
		case n <= 1:
			return fmt.Errorf("%w: a chain snapshot needs %s, and %s", errNoRoom, meter.FormatSize(int64(need)), s) //nolint:gosec // a file's size
		}
		r.expireSnapshots(n - 1)
	}
}

// expireSnapshots keeps only the newest ones, and those that a reader may need.
func (r *Runner) expireSnapshots(keep int) {
	for _, f := range r.surplusSnapshots(keep) {
		if err := os.Remove(f.Path); err != nil {
			r.log.Warn("cannot delete an old chain snapshot", "file", f.Path, logkey.Err, err)
		}
	}
}

// keepSnapshot moves a chain snapshot to the local ones and sets those of another chain aside. It does nothing if the snapshot is on another file
// system.
func (r *Runner) keepSnapshot(ctx context.Context, path string) error {
	if !strings.HasPrefix(filepath.Base(path), "snapshot-") {
		return nil // its block is unknown
	}
	info, err := r.node.Client.Info(ctx)
	if err != nil {
		return fmt.Errorf("cannot determine the node's chain: %w", err)
	}
	dir := r.localFolder()
	if known, err := os.ReadFile(filepath.Join(dir, chainFile)); err != nil || string(known) != info.ChainID {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return err
		}
		var foreign []string
		if exists(r.upgradeFolder()) {
			foreign = append(foreign, filepath.Base(r.upgradeFolder()))
		}
		for _, f := range r.localSnapshots() {
			if filepath.Base(f.Path) != filepath.Base(path) {
				foreign = append(foreign, filepath.Base(f.Path))
			}
		}
		if err := r.setAside(dir, foreign, filepath.Join(dir, asideWithin, r.asideName(suffixFound))); err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(dir, chainFile), []byte(info.ChainID), 0o600); err != nil {
			return err
		}
	}
	to := filepath.Join(dir, filepath.Base(path))
	if err := os.Link(path, to); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return errors.Join(r.sync(to), r.sync(dir), r.sync(filepath.Dir(dir)))
}
