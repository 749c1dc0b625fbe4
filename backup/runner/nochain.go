package runner

import (
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/backup/nodedata"
	"roundtable/backup/runner/startplan"
	"roundtable/internal/fsutil"
	"roundtable/node"
)

// Without data, a genesis or a chain snapshot, nodeos starts a new chain from its built-in genesis, which no producer
// wants.

const noChainMessage = "it has no chain data: specify a chain snapshot or the chain's genesis " +
	"in [bootstrap] of config.toml, or copy blocks and state into "

const supplySnapshotHint = "run roundtable backup restore --snapshot FILE, or put a chain snapshot into "

// copyQuietPeriod is how long copied data must stay unchanged before nodeos starts on it.
const copyQuietPeriod = 3 * time.Second

// mustWait reports whether a node cannot start until a restore, a bootstrap or an operator supplies its data.
func (v survey) mustWait(plan startplan.Plan) bool {
	switch plan.Source {
	case startplan.Nothing: // nodeos can diagnose or repair a log without an index
		return !v.logs.blocks.Unindexed
	case startplan.Replay:
		return v.replayIgnoresSnapshot()
	case startplan.Latest: // the repository may be empty
		return !v.oneOffArgs.has(optSnapshot) && !v.oneOffArgs.has(optGenesis)
	default:
		return plan.Source == startplan.Restore || plan.Source.IsBootstrap()
	}
}

// heldForData reports whether awaitSource is blocking the node's start.
func heldForData(st node.Status) bool {
	return st.State == node.StateBackoff && st.LastExit != nil && st.LastExit.Cause == node.CauseNoChain
}

// missingSourceReason returns what a node without a state is waiting for, or "" if it can start. since is when the wait
// began.
func (s *starter) missingSourceReason(since time.Time) string {
	v, err := s.survey()
	if err != nil {
		return "" // starting the node will report the problem
	}
	if s.now().Sub(since) > restoreTimeout && v.cluster != nil && !restoring(v.cluster, s.cfg().Manager.ID) {
		s.restoreFirst.Store(true)
	}
	facts := v.facts(v.state())
	plan := startplan.Choose(facts)
	rejection := s.currentRejection()
	restore := plan.Source == startplan.Restore && (rejection == nil || !rejection.restoreFailed)
	s.heldForRestore.Store(restore)
	switch {
	case restore:
		return "it has no state, and is waiting for the restore of backup " + facts.Backup.ID
	case !v.mustWait(plan):
		return ""
	case v.failed.any(v.now):
		return "it has no state, and nodeos could not load its chain snapshots: " + supplySnapshotHint +
			v.logs.layout.Snapshots
	case v.logs.blocks.Empty():
		return noChainMessage + v.logs.layout.Data
	case plan.Source == startplan.Replay:
		return v.ignoredSnapshotProblem() + ": " + ignoredSnapshotHint
	}
	if unused := v.unusedSnapshotsReason(); unused != "" {
		return "it has blocks but no state, and " + unused + ": " + supplySnapshotHint + v.logs.layout.Snapshots
	}
	return "it has blocks but no state: " + supplySnapshotHint + v.logs.layout.Snapshots
}

// awaitSource blocks the node's start until a data source is available.
func (s *starter) awaitSource(l node.Layout) *node.HeldError {
	var seen string
	var since time.Time
	heldAt := s.now()
	text := noChainMessage + l.Data
	if c, err := l.Holds(); err == nil && !c.Empty() {
		text = "it has blocks but no state"
	}
	return &node.HeldError{Cause: node.CauseNoChain, Text: text, Why: func() string {
		s.mu.Lock()
		blocked := s.blockedReason
		s.mu.Unlock()
		if blocked != "" {
			return blocked // the bootstrap starts the node
		}
		if missing := s.missingSourceReason(heldAt); missing != "" {
			return missing
		}
		if now := nodedata.Fingerprint(l.Blocks, l.State); now != seen {
			seen = now
			since = s.now()
		}
		if s.now().Sub(since) < copyQuietPeriod {
			return "its chain data is still being copied"
		}
		for _, path := range []string{
			l.Blocks, l.State, filepath.Join(l.Blocks, "blocks.log"), filepath.Join(l.State, "shared_memory.bin"),
		} {
			if !fsutil.IsMissing(path) && unix.Access(path, unix.R_OK|unix.W_OK) != nil {
				return "it cannot write to " + path + ": make the manager's user the owner of the data (chown -R)"
			}
		}
		return ""
	}}
}
