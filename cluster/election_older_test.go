package cluster

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"roundtable/cluster/health"
	"roundtable/fsm"
)

func TestElectionsAreLeftToOlderMembersAtFirst(t *testing.T) {
	for name, c := range map[string]struct {
		recorded uint32 // the version in the applied state; 0: nothing is applied yet
		peer     health.Peer
		uptime   time.Duration
		leaves   bool
	}{
		"beside an older one":   {8, health.Peer{OldGossip: true}, 0, true},
		"before the log":        {0, health.Peer{OldGossip: true}, 0, true},
		"not for ever":          {8, health.Peer{OldGossip: true}, olderMembersHeadStart, false},
		"not at the floor":      {fsm.Floor, health.Peer{OldGossip: true}, 0, false},
		"not to a silent one":   {8, health.Peer{}, 0, false},
		"not to one that is 12": {8, health.Peer{Alive: true, Report: health.Report{EntryVersion: fsm.Floor}}, 0, false},
	} {
		s := fsm.New()
		if c.recorded > 0 {
			s.Members["b"] = fsm.Member{ID: "b", EntryVersion: c.recorded}
		}
		if got := leavesElectionToOlder(s, map[string]health.Peer{"b": c.peer}, c.uptime); got != c.leaves {
			t.Errorf("%s: got %t", name, got)
		}
	}
	leaving := &transport{leavesElection: func() bool { return true }}
	resp := raft.RequestPreVoteResponse{Granted: true}
	if err := leaving.RequestPreVote("b", "b:1", &raft.RequestPreVoteRequest{Term: 2}, &resp); err != nil || resp.Granted {
		t.Errorf("a campaign goes on: %+v, %v", resp, err)
	}
}
