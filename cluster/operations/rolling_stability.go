package operations

import (
	"fmt"
	"slices"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
	"roundtable/internal/textutil"
)

// A change must prove stable before it is applied to the last good node. The rule uses the members' reports rather than
// the operation's member list, so it also holds for a change that is spread over several operations.

const (
	// haltedSlots is the age of the newest head at which the chain counts as halted: 20 s, as in a node's health check.
	haltedSlots chain.Slot = 40
	// maxStabilityWait bounds the wait for nodes that are restarted repeatedly, and so never prove stable.
	maxStabilityWait = time.Hour
	// revertStartTimeout is how long an upgrade waits for wrongVersionController to start a restart.
	revertStartTimeout = 5 * wrongVersionDelay
)

// crashOf describes how a member's node crashed after its change was completed; "" if it has not.
func (p *rollPlan) crashOf(id string) string {
	if !slices.Contains(p.roll.Done, id) {
		return ""
	}
	if exit, recorded := p.roll.Crashed[id]; recorded {
		return exit
	}
	if report, since := p.peers[id].Report.Stability, p.op.ChangedAt(id); since != 0 && report.CrashedAt > since {
		return report.Exit
	}
	return ""
}

// earlierFailureReason returns why a rollout must stop because an earlier one failed, or "". Either its overlay
// (cluster-wide config.ini lines) has been discarded, or the rollout is automatic and the configuration of a member
// outside it was rejected, so this rollout's files may contain the same mistake.
func (p *rollPlan) earlierFailureReason() string {
	if p.op.Kind != fsm.KindRollout {
		return ""
	}
	if by := discardedBy(p.state); by != 0 && p.op.ID < p.state.Cluster.OverlayRevision {
		return fmt.Sprintf("its overlay was discarded, because rollout %d failed with it", by)
	}
	if id := failedConfigMember(p.state); id != "" && p.op.Actor == "" && !slices.Contains(p.roll.Members, id) {
		return "the new configuration of " + id + " has failed since this rollout began"
	}
	return ""
}

// awaitedRevert returns a standby that should revert a refused configuration before a staged upgrade continues; "" if
// there is none. Once the upgrade stops nodes, no restart can begin until it ends.
func (p *rollPlan) awaitedRevert() string {
	idleSince := max(p.lastPartEnded(), p.since.UnixMilli())
	for _, o := range p.state.Operations {
		if o.Rolling() || o.Kind == fsm.KindHandoff {
			idleSince = max(idleSince, o.Ended)
		}
	}
	if p.op.Disruptive() || p.outage() || p.millis()-idleSince > revertStartTimeout.Milliseconds() {
		return ""
	}
	for _, id := range p.state.MemberIDs() {
		h := p.state.Homes[id]
		if mustRevert(h, h.Reported.Config) && !revertFailed(p.state, id) && id != p.holder && p.alive(id) {
			return id
		}
	}
	return ""
}

// revertFailed reports whether a member was restarted after its last rollout, and the latest restart did not
// succeed. Its previous configuration may be lost, which must not fail every later upgrade.
func revertFailed(s *fsm.State, id string) bool {
	for _, o := range slices.Backward(s.Operations) {
		if o.Rolling() && o.Kind != fsm.KindUpgrade && o.Outcome != fsm.Running && slices.Contains(o.Roll.Members, id) {
			return o.Kind == fsm.KindRestart && !slices.Contains(o.Roll.Done, id)
		}
	}
	return false
}

// recordCrash records a reported crash in the log, so that it is known even if the member dies.
func (p *rollPlan) recordCrash() (d decision, ok bool) {
	for _, id := range p.roll.Done {
		if p.op.Kind == fsm.KindRestart { // nothing to roll back in a restart, so only record the failure
			if d, ok := p.recordTrialFailure(id, p.crashFault()); ok && p.crashOf(id) != "" {
				return d, true
			}
			continue
		}
		note := fsm.NoteCrash{ID: p.op.ID, Member: id, Exit: p.crashOf(id)}
		if _, recorded := p.roll.Crashed[id]; !recorded && note.Exit != "" {
			return decision{crash: &note}, true
		}
	}
	return d, false
}

var changeNames = map[string]string{
	fsm.KindRestart: "program", fsm.KindRollout: "configuration", fsm.KindUpgrade: "version",
}

// crashFault describes the crash of an already changed node, or returns "".
func (p *rollPlan) crashFault() string {
	change := changeNames[p.op.Kind]
	for _, id := range p.roll.Done {
		if exit := p.crashOf(id); exit != "" {
			return fmt.Sprintf("%s: its node passed the health check, and then crashed with the new %s: %s", id, change, exit)
		}
	}
	return ""
}

// changes reports whether the rolling operation gives a member's node a different version, configuration or binary.
func (p *planView) changes(id string) bool {
	switch runs := p.state.Homes[id].Reported; p.op.Kind {
	case fsm.KindRollout:
		return runs.Config != p.op.Roll.Configs[id]
	case fsm.KindUpgrade:
		return runs.Tag != p.op.Roll.Upgrade.Tag
	}
	return p.peers[id].Report.Stability.Replaced
}

// binaryMismatchReason returns a reason if restarting the target would replace the very binary that this operation has
// just started on another member. That can happen if the operator reinstalls the old package on all hosts but one.
func (p *rollPlan) binaryMismatchReason(target string) string {
	reported := p.peers[target].Report.Stability
	for _, id := range p.roll.Done {
		same := reported.Program != 0 && p.peers[id].Report.Stability.Program == reported.Program
		if p.op.Kind == fsm.KindRestart && reported.Replaced && same && p.op.ChangedAt(id) != 0 {
			return fmt.Sprintf("%s already runs the same program as %s, but would restart with a different one: "+
				"install the same package on its host", target, id)
		}
	}
	return ""
}

func (p *rollPlan) halted() bool { return p.best+haltedSlots <= p.slot() }

// mayFixHalt reports whether the change may be the fix for a halted chain. A halt while a changed node is being tested
// as the holder counts only after a round plus a minute, since a shorter gap probably means that a few producers missed
// their turn.
func (p *rollPlan) mayFixHalt() bool {
	duringTrial := len(p.roll.Done) > 0 && p.step.Name == fsm.StepHandOver
	haltTolerance := chain.Slot(len(p.state.Round.Schedule))*chain.WindowSlots + 3*haltedSlots
	return p.halted() && (!duringTrial || p.best.UnixMilli() < p.op.Started || p.best+haltTolerance <= p.slot())
}

// worthProtecting reports whether the operation would change a good node, and so should wait for another node to prove
// stable. Waiting gains nothing if the target is itself broken, or if the chain has halted.
func (p *rollPlan) worthProtecting(target string) bool {
	reported := p.peers[target].Report // a running node counts as good, so a brief overload does not end the wait
	good := reported.Node == "running" && !p.down(target) && !reported.Stability.Failing()
	return p.changes(target) && p.state.Members[target].TakesTransactions() && good && !p.mayFixHalt()
}

// couldProduce reports whether a member is the holder, or could become it by a failover.
func (p *rollPlan) couldProduce(id string) bool {
	return p.alive(id) && p.unhealthyReason(id) == "" && (id == p.holder || mayFailOver(p.state.Members[id]))
}

// provingNode returns the member that has to run for upgrade.min_ready before the target's node may be changed; "" if
// there is none, or if a proven node remains.
func (p *rollPlan) provingNode(target string) (first string) {
	if !p.worthProtecting(target) {
		return ""
	}
	sooner := func(a, b int64) bool { return a != 0 && (b == 0 || a < b) }
	for _, id := range p.state.MemberIDs() {
		switch reported := p.peers[id].Report.Stability; {
		case id == target || !p.state.Members[id].TakesTransactions() || p.state.Unconfirmed(id):
		case !reported.NotYetStable && p.couldProduce(id):
			return ""
		case !reported.NotYetStable:
		case first == "" || sooner(reported.ReadyAt, p.peers[first].Report.Stability.ReadyAt):
			first = id
		}
	}
	return first
}

// mayFailOver reports whether a member may take over in a failover, that is, no operator has excluded it.
func mayFailOver(m fsm.Member) bool { return !m.NoFailover && !m.Maintenance && !m.Paused }

// awaitStability delays the target's change until another node has proved stable.
func (p *rollPlan) awaitStability(target string) (d decision, waits bool) {
	id := p.provingNode(target)
	if id == "" {
		return d, false
	}
	reported := p.peers[id].Report.Stability
	if reported.CrashedAt > p.op.Started {
		return p.finish(fsm.Failed,
			fmt.Sprintf("%s is the last good node, and %s's node has crashed: %s", target, id, reported.Exit)), true
	}
	reason := "waits"
	if left := time.UnixMilli(reported.ReadyAt).Sub(p.at); reported.ReadyAt != 0 && p.alive(id) {
		reason += " " + textutil.FormatDuration(max(left, time.Second).Round(time.Second))
	}
	reason += fmt.Sprintf(" for %s to run without a crash (upgrade.min_ready), since %s is the last good node", id, target)
	return p.waitForStability(reason), true
}

// waitForStability is like waitUntil, and shows the reason in the progress display.
func (p *rollPlan) waitForStability(reason string) decision {
	d := p.waitUntil(p.planDeadline(), reason)
	d.awaitsStability = d.wait == reason
	return d
}

// ExplainStabilityWait describes a running operation's wait for a node to prove stable; "" if there is none. It works on any
// member.
func ExplainStabilityWait(s *fsm.State, o fsm.Operation, peers map[string]health.Peer, now time.Time) string {
	if !o.Rolling() || o.Outcome != fsm.Running {
		return ""
	}
	if d := planRolling(planInput{state: s, op: o, peers: peers, at: now}); d.awaitsStability {
		return d.wait
	}
	return ""
}

// stabilityDeadline returns the earliest time at which an operation may expire, allowing for nodes to prove stable.
func (p *planView) stabilityDeadline() (deadline int64) {
	if !p.op.Rolling() || (p.op.Kind == fsm.KindRestart && !slices.ContainsFunc(p.state.RemainingMembers(p.op), p.changes)) {
		return 0
	}
	deadline = p.windowDeadline()
	for id := range p.state.Members {
		deadline = max(deadline, p.peers[id].Report.Stability.ReadyAt)
	}
	return min(deadline, max(p.step.Since, p.lastPartEnded())+maxStabilityWait.Milliseconds()) + fsm.PlanTime
}
