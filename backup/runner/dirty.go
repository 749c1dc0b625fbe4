package runner

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"roundtable/backup/runner/startplan"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/backoff"
	"roundtable/internal/clock"
	"roundtable/internal/logkey"
	"roundtable/node"
)

// recoverPolicy implements Runner.Recover.
func (s *starter) recoverPolicy() node.Recover {
	if b := s.cfg().Backup; b.AutoRestore == config.RestoreFirst && len(b.Repositories) > 0 {
		return node.RecoverStay
	}
	return node.RecoverReplay
}

// dirtyState tracks the recovery of a dirty database.
type dirtyState struct {
	reason  string    // nodeos' message; "" unless the database is known to be dirty
	since   time.Time // when it was detected, or when a replay was last attempted
	replays int       // attempts so far
}

// restoreTimeout is how long a node with a dirty database waits for a restore if the policy prefers that to a replay.
// The wait doubles after each failed replay.
const (
	restoreTimeout = 10 * time.Minute
	maxReplayDelay = 24 * time.Hour
)

// dirtyReason implements Runner.Dirty.
func (s *starter) dirtyReason() (reason string, restore bool) {
	st := s.node.Supervisor.Status()
	d := s.dirty.Load()
	if heldForData(st) {
		if s.heldForRestore.Load() {
			return "its state is missing", true
		}
		return "", false
	}
	down := st.State == node.StateFailed || s.awaitsRestore()
	if !down || st.LastExit == nil || !repairFailed(*st.LastExit) {
		return "", false
	}
	switch {
	case d.reason != "" && d.reason != st.LastExit.String():
		reason = d.reason + "; then " + st.LastExit.String()
	case st.LastExit.Damaged():
		reason = st.LastExit.String()
	default:
		return "", false
	}
	c := s.cfg().Backup
	if r := s.currentRejection(); r != nil && r.restoreFailed { // any other backup would fail on the same block log
		return reason, false
	}
	return reason, c.AutoRestore != config.RestoreOff && len(c.Repositories) > 0
}

// awaitsRestore reports whether stopForRestore has stopped the node.
func (s *starter) awaitsRestore() bool {
	return s.restoreFirst.Load() && s.node.Supervisor.Status().State == node.StateStopped
}

// untilReplay returns how long the node waits for a restore before replaying, or a negative value if it is not waiting.
// If the catalog has nothing to restore, the node replays immediately. It never replays during a restore.
func (s *starter) untilReplay() time.Duration {
	if s.cfg().Backup.AutoRestore != config.RestoreFirst && !s.awaitsRestore() {
		return -1
	}
	if reason, _ := s.dirtyReason(); reason == "" || s.heldForRestore.Load() {
		return -1
	}
	d := s.dirty.Load()
	if state, ok := s.clusterState(); ok {
		switch {
		case restoring(state, s.cfg().Manager.ID):
			return restoreCheckInterval
		case d.replays == 0 && !s.wouldRestore():
			return 0
		}
	}
	return max(0, backoff.Delay(restoreTimeout, maxReplayDelay, d.replays)-s.now().Sub(d.since))
}

// restoreCheckInterval is how often to poll a running restore of this node. No replay starts until it ends.
const restoreCheckInterval = time.Minute

func restoring(s *fsm.State, member string) bool {
	return slices.ContainsFunc(s.RunningOperations(), func(o fsm.Operation) bool {
		return o.Kind == fsm.KindRestore && o.Task != nil && o.Task.Member == member
	})
}

// wouldRestore reports whether startplan would repair the node's damaged state from a backup.
func (s *starter) wouldRestore() bool {
	v, _ := s.survey() // on error, all snapshots are incompatible
	v.restoreTimedOut = false
	return startplan.Choose(v.facts(startplan.Dirty)).Source == startplan.Restore
}

// catalogTimeout is how long a manager that has just started waits for the cluster's state.
const catalogTimeout = 10 * time.Second

// awaitCatalog waits for the backup catalog, unless even the best possible backup would not change how the node starts.
func (s *starter) awaitCatalog(state startplan.State) {
	v, err := s.survey()
	if _, unsettled := s.data.Unsettled(); err != nil || unsettled || v.cluster != nil || !v.mayRestore() {
		return
	}
	f := v.facts(state)
	if startplan.Choose(f).Source == startplan.Nothing { // the node waits anyway
		return
	}
	f.Backup = startplan.Backup{ID: "ideal", Block: cmp.Or(f.Log.Last, math.MaxUint32), Made: v.now, Snapshot: true}
	if source := startplan.Choose(f).Source; source != startplan.Restore && source != startplan.Latest {
		return
	}
	s.awaitClusterState()
}

// awaitClusterState waits until the cluster's state is known, but no longer than catalogTimeout.
func (s *starter) awaitClusterState() {
	ctx, cancel := context.WithTimeout(context.Background(), catalogTimeout)
	defer cancel()
	for clock.Sleep(ctx, 100*time.Millisecond) == nil {
		if _, known := s.clusterState(); known {
			return
		}
	}
}

// stopForRestore keeps the node stopped when a restore was chosen over a local rebuild, which remains the fallback if
// the restore fails or never starts. If no local rebuild is possible, it returns false; the node then fails and
// requests the restore. On error from the stop, which is only that it did not wait, the request still stands.
func (s *starter) stopForRestore(f startplan.Facts) bool {
	backup := f.Backup
	f.Backup = startplan.Backup{}
	local := startplan.Choose(f)
	if local.Source == startplan.Nothing || (local.Source == startplan.Replay && backup.Preferred) { // see recoverPolicy
		return false
	}
	s.log.Warn("the node's database is dirty, and restoring a backup is faster than a local rebuild",
		"backup", backup.ID, "block", backup.Block, "local_block", local.Snapshot.Block)
	s.restoreFirst.Store(true)
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	_ = s.node.Supervisor.Stop(ctx) // does not wait; the request stays in effect
	return true
}

// replay makes nodeos replay its blocks if the block log allows it. If an operation is using the node, it reports that,
// and counts no attempt.
func (s *starter) replay() (busy bool) {
	if !s.node.Changing.TryLock() {
		return true
	}
	defer s.node.Changing.Unlock()
	d := s.dirty.Load()
	s.dirty.Store(&dirtyState{d.reason, s.now(), d.replays + 1}) // delays the next attempt
	if s.awaitsRestore() {
		s.node.OrderStart() // it fails again, and is then rebuilt from a local source
		return false
	}
	l, err := readLogs(s.paths)
	c := l.blocks
	state := cmp.Or(stateAfter(*s.node.Supervisor.Status().LastExit), startplan.Dirty)
	plan := startplan.Choose(startplan.Facts{State: state, Log: l.blockLog(), History: l.History})
	if err != nil || plan.Source != startplan.Replay {
		s.log.Warn("the node's database is dirty, and its blocks cannot be replayed", logkey.Reason, d.reason,
			"first", c.First, "last", c.Last)
		return false
	}
	s.log.Warn("no restore has come for the node's dirty database: its blocks are replayed", logkey.Reason, d.reason)
	s.node.OrderStart("--replay-blockchain")
	return false
}
