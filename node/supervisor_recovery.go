package node

import (
	"context"
	"fmt"
	"slices"

	"roundtable/chain/nodeargs"
	"roundtable/chain/nodefiles"
	"roundtable/internal/logkey"
	"roundtable/internal/textutil"
)

// This file handles unexpected exits.

// waitOrRescue handles exits that neither a replay nor a configuration change can fix: a full disk, or data that Rescue
// must replace. It reports whether the node may start again.
func (s *Supervisor) waitOrRescue(ctx context.Context, exit Exit) bool {
	if exit.causedByFullDisk() {
		if s.fullDiskReason() != "" {
			s.hold(ctx, exit, waitForSpace(s.fullDiskReason))
			return true
		}
		if exit.Cause == CauseDiskFull {
			s.backOffFullDisk(ctx, exit)
			return true
		}
	}
	if s.cfg.Rescue == nil || exit.damagedAfterRebuild() {
		return false
	}
	replaced, wait := s.cfg.Rescue(exit)
	if wait != "" {
		s.hold(ctx, exit, waitForSpace(func() string {
			replaced, wait = s.cfg.Rescue(exit)
			if replaced {
				return ""
			}
			return wait
		}))
	}
	return replaced || wait != ""
}

// plan describes how the next run differs from a normal one.
type plan struct {
	args   []string
	replay bool
}

// takeArgs moves a start or restart request's one-off arguments into the plan.
func (s *Supervisor) takeArgs(o order, p *plan) {
	if len(o.args) == 0 {
		return
	}
	*p = plan{args: o.args, replay: slices.Equal(o.args, []string{replayFlag})}
	s.mu.Lock()
	if s.order.seq == o.seq {
		s.order.args = nil
	}
	s.mu.Unlock()
}

// planRecovery plans the restart after an unexpected exit: either a delayed normal start or an immediate replay.
// failure is set if the data is damaged but will not be replayed, and says why.
func (s *Supervisor) planRecovery(p plan, exit Exit) (next plan, failure string) {
	damage := "its data cannot be loaded"
	if exit.Dirty() {
		damage = "its state is dirty"
	}
	switch {
	case !exit.Damaged() || exit.damagedAfterRebuild() || s.cfg.Recover == RecoverNone:
		return plan{}, ""
	case s.cfg.Recover == RecoverStay:
		return plan{}, damage
	case p.replay:
		return plan{}, damage + " after a replay"
	case exit.StateMayBeSound():
		return plan{}, "a replay would delete a state that may be intact"
	}
	c, err := s.Layout().Holds()
	switch {
	case err != nil:
		return plan{}, err.Error()
	case !c.Replayable() && (c.Log || !hasGenesisArg(s.program.Args)):
		return plan{}, damage + ", and some blocks needed for a replay are missing"
	case !HistoryOf(nodefiles.LoadHistorySetup(s.cfg.ConfigDir, s.cfg.DataDir, "", s.program.Args)).AllowsReplay():
		return plan{}, damage + ", and a replay from block 1 would not continue its history"
	}
	s.log.Warn("state is dirty, replaying blocks.log; reversible blocks come from peers", "args", replayFlag, "cause", exit.Cause)
	return plan{args: []string{replayFlag}, replay: true}, ""
}

func hasGenesisArg(args []string) bool {
	return nodeargs.Parse(args).Has("genesis-json", "genesis-timestamp")
}

const (
	replayOption     = "replay-blockchain"
	hardReplayOption = "hard-replay-blockchain"
	replayFlag       = "--" + replayOption
)

// backOff counts an exit against the crash budget and waits for the next start. The node is marked failed if failure is
// set or the budget is used up. It is restarted even then, because most causes are temporary.
func (s *Supervisor) backOff(ctx context.Context, exit Exit, failure string) {
	s.mu.Lock()
	budget := s.tuning.Budget
	exits, wait, ok := budget.next(s.exits, s.cfg.Now())
	s.exits = exits
	// a newer request takes effect immediately
	rebuilds := s.rebuilds
	seq := s.status.servedSeq
	s.mu.Unlock()
	state := StateFailed
	reason := exit.String()
	switch rebuildDelay := budget.afterRebuilds(rebuilds, exit.rebuildTime); {
	case exit.rebuildTime > 0 && rebuildDelay > 0:
		wait, reason = rebuildDelay, fmt.Sprintf("it did not stay up after %d rebuilds, so the next one is delayed by %s: %s",
			rebuilds, textutil.FormatDuration(rebuildDelay), exit)
	case failure != "":
		wait = budget.Max
		reason = failure + ": " + reason
	case !ok:
		reason = fmt.Sprintf("%d exits in %s, the last one %s", len(exits), budget.Window, exit)
	default:
		state = StateBackoff
	}
	if state == StateFailed {
		s.log.Error("node has failed", logkey.Reason, reason, "hint", exit.Hint())
	}
	s.log.Info("node will be started again", "in", wait, "exits", len(exits))
	s.set(func(st *Status) {
		st.State = state
		st.servedSeq = seq
		st.Reason = reason
		st.Hint = exit.Hint()
		st.Next = s.cfg.Now().Add(wait)
	})
	s.idle(ctx, seq, wait)
}

// countRebuild counts consecutive rebuilds after which the node did not stay up. The caller holds s.mu.
func (s *Supervisor) countRebuild(exit Exit) {
	switch {
	case exit.upFor >= s.tuning.Budget.Window:
		s.rebuilds = 0
	case exit.rebuildTime > 0 && !exit.Asked:
		s.rebuilds++
	}
}

// giveUp keeps the node down without retrying.
func (s *Supervisor) giveUp(ctx context.Context, exit Exit, text string) {
	s.log.Error("node stays down until it is told to start", "reason", text, "last", exit.String(), "hint", exit.Hint())
	s.mu.Lock()
	seq := s.status.servedSeq // a newer request takes effect immediately
	s.mu.Unlock()
	s.markDown(ctx, seq, exit, text+": "+exit.String())
}

// markDown marks the node as failed and waits for a start, stop or restart request newer than seq.
func (s *Supervisor) markDown(ctx context.Context, seq uint64, exit Exit, reason string) {
	s.set(func(st *Status) {
		st.State = StateFailed
		st.servedSeq = seq
		st.Reason = reason
		st.Hint = exit.Hint()
	})
	s.idle(ctx, seq, 0)
}
