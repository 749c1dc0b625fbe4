package api

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/cluster/health"
	"roundtable/fsm"
	"roundtable/node"
	"roundtable/test/kit"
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

func TestWitnessFetchesSlotsFromTheHolder(t *testing.T) {
	holder := newWorld(t)
	holder.marks = "sssm........"
	clock := func() time.Time { return time.UnixMilli((slotNow.WindowFirst() + 5).UnixMilli()) }
	a := holder.server(t)
	a.cfg.Now = clock
	srv := listen(t, a)

	w := newWorld(t)
	m := w.State.Members["a"]
	m.API = srv.URL
	w.apply(t, fsm.PutMember{Member: m})
	s := w.server(t)
	s.cfg.Self, s.cfg.Now, s.cfg.Client = "w", clock, srv.Client()
	if r := s.status.Snapshot().Round(); r.Current == nil || r.Current.Slots != "............" {
		t.Errorf("before the holder has answered: %+v", r.Current)
	}
	kit.Await(t, 10*time.Second, "the holder's marks", func() error {
		if w := s.status.Snapshot().Round().Current; w.Slots != holder.marks || w.Signed != 3 || w.Missed != 1 {
			return fmt.Errorf("the current window is %+v", w)
		}
		return nil
	})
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
