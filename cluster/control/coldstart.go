package control

import (
	"fmt"

	"roundtable/chain"
	"roundtable/fsm"
)

// On a chain without other producers, only the members' nodes have the newest blocks, and those blocks are final. After a
// stop of all members, the node that is ready first may be one that stopped early. If it produced, the chain would split
// for good. So the leader first waits for the other nodes [L17].

// coldStartSlots is how long the leader waits: 20 seconds. A node that replays or is restored may need hours.
const coldStartSlots = 40

// newerBlocks returns why a candidate has to wait for the blocks of another member's node, or "".
func newerBlocks(in leaseInput, candidate string) string {
	s := in.state
	if schedule := s.Round.Schedule; !in.patient || len(schedule) > 0 && !chain.Gapless(schedule, s.Cluster.Ours) {
		return ""
	}
	why := ""
	for _, id := range s.MemberIDs() {
		m, p := s.Members[id], in.peers[id]
		if !p.Alive || !m.HasNode() {
			continue
		}
		hasHead := p.Report.Node == "running" && p.Report.Head.Num > 0
		switch {
		case hasHead && p.Report.Incarnation == m.Incarnation && ranThrough(m, s.Lease):
			return "" // an ordinary failover
		case hasHead && p.Report.Head.Slot > in.peers[candidate].Report.Head.Slot:
			why = fmt.Sprintf("waiting for %s to receive the newest blocks of %s", candidate, id)
		case !hasHead && p.Report.Node != "failed" && p.Report.Node != "backoff":
			why = fmt.Sprintf("waiting for the node of %s to start, because it may have newer blocks", id)
		}
	}
	return why
}

// ranThrough reports whether a member's manager has been running since before the end of a lease.
func ranThrough(m fsm.Member, l fsm.Lease) bool {
	return l.Epoch > 0 && chain.SlotAt(m.Started) <= l.Last
}
