package operations

import (
	"testing"
	"time"

	"roundtable/cluster/health"
	"roundtable/fsm"
)

func TestOnlyANodeOnOurChainCanTakeOverTheVote(t *testing.T) {
	for name, c := range map[string]struct {
		other     health.Report
		losesVote bool
	}{
		"our chain":     {health.Report{Node: "running", Chain: "aa"}, false},
		"another chain": {health.Report{Node: "running", Chain: "bb"}, true},
		"a dead fork":   {health.Report{Node: "running", Chain: "aa", Forked: true}, true},
	} {
		now := time.Now()
		state := &fsm.State{
			Cluster: fsm.Cluster{ChainID: "aaaa"},
			Members: map[string]fsm.Member{
				"a": {ID: "a", Finalizers: []string{"active"}},
				"b": {ID: "b", Finalizers: []string{"spare"}},
			},
		}
		voter := health.Report{Node: "running", Finality: health.Finality{Key: "active", Check: health.CheckPassed}}
		peers := map[string]health.Peer{
			"a": {Alive: true, Seen: now, Report: voter},
			"b": {Alive: true, Seen: now, Report: c.other},
		}
		p := planView{planInput: planInput{state: state, peers: peers, at: now}}
		if got := p.voteLossReason("a"); (got != "") != c.losesVote {
			t.Errorf("%s: got the reason %q, want one: %v", name, got, c.losesVote)
		}
	}
}
