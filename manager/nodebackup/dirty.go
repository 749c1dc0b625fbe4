package nodebackup

import (
	"slices"
	"time"

	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/backoff"
	"roundtable/internal/nodehistory"
	"roundtable/logkey"
	"roundtable/node"
)

// recoverPolicy implements Runner.Recover.
func (s *starter) recoverPolicy() node.Recover {
	if b := s.cfg().Backup; b.AutoRestore == config.RestoreFirst && len(b.Repositories) > 0 {
		return node.RecoverStay
	}
	return node.RecoverReplay
}

// dirtyState is the last known state of a dirty database.
type dirtyState struct {
	reason  string    // nodeos' own text; "" if the database is not known to be dirty
	since   time.Time // time of the detection or of the last replay attempt
	replays int       // attempts so far
}

// restoreWait is how long a node with a dirty database waits for a restore if the policy prefers that to a replay.
// It doubles with each replay that does not help.
const (
	restoreWait       = 10 * time.Minute
	longestReplayWait = 24 * time.Hour
)

// dirtyReason implements Runner.Dirty.
func (s *starter) dirtyReason() (reason string, restore bool) {
	st, d := s.node.Supervisor.Status(), s.dirty.Load()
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
	if r := s.rejected(); r != nil && r.restored { // every further backup would meet the same block log
		return reason, false
	}
	return reason, c.AutoRestore != config.RestoreOff && len(c.Repositories) > 0
}

// awaitsRestore reports whether the node is stopped by preferRestore.
func (s *starter) awaitsRestore() bool {
	return s.restoreFirst.Load() && s.node.Supervisor.Status().State == node.StateStopped
}

// untilReplay is how long a node waits for a restore before it replays; negative: it does not wait. If the catalogue
// has nothing to restore, it replays at once. During a restore it does not replay.
func (s *starter) untilReplay() time.Duration {
	if s.cfg().Backup.AutoRestore != config.RestoreFirst && !s.awaitsRestore() {
		return -1
	}
	if reason, _ := s.dirtyReason(); reason == "" {
		return -1
	}
	d := s.dirty.Load()
	if state, ok := s.clusterState(); ok {
		switch {
		case restoring(state, s.cfg().Manager.ID):
			return restoreCheckInterval
		case d.replays == 0 && !hasDoneBackup(state, s.paths.History()):
			return 0
		}
	}
	return max(0, backoff.Delay(restoreWait, longestReplayWait, d.replays)-s.now().Sub(d.since))
}

// restoreCheckInterval is the interval between checks whether a restore of this node is still running; no replay starts
// before its end.
const restoreCheckInterval = time.Minute

// restoring reports whether a member's node is being restored.
func restoring(s *fsm.State, member string) bool {
	return slices.ContainsFunc(s.RunningOperations(), func(o fsm.Operation) bool {
		return o.Kind == fsm.KindRestore && o.Task != nil && o.Task.Member == member
	})
}

// hasDoneBackup reports whether the catalogue has a backup from which a node could be restored.
func hasDoneBackup(s *fsm.State, h nodehistory.History) bool {
	for _, b := range s.Backups {
		if b.State == fsm.BackupDone && h.AllowsBackup(b.Copies == fsm.CopiesSnapshot, b.Of.Head) {
			return true
		}
	}
	return false
}

// replay has nodeos replay its blocks if they are sufficient and no other operation uses the node.
func (s *starter) replay() {
	d := s.dirty.Load()
	s.dirty.Store(&dirtyState{d.reason, s.now(), d.replays + 1}) // the next attempt follows later
	if s.awaitsRestore() && s.node.Changing.TryLock() {
		defer s.node.Changing.Unlock()
		s.node.OrderStart() // it fails again, and is then rescued from a local source
		return
	}
	c, err := s.node.Supervisor.Layout().Holds()
	keep := s.node.Supervisor.Status().LastExit.StateMayBeSound()
	if err != nil || !c.Replayable() || keep || !s.paths.History().AllowsReplay() || !s.node.Changing.TryLock() {
		s.log.Warn("the node's database is dirty, and its blocks cannot be replayed", logkey.Reason, d.reason,
			"first", c.First, "last", c.Last)
		return
	}
	defer s.node.Changing.Unlock()
	s.log.Warn("no restore has come for the node's dirty database: its blocks are replayed", logkey.Reason, d.reason)
	s.node.OrderStart("--replay-blockchain")
}
