package operations

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"roundtable/cluster/control"
	"roundtable/fsm"
	"roundtable/internal/backoff"
	"roundtable/internal/logkey"
)

// UpgradeSnapshot requests the chain snapshot that is kept when a node changes its version.
type UpgradeSnapshot struct {
	From, To string // tags of the versions
	Existing bool   // nodeos cannot take a snapshot now, so keep the newest that matches the block log
	Rebuild  bool   // the new version will build its state from the snapshot, next to the old state
}

// needsSnapshot prefixes a member's staging result if it will take a chain snapshot before upgrading. It is
// reported with fsm.CauseNeedsSnapshot, so that the planner allows time for it.
const needsSnapshot = "needs a chain snapshot"

// errLimit is the cancellation cause when a member exceeds the operation's time limit.
var errLimit = errors.New("the member's time limit has passed")

// stage installs the version. A hard fork takes its snapshots now, because a snapshot is finished only when its block
// is irreversible, and the chain halts at the fork.
func (c *rollingMember) stage(ctx context.Context, j *stepRun) (string, error) {
	u := *j.roll.Upgrade
	summary, err := c.updater.Stage(ctx, u, j.report)
	if err != nil {
		return "", err
	}
	c.stagedBy = j.op
	reason := c.snapshotReason(ctx, j, u.Tag)
	if reason == "" {
		return summary, ctx.Err()
	}
	if u.HardFork {
		if err := c.repeatLostSnapshot(ctx, j, func() error { return c.snapshotForFork(ctx, j) }); err != nil {
			return "", err
		}
		c.awaitCaughtUp(ctx, 0)
	}
	j.resultCause = fsm.CauseNeedsSnapshot
	return fmt.Sprintf("%s (%s): %s", needsSnapshot, reason, summary), ctx.Err()
}

// snapshotForFork takes the snapshot of a hard fork when it is this member's turn.
func (c *rollingMember) snapshotForFork(ctx context.Context, j *stepRun) error {
	if err := c.awaitSnapshotLock(ctx, j); err != nil {
		return err
	}
	_, err := c.snapshot(ctx, j, j.roll.Upgrade.Tag)
	return err
}

// snapshotReason returns why this member needs a chain snapshot before it switches to a version, or "".
func (c *rollingMember) snapshotReason(ctx context.Context, j *stepRun, tag string) string {
	if tag == "" || c.updater.View().StartedTag == tag {
		return ""
	}
	reason := c.updater.SnapshotReason(ctx, tag)
	if u := j.roll.Upgrade; reason == "" && u != nil && u.Snapshot {
		return "requested"
	}
	return reason
}

func (c *rollingMember) snapshot(ctx context.Context, j *stepRun, tag string) (string, error) {
	c.pauseAt(ctx, "snapshot "+j.step)
	j.report(0, "takes a chain snapshot")
	c.beforeStop(ctx)
	summary, err := c.updater.SnapshotBefore(ctx, tag)
	if err != nil {
		return "", fmt.Errorf("the node was not stopped, because it has no chain snapshot for %s: %w", versionName(tag), err)
	}
	return summary, nil
}

// snapshotBeforeSwitch takes a chain snapshot if the switch to a version needs one; otherwise it returns "". The member
// does not report itself busy meanwhile: if all others fail, it must produce, or the snapshot's block would never
// become irreversible. A rollback reuses the snapshot from before the switch, since it must not depend on the version
// that failed.
func (c *rollingMember) snapshotBeforeSwitch(ctx context.Context, j *stepRun, tag string) (summary string, err error) {
	if j.step == fsm.StepUndo || c.snapshotReason(ctx, j, tag) == "" {
		return "", nil
	}
	request := func() (err error) {
		s, _ := c.cluster.View()
		o, _ := s.Operation(j.op)
		if !s.MayInterrupt(o) { // the only node keeps its lease, or the snapshot's block might never become irreversible
			if err := c.awaitStopAllowed(ctx, j, func() {}); err != nil {
				return err
			}
		}
		summary, err = c.snapshot(ctx, j, tag)
		return err
	}
	delays := backoff.Backoff{First: 2 * time.Second, Max: time.Minute}
	for attempt := 1; ; attempt++ {
		err = c.repeatLostSnapshot(ctx, j, request)
		if err == nil || len(j.roll.Done) == 0 || attempt == snapshotAttempts || !control.Sleep(ctx, delays.Next()) {
			return summary, err
		}
	}
}

// snapshotAttempts is how many times a snapshot is tried once another member has switched, since failing then would
// leave the members on different versions.
const snapshotAttempts = 5

// withinLimit runs work under the operation's per-member time limit. The step's own deadline also includes any time
// that the planner allowed for a snapshot.
func withinLimit(ctx context.Context, j *stepRun, work func(context.Context) (string, error)) (string, error) {
	limit := time.Duration(j.roll.Limit)*time.Millisecond + j.extraTime
	limitCtx, cancel := j.withLimit(ctx, limit, errLimit)
	defer cancel()
	summary, err := work(limitCtx)
	if err != nil && errors.Is(context.Cause(limitCtx), errLimit) {
		if last := j.progress().text; last != "" {
			return "", fmt.Errorf("not done within %s: %s", limit, last)
		}
		return "", fmt.Errorf("not done within %s", limit)
	}
	return summary, err
}

// awaitSnapshotLock returns when this member may pause its node for the snapshot of a hard fork.
func (c *rollingMember) awaitSnapshotLock(ctx context.Context, j *stepRun) error {
	for {
		s, _ := c.cluster.View()
		o, _ := s.Operation(j.op)
		reason := cmp.Or(c.planView(s, o).snapshotWaitReason(), snapshotDelayReason(s, o, c.id))
		if reason == "" {
			return nil
		}
		j.report(0, reason)
		if !control.Sleep(ctx, stopPollInterval) {
			return ctx.Err()
		}
	}
}

// snapshotDelayReason returns why a member must not take its snapshot for a hard fork yet, or "". Standbys take turns,
// so that one can always take over. The holder waits until the planner has moved production, unless it has the only
// node.
func snapshotDelayReason(s *fsm.State, o fsm.Operation, id string) string {
	holds := func(member string) bool { return s.Lease.Open() && s.Lease.Holder == member }
	parts := o.Current().Assignments
	if _, moving := s.HandoffOf(id); moving {
		return "waits for a handoff"
	}
	if holds(id) && len(parts) > 1 {
		return holdsReason
	}
	next := slices.IndexFunc(parts, func(p fsm.Assignment) bool { return p.Ended == 0 && !holds(p.Member) })
	if next >= 0 && parts[next].Member != id {
		return "waits for the chain snapshot of " + parts[next].Member
	}
	return ""
}

// refreshBlocks is the gap between two members' final snapshots before a hard fork: 10 minutes.
const refreshBlocks = fsm.HardForkRefreshBlocks

// refreshAt returns the block at which a member renews its snapshot while it waits for a hard fork, 0 for never. A
// recent snapshot shortens the replay, during which production is stopped.
func refreshAt(r *fsm.Roll, id string, head uint32) uint32 {
	ahead := uint32(armBlocks + refreshBlocks*(slices.Index(r.Members, id)+1))
	if !r.Upgrade.HardFork || r.Upgrade.AtBlock < head+ahead+refreshBlocks {
		return 0
	}
	return r.Upgrade.AtBlock - ahead
}

// refreshSnapshot renews a standby's snapshot for a hard fork. On failure, the snapshot from staging remains.
func (c *rollingMember) refreshSnapshot(ctx context.Context, j *stepRun) {
	if c.snapshotReason(ctx, j, j.roll.Upgrade.Tag) == "" {
		return
	}
	s, _ := c.cluster.View()
	_, moving := s.HandoffOf(c.id)
	if moving || (s.Lease.Open() && s.Lease.Holder == c.id) {
		return
	}
	if err := c.snapshotInWait(ctx, j); err != nil && ctx.Err() == nil {
		c.log.Warn("the chain snapshot for the hard fork was not renewed", logkey.Err, err)
	}
}

// snapshotInWait takes a snapshot while the member waits for a hard fork.
func (c *rollingMember) snapshotInWait(ctx context.Context, j *stepRun) error {
	return c.withSnapshotLock(ctx, false, func(lock *snapshotLock) error {
		if err := lock.leaveProduction(ctx); err != nil {
			return err
		}
		_, err := c.snapshot(ctx, j, j.roll.Upgrade.Tag)
		c.awaitCaughtUp(ctx, 0)
		return err
	})
}

// leaveProduction hands production over if this member has it, and keeps it away until the turn ends. The only node
// keeps its lease, or the snapshot's block might never become irreversible.
func (t *snapshotLock) leaveProduction(ctx context.Context) error {
	s, _ := t.cluster.View()
	if s.OnlyNode() == t.id {
		return nil
	}
	if p := t.planView(s, fsm.Operation{}); p.holder == t.id {
		standbys := p.standbys(t.id)
		if len(standbys) == 0 {
			return errors.New("no standby can take over")
		}
		if err := t.handOver(ctx, standbys[0]); err != nil {
			return err
		}
	}
	return t.setHalted(ctx, true)
}
