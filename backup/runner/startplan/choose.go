// Package startplan chooses what a node starts from. Every start, repair and recovery forecast calls Choose, which does
// no I/O and reads no clock.
package startplan

import (
	"cmp"
	"slices"
	"time"

	"roundtable/chain/nodefiles"
)

// Source is what a node starts from.
type Source string

// The possible sources.
const (
	Nothing       Source = "" // the node waits for an operator
	OwnState      Source = "state"
	LocalSnapshot Source = "snapshot"
	Restore       Source = "backup"
	Replay        Source = "replay" // replay all blocks from the genesis

	Named     Source = "bootstrap.snapshot" // or bootstrap.backup
	Latest    Source = "bootstrap.latest"
	Archive   Source = "bootstrap.archive"
	Script    Source = "bootstrap.script"
	Genesis   Source = "bootstrap.genesis"
	Arguments Source = "node.args" // --snapshot or --genesis-json
)

// IsBootstrap reports whether [bootstrap] names the source.
func (s Source) IsBootstrap() bool {
	return slices.Contains([]Source{Named, Latest, Archive, Script, Genesis}, s)
}

// Plan is the result of Choose.
type Plan struct {
	Source   Source
	Snapshot Snapshot // for LocalSnapshot
	DropLog  bool     // the block log does not line up with Snapshot, and is set aside
}

// Choose returns what a node starts from: its own state, otherwise a source that an operator has just configured,
// otherwise the newest source that preserves its history (see nodefiles.History). Not even a new source may cost the
// node a block log that one of its own snapshots continues.
func Choose(f Facts) Plan {
	if f.State == Good {
		return Plan{Source: OwnState}
	}
	initial := Plan{Source: f.Initial.Source}
	empty := f.State == Missing && f.Log.Empty()
	plan := f.fromThisHost()
	repairsItself := plan.Snapshot.Own && !plan.DropLog && !f.Log.Empty()
	if f.Initial.New && initial.Source == Named && !repairsItself {
		return initial
	}
	made := plan.Snapshot.Made
	if f.prefersBackupTo(plan) {
		plan = Plan{Source: Restore}
		made = f.Backup.Made
	}
	if empty && initial.Source != Nothing && f.prefersInitialTo(plan, made) {
		return initial
	}
	return plan
}

// fromThisHost returns the best rebuild that uses only local files.
func (f Facts) fromThisHost() Plan {
	usable := slices.DeleteFunc(slices.Clone(f.Snapshots), func(s Snapshot) bool {
		return s.OtherFork || (f.History.Kept() && (s.Tried || !Fits(f.Log, f.History, s)))
	})
	slices.SortStableFunc(usable, func(a, b Snapshot) int { return cmp.Compare(b.Block, a.Block) })
	if len(usable) == 0 {
		if f.mayReplay() {
			return Plan{Source: Replay}
		}
		return Plan{}
	}
	keepsLog := func(s Snapshot) bool { return !s.Tried && Fits(f.Log, f.History, s) }
	best := usable[0]
	// A log that ends before the node's own snapshot must have been truncated or replaced, perhaps to leave the fork
	// that the snapshot is on.
	pastLogEnd := best.Own && f.Log.Last != 0 && best.Block > f.Log.Last
	switch i := slices.IndexFunc(usable, keepsLog); {
	case (best.Tried || pastLogEnd) && i >= 0: // blame the log only after all snapshots have failed
		best = usable[i]
	case pastLogEnd && f.mayReplay() && ReplayTime(f.Log.Last) < restoreMargin:
		return Plan{Source: Replay}
	}
	return Plan{Source: LocalSnapshot, Snapshot: best, DropLog: !keepsLog(best)}
}

// mayReplay is false if the binary or the block log is at fault, because a replay deletes a state that may be intact.
func (f Facts) mayReplay() bool {
	return f.Log.Replayable && f.History.AllowsReplay() && f.State != OtherBuild && f.State != BadLog
}

func (f Facts) prefersBackupTo(local Plan) bool {
	keepsLog := local.Source == LocalSnapshot && !local.DropLog && !f.Log.Empty()
	b := f.Backup
	switch {
	case b.ID == "" || !f.History.AllowsBackup(b.Snapshot, b.Block):
		return false
	case local.Source == Nothing:
		return true
	case b.Late || f.State == OtherBuild: // an upgrade expects a rebuild from the snapshot it made
		return false
	case local.Source == Replay && b.Preferred:
		return true
	case f.State == Missing && !b.Snapshot && keepsLog:
		return false // a reboot is no reason to replace a good block log
	case !local.DropLog && f.State != BadLog && !f.Log.Survives(b):
		return f.Log.worthDiscarding(b, local.Snapshot.Block)
	}
	return timeSaved(b, local.Snapshot.Block) > restoreMargin
}

// Survives reports whether the node still has the log's old blocks after restoring a backup.
func (l Log) Survives(b Backup) bool {
	if b.Snapshot {
		return Fits(l, nodefiles.History{}, Snapshot{Block: b.Block})
	}
	return l.Last == 0 || (b.First != 0 && b.First <= l.First)
}

// worthDiscarding reports whether restoring b, which discards the block log, is better than rebuilding from localBlock,
// which keeps it. Keeping data matters more than speed, so the backup must save hours, unless peers may no longer have
// the blocks after the log's end.
func (l Log) worthDiscarding(b Backup, localBlock uint32) bool {
	return b.Block >= l.Last+nodefiles.PeerLogBlocks/2 || timeSaved(b, localBlock) > logMargin
}

// Prefers reports whether an older backup is better than the newest, because only the older one keeps the log.
func (l Log) Prefers(older, newest Backup) bool {
	return l.Survives(older) && !l.Survives(newest) && !l.worthDiscarding(newest, older.Block)
}

// prefersInitialTo reports whether a node without blocks and state should use the configured initial source instead of
// the other plan. made is the date of that plan's source.
func (f Facts) prefersInitialTo(other Plan, made time.Time) bool {
	source := f.Initial.Source
	switch {
	case other.Source == Nothing, other.Source == Restore && (f.Backup.Late || source == Latest):
		return true
	case f.History.Kept(): // the other source is known to preserve the history
		return false
	case f.WritesHistory: // the operator has chosen where that history begins
		return true
	case f.Initial.New && source != Latest:
		return true
	}
	return !f.Initial.Made.IsZero() && !f.Initial.Made.Before(made)
}

// Fits reports whether nodeos can rebuild its state from a snapshot while all logs stay in place. The block log must
// contain the snapshot's block or the next one.
func Fits(log Log, history nodefiles.History, s Snapshot) bool {
	if s.Block == 0 { // block unknown; nodeos detects a snapshot past the log's end, but not a gap in the history
		return history.Allows(log.Last)
	}
	continues := log.Last == 0 || (log.First <= s.Block+1 && s.Block <= log.Last)
	return continues && !s.OtherFork && history.Allows(s.Block)
}

// Estimates for choosing the source that recovers a node fastest.
const (
	blockReplayTime = 18 * time.Millisecond // to apply one mainnet block
	downloadRate    = 50 << 20              // bytes per second
	// restoreMargin is how much sooner a backup must be ready to be preferred, since a restore depends on a quorum and
	// a repository.
	restoreMargin = 5 * time.Minute
	// logMargin replaces restoreMargin for a backup that discards the block log.
	logMargin = 3 * time.Hour
)

// ReplayTime estimates how long it takes to apply that many mainnet blocks.
func ReplayTime(blocks uint32) time.Duration { return time.Duration(blocks) * blockReplayTime }

// timeSaved estimates how much faster restoring b is than rebuilding from the block numbered local.
func timeSaved(b Backup, local uint32) time.Duration {
	return ReplayTime(b.Block) - ReplayTime(local) - time.Duration(b.Size/downloadRate)*time.Second
}
