package nodebackup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"roundtable/clock"
	"roundtable/cluster/control/operations"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/internal/snapshotfile"
	"roundtable/manager/localnode"
	"roundtable/manager/nodebackup/internal/nodedata"
	"roundtable/node"
)

// Estimates for choosing the source that brings a crashed node back soonest.
const (
	blockTime    = 18 * time.Millisecond // to apply a block of a main net
	downloadRate = 50 << 20              // bytes per second
	// restoreMargin is how much sooner a backup must be ready: it needs a majority and a repository.
	restoreMargin = 5 * time.Minute
	// catalogueWait is how long a manager that has just started waits for the cluster's state.
	catalogueWait = 10 * time.Second
)

// restoreIsSooner reports whether a backup is ready before a rebuild from a local source at a block.
func restoreIsSooner(b fsm.Backup, local uint32) bool {
	saved := time.Duration(int64(b.Of.Head)-int64(local)) * blockTime
	return saved > time.Duration(b.Of.Size/downloadRate)*time.Second+restoreMargin
}

// preferRestore keeps a node with a dirty state stopped if an automatic restore is sooner than a local rebuild. It does
// so once: if no restore comes, or it fails, the local source is used after all. After a change of versions, the
// upgrade has made a snapshot and is waiting for the rebuild.
func (s *starter) preferRestore(exit node.Exit) bool {
	conf := s.cfg().Backup
	_, unsettled := s.data.Unsettled()
	if !exit.Damaged() || exit.Cause == node.CauseOtherBuild || unsettled || s.restoreFirst.Load() || conf.AutoRestore == config.RestoreOff {
		return false
	}
	local, _ := s.newestUsable() // without one, a replay begins at block 1
	l, _ := readLogs(s.paths)
	if len(conf.Repositories) == 0 || !restoreIsSooner(fsm.Backup{Of: fsm.Stored{Head: l.blocks.Last}}, local.Num) {
		return false
	}
	state, known := s.clusterState()
	ctx, cancel := context.WithTimeout(context.Background(), catalogueWait)
	defer cancel()
	for ; !known; state, known = s.clusterState() {
		if clock.Sleep(ctx, 100*time.Millisecond) != nil {
			return false
		}
	}
	best, _ := operations.BestBackup(state, func(b fsm.Backup) bool {
		return b.Of.ChainID == state.Cluster.ChainID && slices.Contains(conf.RepositoryNames(), b.Repository) &&
			l.takes(b)
	}, func(fsm.Backup) bool { return false })
	if !restoreIsSooner(best, local.Num) {
		return false
	}
	s.log.Warn("the node's database is dirty, and a backup is ready sooner than a local rebuild",
		"backup", best.ID, "block", best.Of.Head, "local_block", local.Num)
	s.restoreFirst.Store(true)
	cancel()
	_ = s.node.Supervisor.Stop(ctx) // this does not wait, and the order stays in force
	return true
}

// PreviewRecovery says from what the node would rebuild its state after a crash. An error means that it could not do
// so from this host's files, or only slowly. It writes nothing.
func PreviewRecovery(c *config.Config, now time.Time) (string, error) {
	cfg := func() *config.Config { return c }
	paths := nodedata.Paths{Config: cfg}
	l, err := readLogs(paths)
	data := l.blocks
	if err != nil || data.Empty() {
		return "the node has no data to recover yet", err
	}
	const advice = "roundtable status says why none is made; see also node.snapshot_every"
	usable := (&starter{now: time.Now, cfg: cfg, paths: paths}).usable(l)
	usable = slices.DeleteFunc(usable, func(f node.SnapshotFile) bool { return snapshotfile.Verify(f.Path) != nil })
	if len(usable) == 0 {
		text := fmt.Sprintf("there is no chain snapshot: after a crash the node replays all %d blocks", data.Last)
		switch {
		case !data.Replayable():
			return "", hint.New("no chain snapshot fits the block log: after a crash the node needs a backup", advice)
		case !l.AllowsReplay():
			return "", hint.New("after a crash the node waits: "+l.Needs(), advice)
		case time.Duration(data.Last)*blockTime > restoreMargin:
			return "", hint.New(text, advice)
		}
		return text, nil
	}
	from, age := usable[0], now.Sub(newestTime(usable))
	blocks := fmt.Sprint(data.Last - min(data.Last, from.Num))
	if from.Num == 0 { // its name does not tell
		blocks = fmt.Sprint("up to ", data.Last-data.First)
	}
	text := fmt.Sprintf("after a crash the node loads %s, which is %s old, and replays %s blocks",
		from.Path, age.Round(time.Second), blocks)
	if (diskSpace{node: new(localnode.Node), paths: paths, free: fsutil.Available}).stateShortage() != "" {
		text += "; the dirty state is deleted first, for room"
	}
	const takes = time.Hour // unknown here, so the longest interval applies
	if every := c.SnapshotInterval(takes); every > 0 && age > 2*every {
		return "", hint.With(errors.New(text), advice)
	}
	return text, nil
}
