package nodebackup

import (
	"context"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"roundtable/config"
	"roundtable/fsm"
	"roundtable/logkey"
	"roundtable/node"
)

// Run follows the node's process until ctx ends: it records the data the node came up with, tracks a dirty database, performs the bootstrap and
// removes expired folders aside.
func (r *Runner) Run(ctx context.Context) {
	var all sync.WaitGroup
	defer all.Wait()
	all.Go(func() { r.dropAsides(ctx) })
	all.Go(func() { r.makeSnapshots(ctx) })
	if !r.startBlocked() { // the download of a bootstrap that is not wanted any more
		if err := os.RemoveAll(r.data(sideFolder, fetchFolder)); err != nil {
			r.log.Warn("cannot delete an unused download", logkey.Err, err)
		}
	}
	all.Go(func() { r.serveBootstraps(ctx) })
	r.follow(ctx)
}

// asideLook is the longest interval between checks for expired folders: the policy may have changed.
const asideLook = time.Hour

func (r *Runner) dropAsides(ctx context.Context) {
	for {
		next := r.dropAside(ctx)
		if next <= 0 || next > asideLook {
			next = asideLook
		}
		if r.Kept().Folders > 0 {
			next = min(next, keptLook)
		}
		again := time.NewTimer(next)
		select {
		case <-again.C:
		case <-r.wake:
		case <-ctx.Done():
		}
		if again.Stop(); ctx.Err() != nil {
			return
		}
	}
}

// dirtyState is the last known state of a dirty database.
type dirtyState struct {
	reason string    // nodeos' own text; "" if the database is not known to be dirty
	since  time.Time // time of the detection or of the last replay attempt
	tried  bool      // a replay was attempted
}

// firstWait is how long a node with a dirty database waits for a restore if the policy prefers that to a replay.
const firstWait = 10 * time.Minute

func (r *Runner) follow(ctx context.Context) {
	for {
		st, changed := r.node.Supervisor.Watch()
		r.note(ctx, st)
		late := time.NewTimer(asideLook)
		if left := r.untilReplay(); left >= 0 {
			late.Reset(left)
		}
		select {
		case <-changed:
		case <-late.C:
			if r.untilReplay() == 0 {
				r.replay()
			}
		case <-ctx.Done():
		}
		if late.Stop(); ctx.Err() != nil {
			return
		}
	}
}

// note handles a change of the node's process.
func (r *Runner) note(ctx context.Context, st node.Status) {
	d := r.dirty.Load()
	switch {
	case st.State == node.StateRunning:
		if d.reason != "" {
			r.dirty.Store(new(dirtyState))
		}
		r.settleBoot(ctx)
		r.forgetReplays()
	case st.LastExit != nil && st.LastExit.Dirty() && d.reason == "":
		r.dirty.Store(&dirtyState{reason: st.LastExit.String(), since: r.now()})
	}
}

// settleBoot records that the node is up with its new data, and keeps what a bootstrap put in place.
func (r *Runner) settleBoot(ctx context.Context) {
	s, ok := r.unsettled()
	if !ok || s.State != swapIn {
		return
	}
	if s.Snapshot != "" && r.cfg().Node.SnapshotEvery > 0 {
		if err := r.keepSnapshot(ctx, s.Snapshot); err != nil {
			r.log.Warn("cannot keep the chain snapshot that the node started from", "file", s.Snapshot, logkey.Err, err)
		}
	}
	err := r.wasUp()
	if err == nil && s.Operation == 0 {
		if !s.Rescue {
			err = r.bootApplied(s.Backup)
		}
		if err == nil {
			err = r.settle()
		}
		if s.Rescue {
			r.log.Info("the node is up with a new state", "from", s.Backup)
		} else {
			r.log.Info("the node is up with what it was to begin with", "from", s.Backup)
		}
	}
	if err != nil {
		r.log.Warn("that the node is up with its new data is not noted", logkey.Err, err)
	}
}

// beyond are the exit causes after a dirty database that a restore may fix. Configuration errors are not among them.
var beyond = []node.Cause{
	node.CauseDirty, node.CauseReplayRefused, node.CauseReplayRequired, node.CauseCorruptState, node.CauseOtherBuild, node.CauseCorruptBlocks, node.CauseStartTimeout,
	node.CauseSIGSEGV,
}

// Dirty reports that the node cannot start because nodeos found its database dirty: the node stays down, no other process has its data open, and
// neither its program nor its configuration is at fault.
func (r *Runner) Dirty() (reason string, restore bool) {
	st, d := r.node.Supervisor.Status(), r.dirty.Load()
	if st.State != node.StateFailed || st.LastExit == nil || !slices.Contains(beyond, st.LastExit.Cause) {
		return "", false
	}
	switch {
	case st.LastExit.Dirty():
		reason = st.LastExit.String()
	case d.reason != "":
		reason = d.reason + "; then " + st.LastExit.String()
	default:
		return "", false
	}
	c := r.cfg().Backup
	return reason, c.AutoRestore != config.RestoreOff && len(c.Repositories) > 0
}

// untilReplay is how long a node waits for a restore before it replays; negative: it does not wait. If the catalogue has nothing to restore, it
// replays at once. During a restore it does not replay.
func (r *Runner) untilReplay() time.Duration {
	if r.cfg().Backup.AutoRestore != config.RestoreFirst {
		return -1
	}
	if reason, _ := r.Dirty(); reason == "" {
		return -1
	}
	d := r.dirty.Load()
	if s, ok := r.updater.State(); ok {
		switch {
		case restoring(s, r.cfg().Manager.ID):
			return restoreLook
		case !d.tried && !restorable(s):
			return 0
		}
	}
	return max(0, firstWait-r.now().Sub(d.since))
}

// restoreLook is the interval between checks whether a restore of this node is still running; no replay starts before its end.
const restoreLook = time.Minute

// restoring reports whether a member's node is being restored.
func restoring(s *fsm.State, member string) bool {
	return slices.ContainsFunc(s.RunningOperations(), func(o fsm.Operation) bool {
		return o.Kind == fsm.KindRestore && o.Task != nil && o.Task.Member == member
	})
}

// restorable reports whether the catalogue has a backup from which a node could be restored.
func restorable(s *fsm.State) bool {
	for _, b := range s.Backups {
		if b.State == fsm.BackupDone {
			return true
		}
	}
	return false
}

// replay has nodeos replay its blocks if they are sufficient and no other operation uses the node.
func (r *Runner) replay() {
	d := r.dirty.Load()
	r.dirty.Store(&dirtyState{d.reason, r.now(), true}) // the next attempt follows later
	c, err := r.node.Supervisor.Layout().Holds()
	if err != nil || !c.Replayable() || !r.node.Changing.TryLock() {
		r.log.Warn("the node's database is dirty, and its blocks cannot be replayed", logkey.Reason, d.reason, "first", c.First, "last", c.Last)
		return
	}
	defer r.node.Changing.Unlock()
	r.log.Warn("no restore has come for the node's dirty database: its blocks are replayed", logkey.Reason, d.reason)
	r.node.OrderStart("--replay-blockchain")
}

// startBlocked reports whether the node waits for its bootstrap data.
func (r *Runner) startBlocked() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.blocked != ""
}

// blockStart sets why the node may not start yet; "" allows the start.
func (r *Runner) blockStart(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.blocked = ""
	if format != "" {
		r.blocked = fmt.Sprintf(format, args...)
	}
}
