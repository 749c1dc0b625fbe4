package operations

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"roundtable/cluster/control"
	"roundtable/fsm"
)

// child returns this operation's running handoff.
func (p *planView) child() (fsm.Operation, bool) {
	for _, o := range p.state.RunningOperations() {
		if o.Parent == p.op.ID && o.Handoff != nil {
			return o, true
		}
	}
	return fsm.Operation{}, false
}

// isOwnHandoff reports whether this operation's planner started handoff o. Handoffs by an operator or a stopping
// manager have an actor, or have When set to "now".
func (p *rollPlan) isOwnHandoff(o fsm.Operation) bool {
	return o.Parent == p.op.ID && o.Handoff != nil && o.Handoff.When == plannerHandoffTiming && o.Actor == ""
}

const plannerHandoffTiming = "safe"

// failedHandoffTargets returns the targets of the planner's failed handoffs since its last successful one, oldest
// first. It also returns the last handoff.
func (p *rollPlan) failedHandoffTargets() (failed []string, last fsm.Operation) {
	for _, o := range p.state.Operations {
		if !p.isOwnHandoff(o) || o.Outcome == fsm.Running {
			continue
		}
		last = o
		if o.Outcome == fsm.Done {
			failed = nil
		} else {
			failed = append(failed, o.Handoff.To)
		}
	}
	return failed, last
}

// successor returns the best member to hand production to, "" for none. Preferred members come first, then those that
// have not been tried. Members that an operator excluded from production are never chosen.
func (p *rollPlan) successor(tried, preferred []string) string {
	best := ""
	rank := 0
	for _, c := range control.Rank(p.state, p.peers, p.at, false) {
		if !c.Fit || c.ID == p.holder || !p.heardRecently(c.ID) {
			continue
		}
		// A restart changes nothing on a node, so its preference is not worth a backup.
		spared := p.op.Kind == fsm.KindRestart && p.backupOn(c.ID) != 0
		r := 1
		if slices.Contains(preferred, c.ID) && !spared {
			r += 2
		}
		if !slices.Contains(tried, c.ID) {
			r++
		}
		if r > rank {
			best = c.ID
			rank = r
		}
	}
	return best
}

// backupOn returns the id of a running backup that would fail if a member became the holder, or 0.
func (p *planView) backupOn(id string) uint64 {
	for _, o := range p.state.RunningOperations() {
		if o.Kind == fsm.KindBackup && o.Task.Member == id {
			return o.ID
		}
	}
	return 0
}

// moveProduction hands production to another member, if possible a preferred one. It is called when only the holder
// remains to be handled.
func (p *rollPlan) moveProduction(preferred []string) decision {
	if p.step.Name != fsm.StepHandOver {
		if reason, culprit := p.stopBlocker(p.holder, p.mustBeFit()); reason != "" {
			return p.notReady(reason, culprit)
		}
		return p.advanceTo(fsm.StepHandOver, handOverTimeout, "")
	}
	failed, last := p.failedHandoffTargets()
	if len(failed) >= maxHandOverTries {
		return p.finish(fsm.Failed, fmt.Sprintf("production cannot be handed over: handoff %d to %s: %s", last.ID, last.Handoff.To, last.Reason))
	}
	to := p.successor(failed, preferred)
	switch reason := p.notProducingReason(); {
	case reason != "":
		return p.waitUntil(p.planDeadline(), reason)
	case to == "" && p.millis() < p.step.Since+control.Fresh.Milliseconds() && p.bestStandby() != "":
		return p.wait("no standby can take over: none has reported yet") // normal, so not shown as a problem
	case to == "":
		return p.waitUntil(p.planDeadline(), "no standby can take over: "+
			cmp.Or(control.UnfitReasons(control.Rank(p.state, p.peers, p.at, false)), "none has reported yet"))
	case p.late(): // a handoff would not finish in time
		return p.waitUntil(p.planDeadline(), "production was not handed over in time")
	}
	return decision{handoff: to}
}

// finishOnLastMember completes the operation once all members are done. If requested, the member restarted last takes
// over production first.
func (p *rollPlan) finishOnLastMember() decision {
	done := p.finish(fsm.Done, "")
	signers := slices.DeleteFunc(slices.Clone(p.roll.Done), func(id string) bool { return p.state.Members[id].Reader })
	if len(signers) == 0 || p.roll.Cancel || p.holder == "" {
		return done
	}
	if !p.roll.TakeOver {
		return p.handBack()
	}
	last := signers[len(signers)-1]
	failed, child := p.failedHandoffTargets()
	switch {
	case last == p.holder:
		return done
	case p.leaseMovedByOthers():
		return p.finish(fsm.Done,
			fmt.Sprintf("%s became the holder less than %s ago, so production stays there", p.holder, newHolderGrace))
	case len(failed) >= maxHandOverTries:
		return p.finish(fsm.Done,
			fmt.Sprintf("all members are done, but %s did not take over: handoff %d: %s", last, child.ID, child.Reason))
	case p.step.Name == fsm.StepTakeOver && p.late():
		return p.finish(fsm.Done, fmt.Sprintf("all members are done, but %s did not take over in time", last))
	}
	if reason := cmp.Or(p.notProducingReason(), control.Unfit(p.state, last, p.peers[last], p.best, p.at, false)); reason != "" {
		if p.millis() > p.planDeadline() && !p.quorumIsNew() {
			return p.finish(fsm.Done, fmt.Sprintf("all members are done, but %s did not take over: %s", last, reason))
		}
		return p.waitBecause("waiting for %s to take over: %s", last, reason)
	}
	if p.step.Name != fsm.StepTakeOver {
		return p.advanceTo(fsm.StepTakeOver, handOverTimeout, "")
	}
	return decision{handoff: last}
}

// handBackTimeout is how long handBack waits for the original holder. It is shorter than planTimeout.
const handBackTimeout = 20 * time.Second

// handBack completes the operation, after returning production to the original holder if that has a higher priority.
// One attempt is enough, since production is fine where it is.
func (p *rollPlan) handBack() decision {
	to := p.displacedHolder()
	if to == "" || p.state.Members[to].Priority <= p.state.Members[p.holder].Priority || !mayFailOver(p.state.Members[to]) {
		return p.finish(fsm.Done, "")
	}
	stays := func(reason string) decision {
		return p.finish(fsm.Done, fmt.Sprintf("all members are done, but production did not return to %s: %s", to, reason))
	}
	failed, last := p.failedHandoffTargets()
	switch reason := cmp.Or(p.notProducingReason(), p.absenceReason(to), p.unfitReason(to)); {
	case slices.Contains(failed, to):
		return stays(fmt.Sprintf("handoff %d: %s", last.ID, last.Reason))
	case p.backupOn(to) != 0:
		return stays(fmt.Sprintf("backup %d needs it as a standby", p.backupOn(to)))
	case p.millis() > p.planDeadline()-fsm.PlanTime+handBackTimeout.Milliseconds():
		return stays(cmp.Or(reason, "it was not ready in time"))
	case reason != "":
		return p.wait("waiting to return production to %s: %s", to, reason)
	}
	return decision{handoff: to}
}

// displacedHolder returns the member from which this operation first took production. It is "" if a failover or
// somebody else has moved the lease since.
func (p *rollPlan) displacedHolder() (id string) {
	var epoch uint64
	for _, o := range p.state.Operations {
		if !p.isOwnHandoff(o) || o.Outcome != fsm.Done {
			continue
		}
		if id == "" {
			id = o.Handoff.From
			epoch = o.Handoff.Epoch
		}
		epoch++
	}
	if _, member := p.state.Members[id]; !member || epoch != p.state.Lease.Epoch {
		return ""
	}
	return id
}

// leaseMovedByOthers reports whether the lease recently changed hands other than by this operation's own handoffs.
func (p *rollPlan) leaseMovedByOthers() bool {
	l := p.state.Lease
	if p.at.Sub(time.UnixMilli(l.First.UnixMilli())) >= newHolderGrace {
		return false
	}
	return !slices.ContainsFunc(p.state.Operations, func(o fsm.Operation) bool {
		return p.isOwnHandoff(o) && o.Handoff.To == l.Holder && o.Handoff.Epoch+1 == l.Epoch
	})
}
