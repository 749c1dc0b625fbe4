package operations

import (
	"fmt"
	"slices"
	"time"

	"roundtable/cluster/health"
	"roundtable/fsm"
)

// endsService returns a reason if a member is the last one that serves, in a cluster without a producer; or "".
func (p *planView) endsService(id string) string {
	if !p.peers[id].Serves() || p.interrupts || p.otherRelay(id, health.Peer.Serves) {
		return ""
	}
	return fmt.Sprintf("no other node would serve while that of %s stands still", id)
}

// awaitsClients reports whether a member must keep serving until peers and load balancers have returned to another one.
func (p *planView) awaitsClients(id string) bool {
	settled := func(other health.Peer) bool { return other.Report.Service == health.Serving }
	return p.peers[id].Serves() && p.otherRelay(id, health.Peer.Serves) && !p.otherRelay(id, settled)
}

// otherRelay reports whether a live member besides one, which no operation has taken out of service, passes a test.
func (p *planView) otherRelay(besides string, test func(health.Peer) bool) bool {
	return slices.ContainsFunc(p.state.MemberIDs(), func(id string) bool {
		_, stopped := p.state.Working(id)
		return id != besides && p.alive(id) && !stopped && test(p.peers[id])
	})
}

// reopenTime is how long an operation waits for a healthy relay to serve again, so that the operator's next command is
// not refused. A longer outage has another cause, which the operation's result then names.
const reopenTime = 10 * time.Second

// closedRelay returns the part of the operation that ended last among the relays that do not serve.
func (p *planView) closedRelay() (last fsm.Part, found bool) {
	for _, step := range p.op.Steps {
		for _, part := range step.Parts {
			if p.peers[part.Member].Report.Unserved != "" && part.Ended >= last.Ended {
				last, found = part, true
			}
		}
	}
	return last, found
}
