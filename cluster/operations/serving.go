package operations

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"roundtable/cluster/health"
	"roundtable/cluster/serving"
	"roundtable/fsm"
)

// These rules keep an operation from cutting off a relay's clients. One relay covers for another if it offers at least
// the same APIs and history. A capability that no other relay has is "unique", and interrupting it needs the operator's
// consent.

// serviceLossReason explains why stopping a member would leave its clients without service, or returns "".
func (p *planView) serviceLossReason(id string) string {
	if !p.peers[id].Serves() || p.downtimeAccepted || len(p.substitutes(id)) > 0 {
		return ""
	}
	if unique := p.uniqueService(id); unique != "" && !p.acceptsLoss(id) {
		return fmt.Sprintf("no other node offers %s if %s is unavailable", unique, id)
	}
	return fmt.Sprintf("no other node would serve the clients of %s while it is unavailable", id)
}

// awaitedRelay returns another relay that has just restarted and is still regaining its clients, or "". This member must
// wait for every such relay before it stops, because a producer may dial only some of them.
func (p *planView) awaitedRelay(id string) string {
	for _, other := range p.state.MemberIDs() {
		if other != id && p.peers[id].Serves() && p.alive(other) && p.peers[other].Report.Service == health.Returning {
			return other
		}
	}
	return ""
}

// substitutes returns the live members that would cover for a relay, and that no operation has taken out of service.
// Once the loss of the relay's unique capability is accepted, any serving member qualifies.
func (p *planView) substitutes(id string) (others []health.Peer) {
	anyWillDo := p.acceptsLoss(id) && p.uniqueService(id) != ""
	for _, other := range p.state.MemberIDs() {
		_, stopped := p.state.OperationStopping(other)
		peer := p.peers[other]
		inService := p.alive(other) && !stopped && peer.Serves()
		if other != id && inService && (anyWillDo || serving.Covers(peer, p.peers[id].Report)) {
			others = append(others, peer)
		}
	}
	return others
}

// uniqueService describes a capability that only this member has, or returns "".
func (p *planView) uniqueService(id string) string { return serving.Unique(p.state, p.peers, id) }

// acceptsLoss reports whether this relay may be stopped even though it offers something unique. Consent is checked when
// a rolling operation starts or a backup plan is added. It is assumed afterward, so that a relay that becomes unique
// later blocks neither the operation nor the plan.
func (p *planView) acceptsLoss(id string) bool {
	switch roll, task := p.op.Roll, p.op.Task; {
	case roll != nil:
		return roll.Downtime || p.op.ID != 0
	case task != nil:
		canRunWithoutLoss := func(other string) bool {
			m := p.state.Members[other]
			available := m.HasNode() && !m.Maintenance && p.alive(other) && !p.down(other)
			return available && !p.lacksRepository(other, task.Repository) && p.uniqueService(other) == ""
		}
		accepted := task.Downtime || task.Plan != ""
		return accepted && (task.Member == id || !slices.ContainsFunc(p.state.MemberIDs(), canRunWithoutLoss))
	}
	return p.snapshotConsent
}

// costOfPlan describes what scheduled backups would interrupt, if every member that could make them has a unique
// capability; otherwise "". It ignores which relays are in service now, since the plan runs later.
func (p *planView) costOfPlan(t fsm.Task) (cost string) {
	for _, id := range p.state.MemberIDs() {
		if (t.Member != "" && t.Member != id) || !p.state.Members[id].HasNode() || p.lacksRepository(id, t.Repository) {
			continue
		}
		if p.uniqueService(id) == "" {
			return ""
		}
		cost = fmt.Sprintf("no other node offers %s while %s is unavailable for a backup", p.uniqueService(id), id)
	}
	return cost
}

// firstUnique returns the first of the members that is serving and irreplaceable, or "".
func (p *planView) firstUnique(members []string) string {
	for _, id := range members {
		if p.peers[id].Serves() && p.uniqueService(id) != "" {
			return id
		}
	}
	return ""
}

// withoutUnique drops from an automatic rollout the relays that need an operator's consent, so that they do not hold up
// the others. If only such relays are left, they are kept, so that the rollout is refused with an explanation.
func withoutUnique(s *fsm.State, peers map[string]health.Peer, offers map[string]string) map[string]string {
	covered := maps.Clone(offers)
	maps.DeleteFunc(covered, func(id, _ string) bool { return peers[id].Serves() && serving.Unique(s, peers, id) != "" })
	if len(covered) == 0 {
		return offers
	}
	return covered
}

// reopenTimeout is how long an operation waits for a healthy relay to serve again, so that the operator's next command
// is not refused. A longer outage has another cause, which the operation's result then names.
const reopenTimeout = 10 * time.Second

// relayNotServing returns the last completed step part of any relay that has not resumed serving.
func (p *planView) relayNotServing() (last fsm.Assignment, found bool) {
	for _, step := range p.op.Steps {
		for _, part := range step.Assignments {
			if p.peers[part.Member].Report.Unserved != "" && part.Ended >= last.Ended {
				last = part
				found = true
			}
		}
	}
	return last, found
}
