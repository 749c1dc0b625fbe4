package operations

import "roundtable/fsm"

// afterProgramChecks starts a restart or a rollout once every new nodeos binary has passed its check, so that no node
// stops for an operation that cannot finish. If a check takes too long, it is left to the member's own restart step.
func (p *rollPlan) afterProgramChecks() decision {
	if p.outage() {
		return p.next()
	}
	for _, id := range p.state.RemainingMembers(p.op) {
		switch reported := p.peers[id].Report.Stability; {
		case !reported.Checks || !p.alive(id):
		case reported.CheckedFor != p.op.ID && p.millis() < p.planDeadline()-fsm.PlanTime/2:
			return p.waitBecause("%s is checking its new nodeos binary", id)
		case reported.CheckedFor == p.op.ID && reported.Refusal != "":
			return p.finish(fsm.Failed,
				"no node was stopped; restore the previous nodeos binary on "+id+", or correct this: "+reported.Refusal)
		}
	}
	return p.next()
}
