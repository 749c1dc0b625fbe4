package runner

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"roundtable/backup/nodedata"
	"roundtable/backup/runner/startplan"
	"roundtable/chain/nodefiles"
	"roundtable/chain/snapshotfile"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/hint"
	"roundtable/node"
)

// The doctor and status commands predict what a node would start from after a crash.

const (
	slowReplayThreshold = 5 * time.Minute // doctor warns of a longer replay
	maxUsefulReplay     = 24 * time.Hour  // status reports a node that needs a longer one as unrecoverable
)

// crashFacts describes the node as a crash would leave it. Only snapshots that are known to be complete count.
func (v survey) crashFacts() startplan.Facts {
	f := v.facts(startplan.Dirty)
	f.Snapshots = slices.DeleteFunc(f.Snapshots, func(s startplan.Snapshot) bool {
		return snapshotfile.Verify(s.Path) != nil
	})
	return f
}

// recoveryBlocker returns why the node could not recover from a crash by itself, or "" if it could.
func (v survey) recoveryBlocker() string {
	plan := startplan.Choose(v.crashFacts())
	last := v.logs.blocks.Last
	behind := last - min(last, plan.Snapshot.Block)
	switch source := plan.Source; {
	case source == startplan.Nothing && v.logs.Kept():
		return fmt.Sprintf("it has no source that preserves its %s: %s", v.logs.Kinds, v.logs.Needs())
	case source == startplan.Nothing:
		return "it has no chain snapshot, no backup that it would restore, and too few blocks for a replay"
	case source == startplan.Replay && startplan.ReplayTime(behind) > maxUsefulReplay:
		return "it has no chain snapshot and no backup that it would restore, and a replay of all blocks may take days"
	case plan.DropLog && behind > nodefiles.PeerLogBlocks:
		return fmt.Sprintf("its newest chain snapshot is %d blocks old, and its peers may lack the later blocks", behind)
	case plan.Snapshot.Block != 0 && startplan.ReplayTime(behind) > maxUsefulReplay:
		return fmt.Sprintf("its newest chain snapshot is %d blocks old, and replaying them may take days", behind)
	}
	return ""
}

// updateForecast refreshes the result of RecoveryObstacle.
func (s *starter) updateForecast(st node.Status) {
	v, err := s.survey()
	switch {
	case st.State != node.StateRunning:
		s.obstacle.Store("")
	case err != nil:
		s.obstacle.Store("its data folder cannot be read: " + err.Error())
	case v.cluster != nil:
		s.obstacle.Store(v.recoveryBlocker())
	}
}

// RecoveryObstacle returns why the node could not recover from a crash by itself, or "" if it could or is not running.
// It never blocks.
func (r *Runner) RecoveryObstacle() string { return r.starter.obstacle.Load() }

// WouldRestore reports whether a node without a local source could be restored from a backup without losing history.
func WouldRestore(c *config.Config, b fsm.Backup) bool {
	l, _ := readLogs(pathsOf(c)) // on error, l rejects every snapshot
	return l.accepts(b) && slices.Contains(c.Backup.Writable(), b.Repository)
}

func pathsOf(c *config.Config) nodedata.Paths {
	return nodedata.Paths{Config: func() *config.Config { return c }}
}

// PreviewRecovery describes how the node would rebuild its state after a crash. An error means that rebuilding from
// this host's files would be impossible or slow. It writes nothing.
func PreviewRecovery(c *config.Config, now time.Time) (string, error) {
	v, err := newSurvey(pathsOf(c), now)
	if err != nil || v.logs.blocks.Empty() {
		return "the node has no data to recover yet", err
	}
	advice := "roundtable status shows why no snapshot is being made; see also node.snapshot_every"
	if c.Node.SnapshotEvery == 0 {
		advice = "local snapshots are turned off: remove node.snapshot_every from config.toml"
	}
	var text string
	var slow bool
	switch plan := startplan.Choose(v.crashFacts()); {
	case plan.Source == startplan.LocalSnapshot:
		age := now.Sub(modTime(plan.Snapshot.Path))
		text = fmt.Sprintf("after a crash the node loads %s, which is %s old, and %s",
			plan.Snapshot.Path, age.Round(time.Second), describeCatchUp(plan, v.logs.blockLog()))
		every := c.SnapshotInterval(time.Hour) // the write time is unknown here, so assume the longest interval
		slow = (every > 0 && age > 2*every) || v.recoveryBlocker() != ""
	case plan.Source == startplan.Replay:
		text = fmt.Sprintf("there is no chain snapshot: after a crash the node replays all %d blocks", v.logs.blocks.Last)
		slow = startplan.ReplayTime(v.logs.blocks.Last) > slowReplayThreshold
	case v.logs.Kept():
		return "", hint.New("after a crash the node waits: "+v.logs.Needs(), advice)
	default:
		return "", hint.New("there is no usable chain snapshot: after a crash the node needs a backup", advice)
	}
	if slow {
		return "", hint.With(errors.New(text), advice)
	}
	return text, nil
}

// describeCatchUp describes how a node gets the blocks that follow a plan's snapshot.
func describeCatchUp(plan startplan.Plan, log startplan.Log) string {
	block := plan.Snapshot.Block
	switch {
	case plan.DropLog:
		return fmt.Sprintf("sets its block log aside; a peer must have the blocks from %d on", block+1)
	case log.Last == 0:
		return "gets the later blocks from its peers"
	case block == 0:
		return fmt.Sprintf("replays up to %d blocks", log.Last-log.First)
	}
	return fmt.Sprintf("replays %d blocks", log.Last-block)
}
