package operations

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"roundtable/cluster/control"
	"roundtable/cluster/serving"
	"roundtable/fsm"
	"roundtable/internal/logkey"
)

// rollingMember performs this member's steps of rolling operations.
type rollingMember struct {
	*stepRunner
	armedBy    uint64   // the operation that scheduled a pause at a block; 0: none
	armedAside armedRun // see standAside
	inherited  uint64   // the last hard fork that inheritPause has seen

	// The last operations for which this process has installed the version, and made up for a snapshot. Only the
	// worker goroutine uses them.
	stagedBy, snapshotBy uint64
}

func newRollingMember(m *Coordinator) *rollingMember {
	c := &rollingMember{}
	c.stepRunner = newStepRunner(m, func(s *fsm.State) (fsm.Operation, fsm.Assignment, bool) {
		return m.nextPart(s, fsm.Operation.Rolling, urgency)
	})
	return c
}

func (*rollingMember) Name() string { return "rolling member" }

// Reconcile starts steps, reports their progress and cancels obsolete ones.
func (c *rollingMember) Reconcile(ctx context.Context, s *fsm.State) (time.Duration, error) {
	o, part, ok := c.ownPart(s)
	if c.obsolete(o, ok) && !c.cancelRun() {
		return 0, nil
	}
	switch {
	case c.run != nil:
		return c.report(ctx)
	case !ok:
		return c.idle(ctx, s)
	case !c.now().Before(time.UnixMilli(o.Deadline)) && !awaitsBlock(o):
		return 0, nil // past the deadline: the leader decides what happens
	case c.hold(o.Current().Name):
		return control.HoldWait, nil
	}
	if step := o.Current().Name; step == fsm.StepArm || step == fsm.StepFork {
		c.armedBy = o.ID
	}
	c.start(ctx, o, part, c.work)
	return 0, nil
}

// urgency prioritizes the steps of concurrent operations: steps that stop the node outrank steps that wait.
func urgency(step string) int {
	switch step {
	case fsm.StepTrigger:
		return 0
	case fsm.StepStage:
		return 1
	}
	return 2
}

func (c *rollingMember) work(ctx context.Context, j *stepRun) (summary string, err error) {
	switch j.step {
	case fsm.StepStage:
		if j.roll.Upgrade.HardFork {
			return c.stageForFork(ctx, j)
		}
		return c.stage(ctx, j)
	case fsm.StepTrigger:
		return c.awaitTrigger(ctx, j)
	case fsm.StepSnapshot:
		c.beforeStop(ctx)
		defer c.awaitCaughtUp(ctx, 0)
		err = c.repeatLostSnapshot(ctx, j, func() (err error) {
			summary, err = c.updater.Snapshot(ctx)
			return err
		})
		return summary, err
	case fsm.StepRestart, fsm.StepSwitch, fsm.StepUndo:
		return c.replace(ctx, j)
	case fsm.StepArm:
		return c.arm(ctx, j)
	case fsm.StepFork:
		return c.fork(ctx, j)
	}
	return "", fmt.Errorf("this version of Roundtable does not know the step %q", j.step)
}

// downStates are the states of a node that neither runs nor starts.
var downStates = []string{"stopped", "failed", "backoff"}

// target returns the version and configuration to run after a step ("" if unchanged), and whether the node must be
// stopped. After a crash during the step, the node may already be running them.
func (c *rollingMember) target(j *stepRun) (tag, config string, stop bool) {
	s, _ := c.cluster.View()
	want, view := s.Homes[c.id], c.updater.View()
	down := slices.Contains(downStates, c.node.View().State)
	switch {
	case j.step == fsm.StepSwitch:
		tag = j.roll.Upgrade.Tag
		if mustRevert(want, view.Config) && !revertFailed(s, c.id) { // the bad configuration could fail the upgrade
			config = want.Config
		}
	case j.kind == fsm.KindRollout && j.step == fsm.StepRestart:
		config = j.roll.Configs[c.id]
	case j.step == fsm.StepUndo:
		tag = want.Tag
		config = want.Config
	default: // a plain restart also corrects a version or configuration left wrong while this member was away
		if !runsWrong(want, fsm.NodeReport{Tag: view.StartedTag, Config: view.Config}) {
			o, _ := s.Operation(j.op)
			started := c.node.View().Started
			survived := !started.IsZero() && started.UnixMilli() < o.Current().Since // the node outlived its manager
			return "", "", down || j.part.Incarnation == c.incarnation || survived
		}
		tag = want.Tag
		if view.Config == want.RefusedConfig {
			config = want.Config
		}
		return tag, config, true
	}
	sameVersion := tag == "" || (view.Tag == tag && view.StartedTag == tag)
	sameConfig := config == "" || config == view.Config
	return tag, config, down || !sameVersion || !sameConfig
}

// replace restarts the node with its new version or configuration and checks it.
func (c *rollingMember) replace(ctx context.Context, j *stepRun) (string, error) {
	tag, config, stop := c.target(j)
	j.mayDamage = c.node.View().State == "running" || j.part.Incarnation != c.incarnation
	if stop && j.step == fsm.StepRestart && tag != "" { // reinstall it, in case the home was lost
		wanted := cmp.Or(c.missedFork(tag), &fsm.Upgrade{Tag: tag}) // a hard fork's has the checksum
		if _, err := c.updater.Stage(ctx, *wanted, func(percent int, text string) { j.report(percent/4, text) }); err != nil {
			return "", fmt.Errorf("%s cannot be installed: %w", tag, err)
		}
	}
	if stop && j.step == fsm.StepSwitch {
		if err := c.restage(ctx, j); err != nil {
			return "", err
		}
	}
	var warning string
	if stop && j.step == fsm.StepRestart && tag == "" {
		var err error
		if warning, err = c.updater.CheckNextProgram(ctx, j.op, config); err != nil {
			return "", fmt.Errorf("its node was not stopped: %w", err)
		}
	}
	snapshotNote, err := c.snapshotBeforeSwitch(ctx, j, tag)
	if err != nil {
		return "", err
	}
	what, err := withinLimit(ctx, j, func(ctx context.Context) (string, error) { return c.restart(ctx, j, tag, config, stop) })
	if err == nil && snapshotNote != "" {
		what += "; " + snapshotNote
	}
	if err == nil && j.kind == fsm.KindRestart && c.gotNewProgram(j) {
		what = "runs the new program, " + c.node.View().Version
		j.resultCause = fsm.CauseNewProgram
	}
	if err == nil && warning != "" {
		what += "; " + warning
	}
	return what, err
}

// gotNewProgram reports whether the node has started a new nodeos binary during the step.
func (c *rollingMember) gotNewProgram(j *stepRun) bool {
	s, _ := c.cluster.View()
	o, _ := s.Operation(j.op)
	return c.updater.NewProgramAt().UnixMilli() > o.Current().Since-clockSlack.Milliseconds()
}

// clockSlack is how far the clocks of the leader and a fit member may differ.
const clockSlack = time.Second

// restart stops and starts the node if stop is set, then checks its health and version.
func (c *rollingMember) restart(ctx context.Context, j *stepRun, tag, config string, stop bool) (string, error) {
	var upgrade *fsm.Upgrade
	switch j.step {
	case fsm.StepSwitch:
		upgrade = j.roll.Upgrade
	case fsm.StepRestart:
		upgrade = c.missedFork(tag)
	}
	if stop && upgrade != nil {
		if err := c.updater.Ready(ctx, *upgrade); err != nil {
			return "", fmt.Errorf("not ready for the upgrade: %w", err)
		}
	}
	if stop {
		c.pauseAt(ctx, "stop "+j.step)
		if err := c.restartWhenAllowed(ctx, j, tag, config); err != nil {
			return "", err
		}
	}
	c.pauseAt(ctx, "prove "+j.step)
	err := c.proveUnlessOutdated(ctx, j.reportSecondHalf)
	if errors.Is(err, errOutdated) && !stop {
		return c.restart(ctx, j, tag, config, true)
	}
	if err != nil {
		return "", err
	}
	view := c.updater.View()
	if tag != "" && view.StartedTag != tag {
		return "", fmt.Errorf("its node runs %s instead of %s", versionName(view.StartedTag), versionName(tag))
	}
	return strings.TrimSpace("runs " + versionName(cmp.Or(view.StartedTag, c.node.View().Version))), nil
}

// configuredTag is the tag of the version that config.toml names (versions.Genesis).
const configuredTag = "genesis"

// versionName names a version in messages, where the tag "genesis" would suggest a replay of the chain.
func versionName(tag string) string {
	if tag == configuredTag {
		return "the configured version"
	}
	return tag
}

// restartWhenAllowed restarts the node as soon as it may be stopped.
func (c *rollingMember) restartWhenAllowed(ctx context.Context, j *stepRun, tag, config string) error {
	onPoll := func() {
		if j.step == fsm.StepFork {
			c.releaseLeaseAtFork(ctx, j)
		}
	}
	return c.runExclusive(ctx, j, onPoll, func() error { return c.updater.Become(ctx, tag, config, j.reportFirstHalf) })
}

func (c *rollingMember) isOnOurChain(n control.NodeView) bool {
	s, _ := c.cluster.View()
	return serving.OnChain(s.Cluster.ChainID, n.ChainID)
}

// ownHeadNum returns the number of the node's head block; 0 if that belongs to another chain.
func (c *rollingMember) ownHeadNum() uint32 {
	n := c.node.View()
	if !c.isOnOurChain(n) {
		return 0
	}
	return n.Head.Num
}

// triggerPollInterval is how often the chain is checked for an upgrade's trigger.
const triggerPollInterval = 2 * time.Second

// awaitTrigger returns once this member's node sees the upgrade's trigger.
func (c *rollingMember) awaitTrigger(ctx context.Context, j *stepRun) (string, error) {
	u := *j.roll.Upgrade
	at := u.AtBlock
	if u.HardFork {
		at -= min(at, armBlocks)
	}
	from := c.ownHeadNum()
	refresh := refreshAt(j.roll, c.id, from)
	staging := newLateStaging()
	for {
		staging.try(ctx, c, j)
		if u.AtBlock == 0 {
			triggered, summary, err := c.updater.Triggered(ctx, u)
			switch {
			case err == nil && triggered:
				return summary, nil
			case err != nil && ctx.Err() == nil:
				j.report(0, "cannot check the upgrade's trigger: "+err.Error())
			case err == nil:
				j.report(0, cmp.Or(staging.fault, "waits for the upgrade's trigger"))
			}
		} else {
			head := c.ownHeadNum()
			if head >= at {
				return fmt.Sprintf("reached block %d", head), nil
			}
			if refresh != 0 && head >= refresh {
				refresh = 0
				c.refreshSnapshot(ctx, j)
			}
			percent := 0
			if from < at && head > from {
				percent = int(100 * uint64(head-from) / uint64(at-from))
			}
			j.report(percent, cmp.Or(staging.fault, fmt.Sprintf("waits for block %d", at)))
		}
		if !control.Sleep(ctx, triggerPollInterval) {
			return "", ctx.Err()
		}
	}
}

// forkPollInterval is how often the head is checked before a hard fork. propagationTimeout is how long a member that
// has the fork's block waits for the others to receive it, since that member may be their only source.
const (
	forkPollInterval   = 200 * time.Millisecond
	propagationTimeout = 15 * time.Second
)

// fork upgrades the node at the block of the hard fork. The usual health check is impossible, since production waits
// for all members.
func (c *rollingMember) fork(ctx context.Context, j *stepRun) (string, error) {
	u := *j.roll.Upgrade
	if view := c.updater.View(); view.StartedTag == u.Tag && view.Tag == u.Tag && c.node.View().State == "running" {
		// The node is not restarted, so its pause is still scheduled, and it would accept no block after the fork.
		if err := c.updater.Disarm(ctx); err != nil {
			return "", err
		}
		for c.ownHeadNum() < u.AtBlock { // finishing this step tells the others that the block exists
			j.report(0, fmt.Sprintf("waits for block %d", u.AtBlock))
			if !control.Sleep(ctx, forkPollInterval) {
				return "", ctx.Err()
			}
		}
		return "runs " + versionName(view.StartedTag), nil
	}
	if err := c.awaitForkBlock(ctx, j); err != nil {
		return "", err
	}
	c.releaseLeaseAtFork(ctx, j) // immediately, since the holder's lease is useless now
	for until := c.now().Add(propagationTimeout); c.now().Before(until) && !c.allNodesHave(u.AtBlock); {
		c.releaseLeaseAtFork(ctx, j)
		j.report(20, fmt.Sprintf("waits for the other nodes to reach block %d", u.AtBlock))
		if !control.Sleep(ctx, forkPollInterval) {
			return "", ctx.Err()
		}
	}
	s, _ := c.cluster.View()
	if o, _ := s.Operation(j.op); wasExcused(o, fsm.StepArm, c.id) {
		if err := c.prepareFork(ctx, j); err != nil {
			return "", err
		}
	}
	// It is too late to take a snapshot, since no block becomes irreversible while the chain stands still.
	if c.lacksSnapshot(ctx, j) {
		return "", fmt.Errorf("the node was not stopped, because %w", errNoForkSnapshot)
	}
	c.pauseAt(ctx, "stop "+j.step)
	if err := c.restartWhenAllowed(ctx, j, u.Tag, ""); err != nil {
		return "", err
	}
	return "runs " + versionName(c.updater.View().StartedTag), nil
}

// armPollInterval is how often the scheduled pause is checked; it must be much shorter than the time between blocks.
const armPollInterval = 50 * time.Millisecond

// awaitForkBlock returns when the node has reached the block of the hard fork. It reschedules the pause at that block
// after every restart or resume, since both cancel the pause.
func (c *rollingMember) awaitForkBlock(ctx context.Context, j *stepRun) error {
	at := j.roll.Upgrade.AtBlock
	armedFor := struct{ run, resumes uint64 }{}
	failed := ""
	lastUp := c.now()
	for c.ownHeadNum() < at {
		if n := c.node.View(); !slices.Contains(downStates, n.State) && c.isOnOurChain(n) {
			lastUp = c.now()
		} else if c.now().Sub(lastUp) > forkSilenceLimit && c.othersHavePassed(j) {
			return errMissedBlock
		}
		current := armedFor
		current.run, current.resumes = c.node.View().Run, c.lease.ResumeCount()
		if current != armedFor && c.node.View().State == "running" {
			if err := c.updater.Arm(ctx, at); err == nil {
				armedFor = current
			} else if ctx.Err() == nil && err.Error() != failed {
				failed = err.Error()
				c.log.Warn("cannot set the block at which the node stops", "block", at, logkey.Err, err)
			}
		}
		j.report(0, fmt.Sprintf("waits for block %d", at))
		if !control.Sleep(ctx, armPollInterval) {
			return ctx.Err()
		}
	}
	return nil
}

// releaseLeaseAtFork releases the lease at the block of the hard fork. The leader learns of new heads with a delay, so
// this member may still be granted the lease after that block.
func (c *rollingMember) releaseLeaseAtFork(ctx context.Context, j *stepRun) {
	if s, _ := c.cluster.View(); c.lease.Holds(s.Lease) {
		if err := c.lease.Release(ctx, s.Lease, fsm.ReleaseFork, fmt.Sprintf("the hard fork at block %d", j.roll.Upgrade.AtBlock)); err != nil {
			j.report(10, "cannot release the lease yet: "+err.Error())
		}
	}
}

// allNodesHave reports whether all live nodes have a block.
func (c *rollingMember) allNodesHave(num uint32) bool {
	s, _ := c.cluster.View()
	for id, p := range c.cluster.Peers() {
		_, member := s.Members[id]
		running := p.Alive && p.Report.Node == "running"
		if member && id != c.id && running && p.Report.Head.Num < num {
			return false
		}
	}
	return true
}

// disarm cancels the scheduled pause once the hard fork has been called off.
func (c *rollingMember) disarm(ctx context.Context, s *fsm.State) error {
	if c.armedBy == 0 {
		return nil
	}
	o, _ := s.Operation(c.armedBy)
	if step := o.Current().Name; step == fsm.StepArm || step == fsm.StepFork {
		return nil
	}
	if switched := o.Rolling() && slices.Contains(o.Roll.Done, c.id); switched {
		c.armedBy = 0
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	if err := c.updater.Disarm(ctx); err != nil {
		return fmt.Errorf("cannot cancel the node's scheduled pause: %w", err)
	}
	c.armedBy = 0
	return nil
}
