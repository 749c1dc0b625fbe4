package operations

import (
	"cmp"
	"slices"

	"roundtable/chain"
	"roundtable/cluster/control"
	"roundtable/cluster/health"
)

// outageSlots is how long production must have stopped to count as an outage: 10 s.
const outageSlots = 20

// outage reports whether production has stopped for a while and no member could resume it. In that case, stopping a
// node costs nothing.
func (p *planView) outage() bool {
	_, handingOver := p.child()
	return !handingOver && p.leaseLongVacant() && p.noneIsFit()
}

func (p *planView) leaseLongVacant() bool { return p.slot() > p.state.Lease.Last+outageSlots }

// noneIsFit reports whether no member could sign. It returns false if the leader has no reports to judge by.
func (p *planView) noneIsFit() bool {
	heard := false
	for id, m := range p.state.Members {
		if !m.MaySign() || !p.alive(id) {
			continue
		}
		heard = true
		if p.unfitReason(id) == "" {
			return false
		}
	}
	return heard && !p.quorumIsNew()
}

// nothingToProtect reports whether an operator's request may proceed without a holder, because no member is fit or the
// lease has long been vacant. An operation started before the outage waits as usual: the outage may be temporary, and
// does not justify a rebuild or the loss of the last good node.
func (p *planView) nothingToProtect() bool {
	l := p.state.Lease
	askedSince := p.requested || (p.op.Actor != "" && chain.SlotAt(p.op.Started) > l.Last)
	if !askedSince || p.state.Cluster.NoProducer || p.state.Yielded != nil {
		return false
	}
	return p.leaseLongVacant() || ((!l.Open() || p.slot() > l.Last+1) && p.noneIsFit())
}

// firstToRestart returns the member whose node is restarted first in an outage; "" if there is no outage. It never
// picks the holder of an open lease. Unless an operator asked for the restart, the node must be down, because automatic
// restarts must not interrupt a startup or a rebuild. Once the node responds, it gets the lease as the only usable
// member, and its own blocks prove it healthy. The other nodes then restart as usual.
func (p *planView) firstToRestart(ids []string) string {
	asked := p.nothingToProtect() && p.noneIsFit()
	if !asked && !p.outage() {
		return ""
	}
	ids = slices.DeleteFunc(p.weakestFirst(ids), func(id string) bool {
		isStandby := id != p.holder && p.state.Members[id].MaySign()
		return !isStandby || !p.alive(id) || (!asked && !p.down(id))
	})
	if len(ids) == 0 {
		return ""
	}
	slices.SortStableFunc(ids, func(a, b string) int { // the last signer may have blocks that no other node has
		return cmp.Or(control.CompareBool(p.down(a), p.down(b)),
			cmp.Compare(p.peers[a].Report.Signed.Slot, p.peers[b].Report.Signed.Slot))
	})
	return ids[len(ids)-1]
}

// down reports whether a member's node is down or unusable until restarted, according to its report.
func (p *planView) down(id string) bool {
	r := p.peers[id].Report
	return slices.Contains([]string{"backoff", "failed", "stopped"}, r.Node) || r.Problems&health.NodeOutdated != 0 ||
		slices.ContainsFunc(r.Watch.Rooms, func(room health.LowSpace) bool { return room.Exhausted })
}
