package api

import (
	"io"
	"strings"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

func TestAnAlarmLastsAsLongAsItsCause(t *testing.T) {
	refused := fsm.RaiseAlarm{Name: "config", Subject: "b", Text: health.ConfigRefused + ": line 3"}
	rejected := fsm.RaiseAlarm{Name: "config", Subject: "b", Text: "new configuration rejected"}
	dirty := fsm.RaiseAlarm{Name: "dirty", Subject: "b", Text: "the node's database is dirty"}
	problem := func(p health.Problems) func(*health.Peer) { return func(b *health.Peer) { b.Report.Problems = p } }
	for name, tc := range map[string]struct {
		alarm      fsm.RaiseAlarm // without a text: the history lacks it
		version    uint32         // of member b
		peer       func(*health.Peer)
		soon, late bool // whether it is shown after a minute, and after a day
	}{
		"invalid config.toml":      {refused, 6, problem(health.ConfigInvalid), true, true},
		"not in the history":       {fsm.RaiseAlarm{Name: "config"}, 6, problem(health.ConfigInvalid), true, true},
		"the member is silent":     {refused, 6, func(p *health.Peer) { p.Alive, p.Report.Problems = false, health.ConfigInvalid }, true, true},
		"fixed":                    {refused, 6, func(p *health.Peer) { p.Report.ConfigOK = true }, false, false},
		"only another problem":     {refused, 6, problem(health.BackupFileMissing), false, false},
		"the previous release":     {refused, 5, problem(0), true, true},
		"a release that can't say": {refused, 4, problem(0), true, false},
		"nodeos' configuration":    {rejected, 6, problem(health.NodeConfigInvalid), true, true},
		"nodeos' was fixed":        {rejected, 6, problem(0), false, false},
		"the node is still down":   {dirty, 6, func(p *health.Peer) { p.Report.Node = "failed" }, true, true},
		"the node has run since":   {dirty, 6, func(p *health.Peer) { p.Report.Head.Slot += 10 }, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			b := w.state.Members["b"]
			b.EntryVersion = tc.version
			w.state.Members["b"] = b
			if tc.alarm.Text != "" {
				w.apply(t, tc.alarm)
			}
			w.peer("b", func(p *health.Peer) { p.Report.At++ })
			w.peer("b", tc.peer)
			for after, want := range map[time.Duration]bool{time.Minute: tc.soon, day: tc.late} {
				if s := w.serverAfter(t, after); hasAlert(s, code("alarm."+tc.alarm.Name)) != want {
					t.Errorf("after %s: %v", after, s.Alerts())
				}
			}
		})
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
			scraped(t, srv, "roundtable_failover_off 0")
			for _, c := range commands {
				if w.apply(t, c); len(commands) > 1 {
					w.unfit("b", "is in maintenance")
					w.unfit("c", "has nofailover set")
				}
			}
			if a := s.Alerts()[0]; a.Severity != Warning || !strings.Contains(a.Text, "automatic failover is OFF") {
				t.Errorf("%+v", a)
			}
			scraped(t, srv, "roundtable_failover_off 1")
		})
	}
}

func TestUnknownIsNotNo(t *testing.T) {
	w := newWorld(t)
	unknown := map[string]fsm.ProducerRound{"alice": {State: fsm.Unknown}}
	w.apply(t, fsm.PutRound{Version: 7, Schedule: []string{"alice"}, Producers: unknown, Window: slotNow.Window()})
	w.peer("a", func(p *health.Peer) {
		p.Report.Node, p.Report.Paused, p.Report.Problems = "failed", true, health.ConfigInvalid
	})
	w.peers["c"] = health.Peer{}
	s := w.server(t)
	s.cfg.Local = func() Local { return Local{Node: &LocalNode{State: "failed", Paused: true}} }
	if hasAlert(s, notScheduled) || hasAlert(s, holderPaused) || !s.look().round().Producers[0].InSchedule {
		t.Errorf("%v", s.Alerts())
	}
	srv := listen(t, s)
	scraped(t, srv, `roundtable_member_config_ok{id="a"} 0`)
	resp, err := srv.Client().Get(srv.URL + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{
		"roundtable_node_lag", "roundtable_node_peers", "roundtable_node_paused", "head_block_time_drift", "nodeos_db_size_info_bytes",
		`roundtable_clock_offset_seconds{id="c"}`, `roundtable_member_config_ok{id="c"}`,
	} {
		if strings.Contains(string(text), "\n"+name) {
			t.Errorf("%s has a value", name)
		}
	}
}

func TestALoneOldHeadIsNotSynced(t *testing.T) {
	w := newWorld(t)
	w.apply(t, fsm.PutRound{Version: 8, Schedule: []string{"alice", "bob"}, Window: slotNow.Window()})
	w.peers["b"], w.peers["c"] = health.Peer{}, health.Peer{}
	for age, synced := range map[chain.Slot]bool{13: true, 100: false} {
		w.peer("a", func(p *health.Peer) { p.Report.Head.Slot = slotNow - age })
		if why, _ := w.server(t).health("synced"); (why == "") != synced {
			t.Errorf("%d slots old: %q", age, why)
		}
	}
}
