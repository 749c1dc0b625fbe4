package reading

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"roundtable/api/wire"
	"roundtable/fsm"
	"roundtable/internal/durable"
	"roundtable/internal/logkey"
	"roundtable/node"
)

// A replay interrupts the live stream, so it is used only when nothing else fills a gap in the reader's blocks, and
// only once per gap.
const (
	// storeFillDelay and peerFillDelay are how long the gaps must stay unchanged before a replay, since the store or
	// another reader may fill them.
	storeFillDelay = 10 * time.Second
	peerFillDelay  = time.Minute
	// replayRetryDelay is the pause after an attempt to replay. If the attempt failed, the pause gives an operator time
	// to add a snapshot.
	replayRetryDelay = time.Minute
)

// replayedFile, in the reader's folder, lists the unfilled gaps that were already replayed.
const replayedFile = "replayed.json"

type replayInput struct {
	child childState
	node  node.State
	held  bool
	state *fsm.State // nil unless known to be current
	self  string
	limit int // reader.max_replay
	now   time.Time
}

type replayPlanner struct {
	gaps      []wire.BlockRange // at the last check
	since     time.Time         // when they last changed
	notBefore time.Time
	limit     int // at the last check
	replayed  []wire.BlockRange
	unsaved   bool // the last write of replayed failed
}

// plan returns the gaps to replay now, oldest first.
func (p *replayPlanner) plan(in replayInput) []wire.BlockRange {
	if gaps := in.child.last.Gaps; !slices.Equal(gaps, p.gaps) || !in.child.isCurrent(in.now) {
		p.gaps = gaps
		p.since = in.now
	}
	if in.limit != p.limit {
		p.limit = in.limit
		p.notBefore = time.Time{}
	}
	nodeRuns := !in.held && in.node == node.StateRunning
	if len(p.gaps) == 0 || in.state == nil || !nodeRuns || in.now.Before(p.notBefore) {
		return nil
	}
	wait := storeFillDelay
	if len(accessOf(in.state, in.self, true).peers) > 0 {
		wait = peerFillDelay
	}
	if in.now.Sub(p.since) < wait || in.child.last.BacklogBytes >= caughtUpBacklog || nodeInUse(in.state, in.self) {
		return nil
	}
	gaps := slices.DeleteFunc(slices.Clone(p.gaps), p.hadReplay)
	if len(gaps) > 0 {
		p.notBefore = in.now.Add(replayRetryDelay)
	}
	return gaps
}

// hadReplay reports whether a gap lies within one that was already replayed.
func (p *replayPlanner) hadReplay(gap wire.BlockRange) bool {
	return slices.ContainsFunc(p.replayed, func(r wire.BlockRange) bool { return r.From <= gap.From && gap.To <= r.To })
}

// nodeInUse reports whether an operator or an operation may need the node left undisturbed.
func nodeInUse(s *fsm.State, self string) bool {
	_, snapshotting := s.OperationPausing(self)
	return s.Cluster.Maintenance || s.Members[self].Maintenance || snapshotting ||
		slices.ContainsFunc(s.RunningOperations(), fsm.Operation.Disruptive)
}

// replayGaps makes the node replay gaps that nothing else fills, until ctx ends.
func (r *Reading) replayGaps(ctx context.Context, n Node) {
	p := replayPlanner{replayed: r.readReplayed()}
	every(ctx, time.Second, func() {
		in := replayInput{
			child: r.child.Load(), node: n.Status().State, held: r.hold.Load().cause != "",
			self: r.cfg.Settings().Manager.ID, limit: r.cfg.Settings().Reader.MaxReplay, now: time.Now(),
		}
		in.state, _ = r.cfg.State()
		if len(in.child.last.Gaps) == 0 {
			r.replayBlocker.Store(nil)
		}
		if gaps := p.plan(in); len(gaps) > 0 {
			r.replay(ctx, &p, gaps)
		}
		if p.unsaved {
			r.writeReplayed(&p)
		}
	})
}

// replay starts a replay at the oldest gap that can be replayed. That replay covers the later gaps, too.
func (r *Reading) replay(ctx context.Context, p *replayPlanner, gaps []wire.BlockRange) {
	var obstacle *string
	for _, gap := range gaps {
		from, err := r.cfg.Rewind(ctx, gap.From, blockNumber(r.cfg.Settings().Reader.MaxReplay))
		if ctx.Err() != nil {
			return
		}
		if err == nil {
			r.replaying.Store(true)
			r.cfg.Log.Warn("the node is replaying its blocks to fill a gap",
				"first", gap.From, "last", gap.To, "from", from)
			p.replayed = slices.DeleteFunc(slices.Clone(p.gaps), func(g wire.BlockRange) bool {
				return g.From < from && !p.hadReplay(g)
			})
			r.writeReplayed(p)
			break
		}
		if obstacle == nil {
			obstacle = new(fmt.Sprintf("the node cannot replay blocks %d to %d: %v", gap.From, gap.To, err))
		}
	}
	if before := r.replayBlocker.Swap(obstacle); obstacle != nil && (before == nil || *before != *obstacle) {
		r.cfg.Log.Error("cannot fill a gap", logkey.Reason, *obstacle)
	}
}

// readReplayed returns nothing for a corrupt file, which costs one more replay at most.
func (r *Reading) readReplayed() (gaps []wire.BlockRange) {
	gaps, _, err := durable.Load[[]wire.BlockRange](filepath.Join(r.dir, replayedFile))
	if err != nil {
		r.cfg.Log.Warn("cannot read which gaps were replayed", logkey.Err, err)
	}
	return gaps
}

// writeReplayed saves p.replayed. It logs only the first of a series of failures.
func (r *Reading) writeReplayed(p *replayPlanner) {
	err := durable.Save(filepath.Join(r.dir, replayedFile), p.replayed)
	if err != nil && !p.unsaved {
		r.cfg.Log.Warn("cannot record which gaps were replayed", logkey.Err, err)
	}
	p.unsaved = err != nil
}
