package control

import (
	"slices"
	"time"

	"roundtable/cluster/health"
	"roundtable/fsm"
)

// Commands that an operator can run to end a wait.
const (
	takeOverCommand = "roundtable takeover"
	handoffCommand  = "roundtable handoff --when now --wait " // followed by the member
)

// ExplainVacancy returns what keeps the leader from granting the lease, judging by the reports; "" if nothing does.
// command is how an operator can end the wait, if there is a way.
func ExplainVacancy(s *fsm.State, peers map[string]health.Peer, at time.Time) (reason, command string, cause LeaseCause) {
	in := leaseInput{state: s, peers: peers, now: slotAt(at), at: at, quorumSince: slotAt(at)}
	if alive := slices.DeleteFunc(s.MemberIDs(), func(id string) bool { return !peers[id].Alive }); len(alive) == 2 {
		in.skew = (peers[alive[0]].Offset() - peers[alive[1]].Offset()).Abs()
	}
	d := planLease(in)
	switch {
	case d.grant != nil:
		// Whether this is a demo chain is the leader's setting. If it is, or if the chain has blocks, the leader acts at once.
		in.chainMayExist = !chainHasBlocks(s, peers)
		if wait := firstLeaseReason(in); wait != "" {
			return wait, takeOverCommand, d.cause
		}
		return "", "", d.cause
	case d.cause == LeaseNoCandidate:
		for _, c := range Rank(s, peers, at, true) {
			if c.Fit && lostBlocksReason(s, peers, c.ID, in.now) == "" {
				return d.reason, handoffCommand + c.ID, d.cause
			}
		}
	}
	return d.reason, d.command, d.cause
}
