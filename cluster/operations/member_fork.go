package operations

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"roundtable/fsm"
	"roundtable/internal/backoff"
	"roundtable/internal/logkey"
)

// This file has what a member does so that a long wait costs it no upgrade: it makes up for the steps that it has
// missed, and keeps its node from passing a hard fork in which it has no part.

// armCallTimeout is how long a node may take to accept the order to pause. The order is repeated until the block.
const armCallTimeout = 10 * time.Second

// excuseSelf ends this member's part of a step that prepares a hard fork, without failing the step for the others.
func (c *rollingMember) excuseSelf(j *stepRun, err error) (summary string, _ error) {
	c.log.Warn("this member is not ready for the hard fork, and will try again", "step", j.step, logkey.Err, err)
	j.resultCause = fsm.CauseGivenUp
	return err.Error(), nil
}

// stageForFork is stage for a hard fork. A version that cannot be installed fails the operation, since the operator has
// only just asked for it. A node that is down, or a lack of time, does not.
func (c *rollingMember) stageForFork(ctx context.Context, j *stepRun) (string, error) {
	summary, err := c.stage(ctx, j)
	if err == nil {
		return summary, nil
	}
	timedOut := errors.Is(context.Cause(ctx), context.DeadlineExceeded)
	lacksOnlySnapshot := c.stagedBy == j.op && c.node.View().State != "running"
	if timedOut || lacksOnlySnapshot {
		return c.excuseSelf(j, err)
	}
	return "", err
}

// restage installs the upgrade's version unless this process is known to have done so. An earlier process proves
// nothing, since the host or its home may have been replaced.
func (c *rollingMember) restage(ctx context.Context, j *stepRun) error {
	s, _ := c.cluster.View()
	o, _ := s.Operation(j.op)
	inDoubt := slices.ContainsFunc(o.Steps, func(step fsm.Step) bool {
		part, _ := step.AssignmentOf(c.id)
		return step.Name == fsm.StepStage && (!succeeded(part) || part.Incarnation != c.incarnation)
	})
	if !inDoubt || c.stagedBy == j.op {
		return nil
	}
	u := *j.roll.Upgrade
	if _, err := c.updater.Stage(ctx, u, func(_ int, text string) { j.report(0, text) }); err != nil {
		return fmt.Errorf("%s cannot be installed: %w", u.Tag, err)
	}
	c.stagedBy = j.op
	return nil
}

// stagingCheckInterval is the longest pause between two checks of what was staged.
const stagingCheckInterval = 10 * time.Minute

// lateStaging repeats, during the wait for a trigger, what a member may have missed of the staging, or has lost since.
type lateStaging struct {
	delays backoff.Backoff
	next   time.Time
	fault  string // why the last attempt failed; "" if it did not
}

func newLateStaging() *lateStaging {
	return &lateStaging{delays: backoff.Backoff{First: 10 * time.Second, Max: stagingCheckInterval}}
}

func (l *lateStaging) try(ctx context.Context, c *rollingMember, j *stepRun) {
	if c.now().Before(l.next) {
		return
	}
	err := c.restage(ctx, j)
	needsNode := err == nil && j.roll.Upgrade.HardFork
	if needsNode && !c.node.View().Healthy { // no attempt, so the pauses do not grow while the node is down
		l.fault = ""
		return
	}
	if needsNode {
		err = c.makeUpSnapshot(ctx, j)
	}
	if err != nil {
		l.fault = err.Error()
		l.next = c.now().Add(l.delays.Next())
		return
	}
	l.fault = ""
	l.delays.Reset()
	l.next = c.now().Add(stagingCheckInterval)
}

// errNoForkSnapshot is why a member is not ready for a hard fork, and at the block why its node is not switched.
var errNoForkSnapshot = errors.New("it has no chain snapshot for the hard fork")

// makeUpSnapshot takes the snapshot of a hard fork if the member has missed it in the staging, or has lost it since.
func (c *rollingMember) makeUpSnapshot(ctx context.Context, j *stepRun) error {
	s, _ := c.cluster.View()
	o, _ := s.Operation(j.op)
	missed := wasExcused(o, fsm.StepStage, c.id) && c.snapshotBy != j.op
	if (!missed && c.updater.HasSnapshot()) || c.snapshotReason(ctx, j, j.roll.Upgrade.Tag) == "" {
		return nil
	}
	if err := c.snapshotInWait(ctx, j); err != nil {
		if ctx.Err() == nil {
			c.log.Warn("this member is not ready for the hard fork, and will try again", "step", j.step, logkey.Err, err)
		}
		return fmt.Errorf("%w: %w", errNoForkSnapshot, err)
	}
	if !c.updater.HasSnapshot() { // a node that has gone down meanwhile takes none, which is no error
		return errNoForkSnapshot
	}
	c.snapshotBy = j.op
	return nil
}

// arm tells the node to pause at the hard fork, and runs the hook. That is done now, because at the block the hook's
// time would cost slots, and a hook may need a chain that advances.
func (c *rollingMember) arm(ctx context.Context, j *stepRun) (string, error) {
	callCtx, cancel := context.WithTimeout(ctx, armCallTimeout)
	defer cancel()
	armErr := c.updater.Arm(callCtx, j.roll.Upgrade.AtBlock)
	if err := c.prepareFork(ctx, j); err != nil {
		return c.excuseSelf(j, err)
	}
	if err := c.takeLastSnapshot(ctx, j); err != nil && ctx.Err() == nil {
		c.log.Warn("no chain snapshot for the hard fork: this node will not be switched at the block", logkey.Err, err)
	}
	if armErr != nil {
		return "its node has not accepted the block yet: " + armErr.Error(), nil
	}
	return "", nil
}

// lacksSnapshot reports whether the version of a hard fork needs a chain snapshot, and this host has none.
func (c *rollingMember) lacksSnapshot(ctx context.Context, j *stepRun) bool {
	return !c.updater.HasSnapshot() && c.snapshotReason(ctx, j, j.roll.Upgrade.Tag) != ""
}

// takeLastSnapshot is the last chance of a member that lacks its snapshot, as when a backup has kept its node down
// until now. The next step waits for it, so it ends well before the block. Production stays where it is, because a
// handoff can last a whole round.
func (c *rollingMember) takeLastSnapshot(ctx context.Context, j *stepRun) error {
	if !c.lacksSnapshot(ctx, j) {
		return nil
	}
	s, _ := c.cluster.View()
	p := c.planView(s, fsm.Operation{})
	earliestEnd := max(p.bestHeadNum(), c.ownHeadNum()) + stageCutoffBlocks
	switch {
	case p.holder == c.id:
		return errors.New("it holds the lease")
	case c.node.View().State != "running":
		return errors.New("its node is not running")
	case earliestEnd >= j.roll.Upgrade.AtBlock:
		return errors.New("the block is too near")
	}
	ctx, cancel := context.WithTimeout(ctx, timeOfBlocks(j.roll.Upgrade.AtBlock-earliestEnd))
	defer cancel()
	c.awaitCaughtUp(ctx, 0)
	defer c.awaitCaughtUp(ctx, 0)
	return c.snapshotForFork(ctx, j)
}

// prepareFork does what must precede the stop of the node.
func (c *rollingMember) prepareFork(ctx context.Context, j *stepRun) error {
	if err := c.restage(ctx, j); err != nil {
		return err
	}
	if view := c.updater.View(); view.StartedTag == j.roll.Upgrade.Tag && view.Tag == view.StartedTag {
		return nil // its node will not be stopped
	}
	if err := c.updater.Ready(ctx, *j.roll.Upgrade); err != nil {
		return fmt.Errorf("not ready for the upgrade: %w", err)
	}
	return nil
}

// missedFork returns the hard fork that a restart to the given version makes up for, or nil.
func (c *rollingMember) missedFork(tag string) *fsm.Upgrade {
	s, _ := c.cluster.View()
	fork, ok := fsm.HardForkPassed(s.KnownOperations())
	if !ok || fork.Roll.Upgrade.Tag != tag || c.updater.View().StartedTag == tag {
		return nil
	}
	return fork.Roll.Upgrade
}

// armedRun identifies the time for which an order to pause holds: a restart or a resume of the node cancels it.
type armedRun struct{ operation, run, resumes uint64 }

// standAside keeps the node of a member that has no part in a hard fork from passing the block with the old version.
func (c *rollingMember) standAside(ctx context.Context, s *fsm.State, fork fsm.Operation) (time.Duration, error) {
	u := fork.Roll.Upgrade
	node := c.node.View()
	if node.Head.Num >= u.AtBlock && c.lease.Holds(s.Lease) {
		return armPollInterval, c.lease.Release(ctx, s.Lease, fsm.ReleaseFork, fmt.Sprintf("the hard fork at block %d", u.AtBlock))
	}
	current := armedRun{operation: fork.ID, run: node.Run, resumes: c.lease.ResumeCount()}
	if current == c.armedAside || node.State != "running" || node.Head.Num >= u.AtBlock {
		return armPollInterval, nil
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	c.armedBy = fork.ID
	if err := c.updater.Arm(ctx, u.AtBlock); err != nil {
		return 0, fmt.Errorf("cannot set the block at which the node stops: %w", err)
	}
	c.armedAside = current
	return armPollInterval, nil
}

// idle is what a member does while it has no part in any step.
func (c *rollingMember) idle(ctx context.Context, s *fsm.State) (time.Duration, error) {
	fork, ok := s.HardFork()
	if ok && !slices.Contains(fork.Roll.Done, c.id) {
		return c.standAside(ctx, s, fork)
	}
	c.inheritPause(s)
	return 0, c.disarm(ctx, s)
}

// inheritPause takes responsibility for a pause that an earlier manager may have scheduled, since the node outlives it.
func (c *rollingMember) inheritPause(s *fsm.State) {
	o := lastUpgrade(s)
	armed := slices.ContainsFunc(o.Steps, func(step fsm.Step) bool { return step.Name == fsm.StepArm })
	if armed && o.ID != c.inherited && c.node.View().State == "running" {
		c.inherited = o.ID
		c.armedBy = o.ID
	}
}

// errMissedBlock ends the part of a member whose node stays down, so that the others do not wait for it.
var errMissedBlock = errors.New("its node was not running when the others passed the block")

// othersHavePassed reports whether another member has completed the hard fork.
func (c *rollingMember) othersHavePassed(j *stepRun) bool {
	s, _ := c.cluster.View()
	o, _ := s.Operation(j.op)
	return o.Rolling() && len(o.Roll.Done) > 0
}
