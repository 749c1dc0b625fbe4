package cluster

import (
	"time"

	"github.com/hashicorp/raft"

	"roundtable/cluster/health"
	"roundtable/fsm"
)

// A member that is started beside one that is too old for it exits once it has read the log (fsm.Floor). If it led by
// then, its exit would cost the older members a second election. So it lets them lead. It does that only for a while:
// if its log is the newest, nobody else can win, and without a leader it would never learn that it must exit.

// olderMembersHeadStart is how long after its start a member leaves elections to older ones.
const olderMembersHeadStart = 10 * time.Second

// leavesElection reports whether this member, which was opened at started, must not campaign now.
func (c *Cluster) leavesElection(started time.Time) bool {
	g := c.gossipReady.Load()
	if g == nil {
		return false
	}
	s, _ := c.View()
	return leavesElectionToOlder(s, g.view(), time.Since(started))
}

func leavesElectionToOlder(s *fsm.State, peers map[string]health.Peer, uptime time.Duration) bool {
	if uptime >= olderMembersHeadStart {
		return false
	}
	if len(s.Members) > 0 && !s.BelowFloor() { // the older member is the one that exits
		return false
	}
	for _, p := range peers {
		if p.OlderThan(fsm.Floor) {
			return true
		}
	}
	return false
}

// RequestPreVote implements raft.WithPreVote. A campaign ends here if it is left to older members.
func (t *transport) RequestPreVote(
	id raft.ServerID, target raft.ServerAddress, req *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse,
) error {
	if t.leavesElection != nil && t.leavesElection() {
		*resp = raft.RequestPreVoteResponse{Term: req.Term}
		return nil
	}
	return t.NetworkTransport.RequestPreVote(id, target, req, resp)
}
