package operations

import (
	"fmt"

	"roundtable/cluster/control"
	"roundtable/fsm"
)

// bestStandby returns the member that should take over from the holder, "" if none can.
func (p *planView) bestStandby() string {
	for _, c := range control.Rank(p.state, p.peers, p.at, false) {
		if c.Fit && c.ID != p.holder && p.alive(c.ID) {
			return c.ID
		}
	}
	return ""
}

// handOverFirst moves production away from a member before it restores an operator-supplied snapshot. It returns false
// if there is nothing to do.
func (p *taskPlan) handOverFirst() (decision, bool) {
	id := p.task.Member
	if handoff, ok := p.state.HandoffOf(id); ok && !p.late() {
		return p.waitBecause("waiting for handoff %d", handoff.ID), true
	}
	if id != p.holder || p.state.Lease.Incarnation != p.state.Members[id].Incarnation {
		return decision{}, false
	}
	tries := 0
	for _, o := range p.state.Operations {
		if o.ID > p.op.ID && o.Handoff != nil && o.Handoff.From == id {
			tries++
		}
	}
	if tries >= maxHandOverTries || p.late() {
		return p.finish(fsm.Failed, fmt.Sprintf("%s could not hand production over", id)), true
	}
	to := p.bestStandby()
	return decision{handoff: to}, to != ""
}
