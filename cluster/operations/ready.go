package operations

import (
	"fmt"
	"slices"
	"time"

	"roundtable/chain"
	"roundtable/cluster/control"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// notReady returns a decision to wait while the next node cannot be stopped. culprit is the member with the problem. If
// it was already changed and has since become unfit, it is rolled back after the deadline. If its node needs a restore,
// the deadline is skipped, since the restore would have to wait for the operation to end.
func (p *rollPlan) notReady(reason, culprit string) decision {
	d := p.waitUntil(p.planDeadline(), reason)
	if slices.Contains(p.roll.Done, culprit) && p.alive(culprit) && p.peers[culprit].Report.Problems&health.NodeDamaged != 0 {
		d = p.finish(fsm.Failed, reason)
	}
	fails := d.finish != nil && d.finish.Outcome == fsm.Failed
	if !fails || p.op.Kind == fsm.KindRestart || p.roll.Fault != "" {
		return d
	}
	wasChanged := culprit != "" && slices.Contains(p.roll.Done, culprit)
	if !wasChanged || culprit == p.holder || !p.alive(culprit) {
		return d
	}
	if why := p.rollbackBlocker(culprit); why != "" {
		return p.finish(fsm.Failed, reason+"; not rolled back: "+why)
	}
	return p.advanceTo(fsm.StepUndo, p.limit(), reason, culprit)
}

// stopBlocker returns why a standby's node must not be stopped now, or "". The holder must be producing, the holder and
// the members in done must be fit, and the standby's manager must be alive. culprit is the member with the problem.
func (p *rollPlan) stopBlocker(target string, done []string) (reason, culprit string) {
	if reason := p.notProducingReason(); reason != "" {
		return reason, p.holder
	}
	for _, id := range done {
		if _, ok := p.state.Members[id]; !ok || id == target || isReaderWithStoppedNode(p.peers[id]) {
			continue
		}
		// An invited member with no vote yet never gets the lease, however healthy it is.
		if reason := p.unhealthyReason(id); reason != "" && !p.state.Unconfirmed(id) {
			how := "done"
			if slices.Contains(p.roll.Undone, id) {
				how = "rolled back"
			}
			return fmt.Sprintf("%s was %s, but is no longer fit: %s", id, how, reason), id
		}
		if reason := p.absenceReason(id); reason != "" {
			return control.ExplainUnfit(id, reason), id
		}
		if reason, blamed := p.peersBlocker(id); blamed {
			return reason, id
		} else if reason != "" {
			return reason, ""
		}
	}
	if reason := p.absenceReason(target); reason != "" {
		return control.ExplainUnfit(target, reason), target
	}
	for _, id := range p.state.MemberIDs() {
		if o, ok := p.state.OperationStopping(id); ok && o.ID != p.op.ID {
			return fmt.Sprintf("%s's node was stopped by %s %d", id, o.Kind, o.ID), id
		}
	}
	return "", ""
}

// needsNoHolder reports whether no node here has to produce: the cluster has no producer, production was yielded to an
// outside node, an operator has accepted the downtime, or production has stopped anyway.
func (p *planView) needsNoHolder() bool {
	yielded := p.state.Yielded != nil && p.holder == ""
	return p.state.Cluster.NoProducer || p.downtimeAccepted || yielded || p.nothingToProtect()
}

// notProducingReason returns why production is not reliable now, or "".
func (p *planView) notProducingReason() string {
	l := p.state.Lease
	switch {
	case p.needsNoHolder():
		return ""
	case p.holder == "":
		return "nobody holds the lease"
	case chain.SlotAt(p.millis()) > l.Last+1:
		return fmt.Sprintf("the lease of %s has run out", p.holder)
	case p.state.Members[p.holder].Incarnation != l.Incarnation:
		return fmt.Sprintf("the holder %s was restarted", p.holder)
	}
	if reason := p.unfitReason(p.holder); reason != "" {
		return "the holder " + control.ExplainUnfit(p.holder, reason)
	}
	if reason := p.absenceReason(p.holder); reason != "" {
		return "the holder " + control.ExplainUnfit(p.holder, reason)
	}
	return ""
}

// unfitReason returns why an operator could not choose a member as the holder; "" if it is fit.
func (p *planView) unfitReason(id string) string {
	return control.Unfit(p.state, id, p.peers[id], p.best, p.at, true)
}

// unhealthyReason returns why a member's node is not synced and healthy, or "". It differs from unfitReason only for a
// reader.
func (p *planView) unhealthyReason(id string) string {
	return control.NodeUnfit(p.state, id, p.peers[id], p.best, p.at)
}

// isReaderWithStoppedNode reports whether a member is a reader that keeps its node stopped. Such a node cannot pass a
// health check, and once the reader has reached its stop block it never will.
func isReaderWithStoppedNode(p health.Peer) bool {
	return p.Alive && p.Report.Reader != nil && p.Report.Reader.Held != ""
}

// alive reports whether a member's manager is alive, even if its node is down.
func (p *planView) alive(id string) bool { return p.absenceReason(id) == "" }

// absenceReason returns why a member's manager does not count as alive; "" if it does. Reports from before the quorum
// began are ignored, because a member that died at that time looks alive for another second.
func (p *planView) absenceReason(id string) string {
	peer := p.peers[id]
	switch {
	case !peer.Alive || p.at.Sub(peer.Seen) > control.Fresh || peer.Report.Incarnation != p.state.Members[id].Incarnation:
		return "is not alive"
	case !peer.Seen.After(p.since):
		return "has not reported since the cluster reached a majority"
	case p.lostLeaseSince(id, peer.Seen):
		return "has not reported since it lost the lease"
	}
	return ""
}

// lostLeaseSince reports whether a member has let its lease run out since it was last seen. This is needed because a
// failover completes while a dead holder's last report is still fresh.
func (p *planView) lostLeaseSince(id string, seen time.Time) bool {
	if len(p.state.Past) == 0 {
		return false
	}
	l := p.state.Past[len(p.state.Past)-1]
	return l.Holder == id && !l.Released && l.Incarnation == p.state.Members[id].Incarnation && seen.UnixMilli() < l.Last.UnixMilli()
}

// heardRecently reports whether a member has reported since the last handoff attempt. A planned handoff can afford to
// wait, rather than pick a member that may have died since its last report.
func (p *rollPlan) heardRecently(id string) bool {
	_, last := p.failedHandoffTargets()
	return p.alive(id) && p.peers[id].Seen.UnixMilli() > max(p.step.Since, last.Ended)
}

// weakestFirst sorts members from the worst candidate for holder to the best. A member that is the others' only
// link to the chain goes at the very end, since the change may give them their own links.
func (p *planView) weakestFirst(ids []string) []string {
	var list []string
	for _, c := range slices.Backward(control.Rank(p.state, p.peers, p.at, false)) {
		if slices.Contains(ids, c.ID) {
			list = append(list, c.ID)
		}
	}
	slices.SortStableFunc(list, func(a, b string) int {
		return control.CompareBool(p.chainCutoffReason(a) != "", p.chainCutoffReason(b) != "")
	})
	return list
}

// mustBeFit returns the members that must be fit before another node is stopped.
func (p *rollPlan) mustBeFit() []string {
	if p.roll.Fault != "" {
		return p.roll.Undone
	}
	return p.roll.Done
}
