package api

import (
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/cluster/health"
	"roundtable/cluster/production"
	"roundtable/fsm"
	"roundtable/node"
)

func TestStatusDoesNotWaitForABadDisk(t *testing.T) {
	defer func(d time.Duration) { raftPeersTimeout = d }(raftPeersTimeout)
	raftPeersTimeout = 10 * time.Millisecond
	w := newWorld(t)
	stalled := make(chan struct{})
	w.raft, w.voteless = func() { <-stalled }, []string{"c"}
	s := w.server(t)
	if got := alertTexts(s); len(got) != 0 {
		t.Errorf("%q", got)
	}
	close(stalled)
	s.source.raftPeers.mu.Lock()
	refreshed := s.source.raftPeers.refreshed
	s.source.raftPeers.mu.Unlock()
	if refreshed != nil {
		<-refreshed
	}
	if got := alertTexts(s); len(got) != 1 || !strings.HasPrefix(got[0], "3 of 4 members vote") {
		t.Errorf("%q", got)
	}
}

func TestAWitnessShowsTheSlotsThatANodeReports(t *testing.T) {
	w := newWorld(t)
	holder := w.Reports["a"]
	holder.Report.Marks = production.Marks{{Account: "alice", First: slotNow.WindowFirst(), Slots: "smsu........"}}
	w.Reports["a"] = holder
	s := w.server(t)
	s.cfg.Self = "w"
	if got := s.status.Snapshot().Round().Current; got.Slots != "smss........" || got.Signed != 3 || got.Missed != 1 {
		t.Errorf("got %+v, want the holder's marks", got)
	}
}

func TestFailoverOffWarnsAtOnce(t *testing.T) {
	on := true
	for name, commands := range map[string][]fsm.Command{
		"the cluster":          {fsm.PatchCluster{Maintenance: &on}},
		"the cluster, briefly": {fsm.PatchCluster{Maintenance: &on, Until: now.Add(time.Hour).UnixMilli()}},
		"every standby":        {fsm.SetMember{ID: "b", Maintenance: &on}, fsm.SetMember{ID: "c", NoFailover: &on}},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			s := w.server(t)
			srv := listen(t, s)
			expectMetrics(t, srv, "roundtable_failover_off 0")
			for _, c := range commands {
				if w.apply(t, c); len(commands) > 1 {
					w.unfit("b", "is in maintenance")
					w.unfit("c", "has nofailover set")
				}
			}
			if a := s.Alerts()[0]; a.Severity != wire.Warning || !strings.Contains(a.Text, "automatic failover is OFF") {
				t.Errorf("%+v", a)
			}
			expectMetrics(t, srv, "roundtable_failover_off 1")
		})
	}
}

func TestUnknownValuesAreOmitted(t *testing.T) {
	w := newWorld(t)
	unknown := map[string]fsm.ProducerRound{"alice": {State: fsm.Unknown}}
	w.apply(t, fsm.PutRound{Version: 7, Schedule: []string{"alice"}, Producers: unknown, Window: slotNow.Window()})
	w.peer("a", func(p *health.Peer) {
		p.Report.Node, p.Report.Paused, p.Report.Problems = "failed", true, health.ConfigInvalid
	})
	w.Reports["c"] = health.Peer{}
	s := w.server(t)
	s.cfg.Local = func() Local { return Local{Node: &LocalNode{Process: node.Status{State: node.StateFailed}}} }
	if hasAlert(s, wire.AlertNotScheduled) || hasAlert(s, wire.AlertHolderPaused) || !s.status.Snapshot().Round().Producers[0].InSchedule {
		t.Errorf("%v", s.Alerts())
	}
	srv := listen(t, s)
	expectMetrics(t, srv, `roundtable_member_config_ok{id="a"} 0`)
	text := scrape(t, srv)
	for _, name := range []string{
		"roundtable_node_lag", "roundtable_node_peers", "roundtable_node_paused", "head_block_time_drift", "nodeos_db_size_info_bytes",
		`roundtable_clock_offset_seconds{id="c"}`, `roundtable_member_config_ok{id="c"}`,
	} {
		if strings.Contains(text, "\n"+name) {
			t.Errorf("%s has a value", name)
		}
	}
}
