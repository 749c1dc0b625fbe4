package operations

import (
	"context"
	"slices"
	"time"

	"roundtable/fsm"
	"roundtable/logkey"
)

// An upgrade that a fault ends halfway leaves the nodes on two versions. Once the fault has passed, the leader carries
// out the rest of the operator's request. It tries once, because each attempt may rebuild a state.

const (
	resumeAfter  = 10 * time.Second // for which all members must have been ready
	resumeWithin = 24 * time.Hour   // later, the request may no longer be what the operator wants
)

// upgradeResumer completes such an upgrade; it runs only while this member leads.
type upgradeResumer struct {
	*Coordinator
	unready time.Time // when there was last nothing to start
}

func (*upgradeResumer) Name() string { return "upgrade-resume" }

// Reconcile starts the upgrade of planResumedUpgrade.
func (c *upgradeResumer) Reconcile(ctx context.Context, s *fsm.State) (time.Duration, error) {
	now := c.now()
	roll := planResumedUpgrade(s, now)
	if roll == nil || c.unready.IsZero() || !c.readyFor(s, roll.Members) {
		c.unready = now
	}
	if now.Sub(c.unready) < resumeAfter {
		return 0, nil
	}
	c.unready = now
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	_, err := c.startRolling(ctx, fsm.StartOperation{Name: fsm.KindUpgrade, Roll: roll}, 0, 0, "")
	c.log.Info("completing an interrupted upgrade", "version", roll.Upgrade.Tag, "members", roll.Members, logkey.Err, err)
	return 0, err
}

func (c *upgradeResumer) readyFor(s *fsm.State, members []string) bool {
	peers := c.cluster.Peers()
	unready := func(id string) bool { return peers[id].Report.Node != "running" }
	return !s.Cluster.Maintenance && !disrupted(s) && !slices.ContainsFunc(members, unready) && c.cannotRoll(s, members) == ""
}

// planResumedUpgrade returns the upgrade that completes the last one, or its rollback after --undo all; or nil.
func planResumedUpgrade(s *fsm.State, now time.Time) *fsm.Roll {
	var last fsm.Operation
	for _, o := range s.Operations {
		if o.Kind == fsm.KindUpgrade {
			last = o
		}
	}
	if !endedHalfway(last) || now.Sub(time.UnixMilli(last.Ended)) > resumeWithin {
		return nil
	}
	asked, members := last.Roll.Upgrade, last.Roll.Members
	upgrade := fsm.Upgrade{Tag: asked.Tag, SHA256: asked.SHA256, Snapshot: asked.Snapshot}
	if asked.UndoAll {
		members = last.Roll.Done
		upgrade = fsm.Upgrade{Tag: last.Roll.Before[members[0]].Runs.Tag}
	} else if versionIsToBlame(last) {
		return nil
	}
	members = slices.DeleteFunc(slices.Clone(members), func(id string) bool {
		return !s.Members[id].HasNode() || s.Homes[id].Runs.Tag == upgrade.Tag && !runsWrong(s.Homes[id], s.Homes[id].Runs) ||
			asked.UndoAll && last.Roll.Before[id].Runs.Tag != upgrade.Tag
	})
	if len(members) == 0 {
		return nil
	}
	return &fsm.Roll{Members: members, Limit: last.Roll.Limit, Upgrade: &upgrade}
}

// endedHalfway reports whether an operator's upgrade failed after it had changed a node. A cancel and a --limit are
// decisions to stop, and after a hard fork the other nodes follow anyway.
func endedHalfway(o fsm.Operation) bool {
	return (o.Outcome == fsm.Failed || o.Outcome == fsm.Expired) && o.Actor != "" && len(o.Roll.Done) > 0 &&
		!o.Roll.Cancel && !o.Strict && !o.Roll.Upgrade.HardFork
}

// versionIsToBlame reports whether a node failed with the new version, and then worked with the old one.
func versionIsToBlame(o fsm.Operation) bool {
	return slices.ContainsFunc(o.Steps, func(step fsm.Step) bool {
		return step.Name == fsm.StepSwitch && slices.ContainsFunc(step.Parts, func(p fsm.Part) bool {
			return !p.Has(fsm.CauseGivenUp) && slices.Contains(o.Roll.Undone, p.Member)
		})
	})
}
