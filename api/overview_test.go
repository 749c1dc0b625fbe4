package api

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/chain"
	"roundtable/cluster/control/operations"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// TestAlarms: each trouble gives its sentence, in its place, and a healthy cluster gives none.
func TestAlarms(t *testing.T) {
	lease := func(f func(l *fsm.Lease)) func(t *testing.T, w *world) {
		return func(_ *testing.T, w *world) {
			s := *w.state
			f(&s.Lease)
			w.state = &s
		}
	}
	// yielded is production with a node outside of the cluster for 30 s, whose newest block is so many slots old.
	yielded := func(age chain.Slot) func(*testing.T, *world) {
		return func(t *testing.T, w *world) {
			lease(func(l *fsm.Lease) { l.First, l.Last, l.Released = slotNow-80, slotNow-61, true })(t, w)
			w.apply(t, fsm.Yield{From: slotNow - 60, Reason: "back to the old host"})
			w.peer("b", func(p *health.Peer) {
				p.Report.Foreign = &health.Foreign{Producer: "alice", Slot: slotNow - age, Until: slotNow + 9}
			})
		}
	}
	peer := func(id string, f func(p *health.Peer)) func(*testing.T, *world) {
		return func(_ *testing.T, w *world) { w.peer(id, f) }
	}
	for _, tc := range []struct {
		name   string
		change func(t *testing.T, w *world)
		want   []string // the beginnings of all alarms, in order
	}{
		{"healthy", func(*testing.T, *world) {}, nil},
		{"doubled here", func(_ *testing.T, w *world) { w.doubled = 2 }, []string{"critical double_signed: DOUBLED: member a saw 2 blocks"}},
		{"doubled there", peer("c", func(p *health.Peer) { p.Report.Doubled = 1 }), []string{"critical double_signed: DOUBLED: member c saw 1 blocks"}},
		{"alarm in the history", func(t *testing.T, w *world) {
			w.apply(t, fsm.RaiseAlarm{Name: "doubled", Subject: "alice", Text: "block 5"})
		}, []string{"critical alarm.doubled: DOUBLED at 2026-11-21T12:00:00.000Z: alice block 5"}},
		{"config.toml was fixed", func(t *testing.T, w *world) {
			w.apply(t, fsm.RaiseAlarm{Name: "backup", Subject: "b", Text: "the hook failed"})
			w.apply(t, fsm.RaiseAlarm{Name: "backup", Subject: "b", Text: health.BackupFilesMissing + ": backup.key"})
			w.apply(t, fsm.RaiseAlarm{Name: "config", Subject: "b", Text: health.ConfigRefused + ": line 3"})
			w.apply(t, fsm.RaiseAlarm{Name: "config", Subject: "gone", Text: health.ConfigRefused + ": line 3"})
			w.peer("b", func(p *health.Peer) { p.Report.ConfigOK = true })
		}, []string{"warning alarm.backup: BACKUP at 2026-11-21T12:00:00.000Z: b the hook failed"}},
		{"config.toml was not fixed", func(t *testing.T, w *world) {
			w.apply(t, fsm.RaiseAlarm{Name: "config", Subject: "b", Text: health.ConfigRefused + ": line 3"})
		}, []string{"warning alarm.config: CONFIG at 2026-11-21T12:00:00.000Z: b refused"}},
		{"paused before the lease begins", func(t *testing.T, w *world) {
			lease(func(l *fsm.Lease) { l.First, l.Last = slotNow+10, slotNow+14 })(t, w)
			w.peer("a", func(p *health.Peer) { p.Report.Paused = true })
		}, nil},
		{"sealed", peer("b", func(p *health.Peer) { p.Report.Sealed = "a jump of the clock" }), []string{"critical gate_sealed: the gate of member b is closed until it is restarted: a jump"}},
		{"no leader", func(_ *testing.T, w *world) { w.leader, w.leading = "", false }, []string{"warning no_leader: no raft leader is known here"}},
		{"no lease yet", lease(func(l *fsm.Lease) { *l = fsm.Lease{} }), []string{"critical no_holder: no member may sign: there was no lease yet"}},
		{"released", lease(func(l *fsm.Lease) { l.Released = true }), []string{"warning no_holder: no member may sign: a released the lease"}},
		{"used up", func(t *testing.T, w *world) {
			lease(func(l *fsm.Lease) { l.Last = slotNow - 1 })(t, w)
			w.leader, w.leading = "b", false
			for _, id := range []string{"a", "b", "c"} {
				w.unfit(id, "is not alive in gossip")
			}
			w.unfit("c", "the node is backoff: exit code 1: a long story")
		}, []string{"critical no_holder: no member may sign: the lease of a ended with slot", "info member_unfit: member a is not fit: is not alive in gossip", "info member_unfit: member b is not fit: is not alive in gossip",
			"info member_unfit: member c is not fit: the node is waiting to be started again: exit code 1: a long story"}},
		{"production goes elsewhere", func(t *testing.T, w *world) { w.apply(t, fsm.Yield{From: slotNow + 9}) }, []string{"info produced_outside: production goes to a node outside of this cluster at 2026-11-21T12:00:04.500Z"}},
		{"production is elsewhere", yielded(0), []string{"info produced_outside: production is with a node outside of this cluster since 2026-11-21T11:59:30.000Z: back to the old host"}},
		{"the other node misses our window", yielded(50), []string{"warning produced_outside: production is with a node outside of this cluster since 2026-11-21T11:59:30.000Z, and it signed nothing in our window of 2026-11-21T11:59:"}},
		{"holder restarted", lease(func(l *fsm.Lease) { l.Incarnation = strings.Repeat("0", 32) }), []string{"critical no_holder: no member may sign"}},
		{"holder unfit", func(_ *testing.T, w *world) { w.unfit("a", "disk stalled") }, []string{"warning holder_unfit: the holder a is not fit: disk stalled"}},
		{"holder paused", peer("a", func(p *health.Peer) { p.Report.Paused = true }), []string{"warning holder_paused: production is paused on the node of the holder a"}},
		{"the holder's node has paused itself", peer("a", func(p *health.Peer) {
			p.Report.Paused, p.Report.Withheld = true, "no recent votes received from others"
		}),
			[]string{"warning production_withheld: the node of the holder a has paused itself: nodeos reports: no recent votes received from others"}},
		{"finality stands", func(_ *testing.T, w *world) {
			for _, id := range []string{"a", "b", "c"} {
				w.peer(id, func(p *health.Peer) { p.Report.Finality.Stands = 95 })
			}
		}, []string{"warning finality_stands: no block has become final for 95 s: more than a third"}},
		{"a chain that has just begun", func(_ *testing.T, w *world) {
			for _, id := range []string{"a", "b", "c"} {
				w.peer(id, func(p *health.Peer) {
					p.Report.Finality.Stands, p.Report.LIB, p.Report.Head.Num = 95, 1, youngBlocks-1
				})
			}
		}, nil},
		{"finality goes on, for one that is not cut off", peer("b", func(p *health.Peer) { p.Report.Finality.Stands = 95 }), nil},
		{"our finalizer is away", func(t *testing.T, w *world) {
			for _, id := range []string{"a", "b", "c"} {
				m := w.state.Members[id]
				m.Finalizers = []string{"PUB_BLS_" + strings.Repeat(id, 80)}
				w.apply(t, fsm.PutMember{Member: m})
				w.peer(id, func(p *health.Peer) {
					p.Report.Finality = health.Finality{Key: health.KeyStart("PUB_BLS_" + strings.Repeat("c", 80)), Silent: 40, Trouble: "no CPU"}
				})
			}
			w.peer("c", func(p *health.Peer) { p.Report.Node = "starting" })
		}, []string{"warning finalizer_silent: our finalizer has not voted for 40 s, and the cluster could not make another key active: no CPU; " +
			"the active key PUB_BLS_" + strings.Repeat("c", 20) + "... is that of member c, whose node is starting; this costs no slot, " +
			"but the chain lacks our vote; that of member a can be made the active one"}},
		{"it is restarted", func(_ *testing.T, w *world) {
			for _, id := range []string{"a", "b", "c"} {
				w.peer(id, func(p *health.Peer) { p.Report.Finality = health.Finality{Key: "PUB_BLS_x", Silent: 9} })
			}
		}, nil},
		{"member gone", func(_ *testing.T, w *world) {
			w.peer("c", func(p *health.Peer) { p.Alive, p.Seen = false, now.Add(-12*time.Second) })
			w.unfit("c", "is not alive in gossip")
		}, []string{"warning member_down: member c is not alive: last heard 12 s ago", "warning no_quorum_margin: 3 of 4 members are alive: one more loss"}},
		{"two members gone", func(_ *testing.T, w *world) {
			for _, id := range []string{"b", "c"} {
				w.peer(id, func(p *health.Peer) { p.Alive, p.Seen = false, time.Time{} })
				w.unfit(id, "is not alive in gossip")
			}
			w.peer("w", func(p *health.Peer) { p.Alive = true })
		}, []string{"warning member_down: member b is not alive: no contact", "warning member_down: member c is not alive", "warning no_majority: 2 of 4 members are alive, which is no majority", "info no_standby: no fit standby"}},
		{"holder silent", func(_ *testing.T, w *world) {
			w.leader, w.leading = "b", false
			s := *w.state
			s.Lease.Holder, s.Lease.Incarnation = "b", strings.Repeat("b", 32)
			w.state = &s
			w.peer("b", func(p *health.Peer) { p.Seen = now.Add(-3 * time.Second) })
			w.unfit("b", "its last report is 3.0 s old")
		}, []string{"warning holder_silent: holder b not heard for 3 s; its range ends in 4 slots, then failover"}},
		{"holder gone", func(_ *testing.T, w *world) {
			s := *w.state
			s.Lease.Holder, s.Lease.Incarnation, s.Lease.Last = "b", strings.Repeat("b", 32), slotNow+1
			w.state = &s
			w.peer("b", func(p *health.Peer) { p.Alive, p.Seen = false, time.Time{} })
			w.unfit("b", "is not alive in gossip")
		}, []string{"warning holder_silent: holder b not heard since this manager started; its range ends in 1 slot, then failover", "warning no_quorum_margin: 3 of 4 members are alive"}},
		{"a member without a vote", func(_ *testing.T, w *world) { w.voteless = []string{"c"} }, []string{"info members_without_vote: 3 of 4 members vote, not c: the cluster survives the loss of 1 of the voters"}},
		{"unfit standby", func(_ *testing.T, w *world) { w.unfit("b", "its head is 9 slots behind") }, []string{"info member_unfit: standby b is not fit: its head is 9 slots behind"}},
		{"not in the schedule", func(t *testing.T, w *world) {
			w.apply(t, fsm.PutRound{Version: 8, Schedule: []string{"bob"}, Producers: map[string]fsm.ProducerRound{"alice": {State: fsm.NotProducing}}, Window: slotNow.Window()})
		}, []string{"warning not_scheduled: producer alice is not in the schedule"}},
		{"missed", func(t *testing.T, w *world) {
			w.apply(t, fsm.PutWindow{Window: fsm.Window{Producer: "alice", First: slotNow.WindowFirst(), Due: 12, Signed: 10, Missed: 2}})
		}, []string{"warning slots_missed: 2 of the last 24 slots were missed"}},
		{"weak fence and maintenance", func(t *testing.T, w *world) {
			m := w.state.Members["b"]
			m.Fence = "pause"
			w.apply(t, fsm.PutMember{Member: m})
			c := w.state.Cluster
			c.Maintenance = true
			w.apply(t, fsm.SetCluster{Cluster: c})
		}, []string{"warning weak_fence: member b fences by pausing", "warning maintenance: maintenance is on"}},
		{"a vote taken", func(t *testing.T, w *world) {
			yes := true
			w.voteless = []string{"b", "c"}
			w.apply(t, fsm.SetMember{ID: "c", Nonvoter: &yes})
		}, []string{"info members_without_vote: 2 of 4 members vote, not b, c: the cluster survives the loss of 0 of the voters", "info vote_taken: an operator took the vote of c: the cluster survives"}},
		{"a member in maintenance", func(t *testing.T, w *world) {
			yes := true
			w.apply(t, fsm.SetMember{ID: "b", Maintenance: &yes})
		}, []string{"info maintenance: member b is in maintenance"}},
		{"a catalogue with room", catalogued(fsm.MaxBackups-operations.CatalogueReserve, false), nil},
		{"a catalogue that fills up", catalogued(fsm.MaxBackups-operations.CatalogueReserve+1, true), []string{"warning catalogue_full: the catalogue of backups is nearly full, there is room for 63 more of 512: unpin"}},
		{"a full catalogue", catalogued(fsm.MaxBackups, false), []string{"warning catalogue_full: the catalogue of backups is full, it holds 512: no backup can be made; unpin"}},
		{"a full catalogue, and plans", catalogued(fsm.MaxBackups, true), []string{"warning catalogue_full: the catalogue of backups is full, it holds 512: no backup can be made, and these plans wait: hourly; unpin"}},
		{"a removed member that goes on", func(t *testing.T, w *world) {
			w.apply(t, fsm.RemoveMember{ID: "c", Ban: true})
		}, []string{"info removed_member_runs: member c was removed by an operator and still runs"}},
		{"two members", func(t *testing.T, w *world) {
			w.apply(t, fsm.RemoveMember{ID: "c"})
			w.apply(t, fsm.RemoveMember{ID: "w"})
		}, []string{"warning two_members: there are only two members, and neither is a majority without the other"}},
		{"one member", func(t *testing.T, w *world) {
			for _, id := range []string{"b", "c", "w"} {
				w.apply(t, fsm.RemoveMember{ID: id})
			}
		}, []string{"warning one_member: there is only one member: if it fails, production stops"}},
		{"two nodes and a witness", func(t *testing.T, w *world) { w.apply(t, fsm.RemoveMember{ID: "c"}) }, nil},
		{"no name service", func(_ *testing.T, w *world) {
			w.trouble = map[string]string{"c": "failed to resolve bp3:9060: no such host"}
			w.peer("c", func(p *health.Peer) { p.Alive, p.Seen = false, time.Time{} })
			w.unfit("c", "is not alive in gossip")
		}, []string{"warning member_down: member c is not alive: no contact since this manager started: failed to resolve bp3:9060: no such host", "warning no_quorum_margin: 3 of 4 members are alive: one more loss"}},
		{"elections without end, far apart", func(_ *testing.T, w *world) {
			w.leader, w.leading, w.elections = "", false, 30
			w.peer("c", func(p *health.Peer) { p.RTT = 262 * time.Millisecond })
		}, []string{"warning members_far_apart: the members are too far apart to keep a raft leader: the round trip to c takes 262 ms, raft.heartbeat is 300ms (elections within a minute: 30). Set raft.heartbeat and raft.election to 600ms and lease.slots to 6 in"}},
		{"far apart, and just started", func(_ *testing.T, w *world) {
			w.leader, w.leading, w.elections = "", false, 1
			w.peer("c", func(p *health.Peer) { p.RTT = 500 * time.Millisecond })
		}, []string{"warning members_far_apart: the members are too far apart to keep a raft leader: the round trip to c takes 500 ms"}},
		{"far apart, and well", func(_ *testing.T, w *world) { w.peer("c", func(p *health.Peer) { p.RTT = 262 * time.Millisecond }) }, nil},
		{"elections without end, near each other", func(_ *testing.T, w *world) { w.elections = 4 }, []string{"warning leader_flapping: the members elect leader after leader, 4 times within a minute: look for one"}},
		{"elections without end, and no ping", func(_ *testing.T, w *world) {
			w.elections = 5
			for id := range w.peers {
				w.peer(id, func(p *health.Peer) { p.RTT = 0 })
			}
		}, []string{"warning leader_flapping: the members elect leader after leader, 5 times within a minute, and answer no ping in time"}},
		{"elections that nobody can win", func(_ *testing.T, w *world) {
			w.leader, w.leading, w.elections = "", false, 9
			for _, id := range []string{"b", "c"} {
				w.peer(id, func(p *health.Peer) { p.Alive = false })
			}
		}, []string{"warning no_leader: no raft leader is known here", "info member_down: member b is not alive", "info member_down: member c is not alive"}},
		{"an election", func(_ *testing.T, w *world) { w.elections = 3 }, nil},
		{"the worst first", func(_ *testing.T, w *world) {
			w.leader, w.leading, w.doubled = "", false, 1
			w.peer("c", func(p *health.Peer) { p.Alive = false })
		}, []string{"critical double_signed: DOUBLED", "warning no_leader: no raft leader", "info member_down: member c is not alive"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			var got []string
			synctest.Test(t, func(t *testing.T) { // a look at the voters does not wait for long
				w := newWorld(t)
				tc.change(t, w)
				for _, a := range w.server(t).look().alerts() {
					got = append(got, a.Severity+" "+a.Code+": "+a.Text)
				}
			})
			if len(got) != len(tc.want) {
				t.Fatalf("%q, want %q", got, tc.want)
			}
			for i := range got {
				if !strings.HasPrefix(got[i], tc.want[i]) {
					t.Errorf("%q, want %q", got[i], tc.want[i])
				}
			}
		})
	}
}

// catalogued fills the catalogue with good backups; with plans some that are not due yet.
func catalogued(n int, plans bool) func(*testing.T, *world) {
	return func(t *testing.T, w *world) {
		s := *w.state
		s.Backups = map[string]fsm.Backup{"failed": {ID: "failed", Copies: fsm.CopiesData, Repository: "default", State: fsm.BackupExpired}}
		for i := range n {
			id := fmt.Sprint("b", i)
			s.Backups[id] = fsm.Backup{ID: id, Copies: fsm.CopiesData, Repository: "default", State: fsm.BackupDone, Ended: now.UnixMilli()}
		}
		w.state = &s
		for id, p := range map[string]fsm.Plan{"hourly": {Name: fsm.KindBackup, Task: fsm.Task{Copies: fsm.CopiesData}}, "tidy": {Name: fsm.KindSweep}, "off": {Name: fsm.KindBackup, Task: fsm.Task{Copies: fsm.CopiesData}, Disabled: true}} {
			if p.ID, p.Every = id, 3_600_000; plans {
				if _, err := w.PutPlan(t.Context(), p); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
}

// TestReason: a follower says what it can see; it does not repeat what it decided when it last led.
func TestReason(t *testing.T) {
	w := newWorld(t)
	w.leader, w.leading, w.reason = "b", false, "an old one"
	if r := w.server(t).look().reason(); r != "the lease is held" {
		t.Error(r)
	}
	s := *w.state
	s.Lease.Last = slotNow - 1
	w.state = &s
	if r := w.server(t).look().reason(); r != "the leader is about to grant it" {
		t.Error(r)
	}
	for _, id := range []string{"a", "b", "c"} {
		w.unfit(id, "is down")
	}
	if r := w.server(t).look().reason(); r != "no fit candidate" {
		t.Error(r)
	}
	w.leader, w.leading, w.reason = "a", true, "no fit candidate: a is down; b is down"
	if r := w.server(t).look().reason(); r != "no fit candidate" {
		t.Error(r)
	}
	w.leader, w.leading = "", false
	if r := w.server(t).look().reason(); r != "no leader is known that could grant it" {
		t.Error(r)
	}
}

// TestSilence: a holder that is not heard is not said to hold the lease as if all were well.
func TestSilence(t *testing.T) {
	held := func(f func(w *world, s *fsm.State)) string {
		w := newWorld(t)
		s := *w.state
		s.Lease.Holder, s.Lease.Incarnation = "b", strings.Repeat("b", 32)
		w.peer("b", func(p *health.Peer) { p.Seen = now.Add(-silent - time.Millisecond) })
		f(w, &s)
		w.state = &s
		return w.server(t).look().lease().Reason
	}
	for want, f := range map[string]func(w *world, s *fsm.State){
		"holder b not heard for 1 s; its range ends in 4 slots, then failover":                             func(*world, *fsm.State) {},
		"holder b not heard for 1 s; its range ends with this slot, then failover":                         func(_ *world, s *fsm.State) { s.Lease.Last = slotNow },
		"holder b not heard for 1 s; its range ends in 4 slots, and in maintenance there is no failover":   func(_ *world, s *fsm.State) { s.Cluster.Maintenance = true },
		"holder b not heard for 1 s; its range ends in 4 slots, and without a leader there is no failover": func(w *world, _ *fsm.State) { w.leader, w.leading = "", false },
		"the lease is held":               func(w *world, _ *fsm.State) { w.peer("b", func(p *health.Peer) { p.Seen = now.Add(-silent) }) },
		"the leader is about to grant it": func(w *world, s *fsm.State) { w.leading, w.leader, s.Lease.Last = false, "c", slotNow-1 },
	} {
		if got := held(f); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

// TestNobodyProduces: while nobody may sign, no producer is said to be producing.
func TestNobodyProduces(t *testing.T) {
	w := newWorld(t)
	if p := w.server(t).look().round().Producers[0]; p.State != fsm.ProducingNow {
		t.Errorf("%+v", p)
	}
	w.apply(t, fsm.Release{Epoch: 1, Incarnation: strings.Repeat("a", 32), Signed: slotNow - 1})
	v := w.server(t).look()
	if p := v.round().Producers[0]; p.State != fsm.NotProducing || !p.InSchedule || len(v.alarmTexts()) == 0 {
		t.Errorf("%+v, %q", p, v.alarmTexts())
	}
}

// TestVotersOnABadDisk: the status shows what was known while raft's folder does not answer.
func TestVotersOnABadDisk(t *testing.T) {
	defer func(d time.Duration) { votersWait = d }(votersWait)
	votersWait = 10 * time.Millisecond
	w := newWorld(t)
	stalled := make(chan struct{})
	w.raft, w.voteless = func() { <-stalled }, []string{"c"}
	s := w.server(t)
	if got := s.look().alarmTexts(); len(got) != 0 {
		t.Errorf("%q", got)
	}
	close(stalled)
	s.voters.mu.Lock()
	asking := s.voters.asking
	s.voters.mu.Unlock()
	if asking != nil {
		<-asking
	}
	if got := s.look().alarmTexts(); len(got) != 1 || !strings.HasPrefix(got[0], "3 of 4 members vote") {
		t.Errorf("%q", got)
	}
}
