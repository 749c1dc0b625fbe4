package status

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/chain/nodefiles"
	"roundtable/cluster/health"
	"roundtable/cluster/operations"
	"roundtable/fsm"
)

var never time.Time

func pause(r *health.Report) { r.Paused = true }

func TestProductionAlerts(t *testing.T) {
	const outside = " produced_outside: production is with a node outside of this cluster since 2026-11-21 11:59:30Z"
	yield := func(f *fixture, newestBlock chain.Slot) {
		f.State.Lease.First, f.State.Lease.Last, f.State.Lease.Released = slotNow-80, slotNow-61, true
		f.apply(fsm.Yield{From: slotNow - 60, Reason: "back to the old host"})
		foreign := &health.ForeignBlock{Producer: "alice", Slot: newestBlock, Until: slotNow + 9}
		f.report(func(r *health.Report) { r.Foreign = foreign }, "b")
	}
	run(t, map[string]func(*fixture){
		"healthy": func(f *fixture) { f.want() },
		"double signing": func(f *fixture) {
			f.Doubled = 2
			f.report(func(r *health.Report) { r.Doubled = 1 }, "c")
			f.want("critical double_signed: DOUBLED: member a saw 2 blocks", "critical double_signed: *c saw 1 blocks")
		},
		"sealed gate": func(f *fixture) {
			f.report(func(r *health.Report) { r.Sealed = "a clock jump" }, "b")
			f.want("critical gate_sealed: the gate of member b is closed until it is restarted: a clock jump")
		},
		"sealed by a second signer": func(f *fixture) {
			f.report(func(r *health.Report) { r.Sealed, r.Doubled = "block 7", 1 }, "b")
			f.want("critical *DOUBLED", "critical gate_sealed: *: another node has signed with our key, so stop that node first")
		},
		"no lease yet": func(f *fixture) {
			f.State.Lease = fsm.Lease{}
			f.want("critical no_holder: no member may sign: *; no lease has been granted yet")
		},
		"released": func(f *fixture) {
			f.State.Lease.Released = true
			f.want("warning no_holder: no member may sign: *; a released the lease")
		},
		"expired, with no candidate": func(f *fixture) {
			f.State.Lease.Last = slotNow - 11
			f.lead("b")
			f.unfit("is behind", nodes...)
			f.want("critical no_holder: no member may sign: no fit candidate; a is behind; the lease of a ended at",
				"info member_unfit: member a is not fit: is behind", "info member_unfit: member b", "info *member c")
			f.wantAge(wire.AlertNoHolder, "", 5*time.Second)
		},
		"a new leader names the other node": func(f *fixture) {
			f.State.Lease.Last = slotNow - 11
			f.Leading, f.LeaseReason, f.LeaseCause = true, "the new leader waits", 0
			f.want("critical no_holder: no member may sign: the new leader waits")
			block := health.ForeignBlock{Producer: "alice", Slot: slotNow - 1, Until: slotNow + 1}
			f.report(func(r *health.Report) { r.Foreign = &block }, "b")
			f.want("critical no_holder: no member may sign: another node produces for alice")
		},
		"holder restarted": func(f *fixture) {
			f.State.Lease.Incarnation = incarnation("0")
			f.want("critical no_holder: no member may sign")
			f.wantAge(wire.AlertNoHolder, "", 0) // not the end of its range, which is in the future
		},
		"yielding": func(f *fixture) {
			f.apply(fsm.Yield{From: slotNow + 10})
			f.want("info produced_outside: production goes to a node outside of this cluster at 2026-11-21 12:00:05Z")
		},
		"yielded": func(f *fixture) {
			yield(f, slotNow)
			f.want("info" + outside + ": back to the old host")
		},
		"yielded to a node that misses our window": func(f *fixture) {
			yield(f, slotNow-50)
			f.apply(window(slotNow.WindowFirst()-12, 12))
			f.want("critical slots_missed", "warning"+outside+", and it has missed our slots since 2026-11-21 11:59:54")
		},
		"holder unfit": func(f *fixture) {
			f.unfit("disk stalled", "a")
			f.want("warning holder_unfit: the holder a is not fit: disk stalled")
		},
		"holder paused": func(f *fixture) {
			f.report(pause, "a")
			f.want("warning holder_paused: production is paused on the node of the holder a")
			f.apply(fsm.StartOperation{
				Name: fsm.KindHandoff, Handoff: &fsm.Handoff{To: "b", When: "now"}, Deadline: now.UnixMilli() + 5000,
			})
			f.want("info holder_paused")
		},
		"paused before the lease starts": func(f *fixture) {
			f.State.Lease.First, f.State.Lease.Last = slotNow+10, slotNow+14
			f.report(pause, "a")
			f.want()
		},
		"only nodeos' own words are attributed to it": func(f *fixture) {
			const unexplained = "is paused, and nodeos has not said why yet"
			for reason, want := range map[string]string{
				"no recent votes from others":                       "has paused itself: nodeos reports: no recent votes from",
				"it is paused, and its chain shows no recent votes": unexplained,
				"no finalizer but ours votes":                       unexplained,
			} {
				f.report(func(r *health.Report) { r.Paused, r.Withheld = true, reason }, "a")
				f.want("warning production_withheld: the node of the holder a " + want)
			}
		},
		"holder silent": func(f *fixture) {
			f.hold("b")
			f.peer("b", func(p *health.Peer) { p.Seen = now.Add(-3 * time.Second) })
			f.unfit("its last report is 3.0 s old", "b")
			f.want("warning holder_silent: holder b not heard for 3 s; its range ends in 4 slots, then failover")
		},
		"holder never heard": func(f *fixture) {
			f.hold("b")
			f.State.Lease.Last = slotNow + 1
			f.down(never, "b")
			f.want("warning holder_silent: holder b not heard since this manager started; its range ends in 1 slot, then",
				"warning no_quorum_margin: 3 of 4 members are alive")
		},
		"most severe first": func(f *fixture) {
			f.lead("")
			f.Doubled = 1
			f.down(now, "c")
			f.want("critical double_signed", "warning no_leader: no raft leader is known here", "info member_down")
		},
	})
}

func (f *fixture) wantAge(code, member string, age time.Duration) {
	f.Helper()
	if got, want := f.alert(code, member).Since, wire.FormatTime(now.Add(-age)); got != want {
		f.Errorf("%s since %s, want %s", code, got, want)
	}
}

func TestMemberAlerts(t *testing.T) {
	run(t, map[string]func(*fixture){
		"one down": func(f *fixture) {
			f.down(now.Add(-12*time.Second), "c")
			f.want("warning member_down: member c is not alive: last heard 12 s ago",
				"warning no_quorum_margin: 3 of 4 members are alive: one more loss")
			f.wantAge(wire.AlertMemberDown, "c", 12*time.Second)
		},
		"two down": func(f *fixture) {
			f.down(never, "b", "c")
			f.Servers[2].Trouble = "no such host"
			f.want("warning no_majority: 2 of 4 members are alive, which is not a majority",
				"warning member_down: member b is not alive: no contact",
				"warning member_down: member c is not alive: no contact since this manager started: no such host",
				"info no_standby: no fit standby")
		},
		"just started": func(f *fixture) {
			f.Peers = map[string]health.Peer{"a": f.Peers["a"]}
			f.Uptime = startupGrace - 1
			f.want()
			f.Uptime++
			f.alert(wire.AlertMemberDown, "b")
		},
		"rebooting": func(f *fixture) {
			f.report(func(r *health.Report) { r.Leaving = true }, "b")
			f.down(now.Add(-5*time.Minute), "b")
			f.want("info member_down", "info no_quorum_margin")
			f.down(now.Add(-rebootGrace), "b")
			f.want("warning member_down", "warning no_quorum_margin")
		},
		"rolling restart": func(f *fixture) {
			f.State.Operations = []fsm.Operation{{
				ID: 99, Kind: fsm.KindRestart, Outcome: fsm.Running, Roll: &fsm.Roll{Members: []string{"b"}},
				Steps: []fsm.Step{{Name: fsm.StepRestart, Assignee: "b"}},
			}}
			f.unfit("the node is starting", "b", "c")
			f.keepFor(time.Minute)
			f.want("warning member_unfit: standby c is not fit: the node is", "warning no_standby",
				"info member_unfit: standby b")
		},
		"nofailover does not hide a broken node": func(f *fixture) {
			f.apply(fsm.SetMember{ID: "b", NoFailover: new(true)})
			f.unfit("has nofailover set", "b")
			f.want()
			f.report(func(r *health.Report) { r.Fit, r.Reason = false, "no peers" }, "b")
			f.want("info member_unfit: standby b is not fit: no peers")
		},
		"without a vote": func(f *fixture) {
			f.Servers[1].Suffrage = "nonvoter"
			f.want("info members_without_vote: 3 of 4 members vote, not b: the cluster survives the loss of 1 of the voters")
			f.Servers[2].Suffrage = "nonvoter"
			f.apply(fsm.SetMember{ID: "c", Nonvoter: new(true)})
			f.want("info members_without_vote: 2 of 4 members vote, not b, c: the cluster survives the loss of 0",
				"info vote_taken: an operator revoked the vote of c: *hint: roundtable members promote c")
		},
		"removed but running": func(f *fixture) {
			f.apply(fsm.RemoveMember{ID: "c", Ban: true})
			f.want("info removed_member_runs: member c was removed by an operator and is still running")
		},
		"too small": func(f *fixture) {
			f.remove("c")
			f.want() // two nodes and a witness
			f.remove("w")
			f.want("warning two_members: there are only two members, and neither is a majority without the other")
			f.remove("b")
			f.want("warning one_member: there is only one member: if it fails, production stops")
		},
	})
}

// keepFor advances the clock while the cluster keeps running and the alerts are evaluated every second.
func (f *fixture) keepFor(d time.Duration) {
	for end := f.Now.Add(d); f.Now.Before(end); f.Now = f.Now.Add(time.Second) {
		f.State.Lease.Last += 2
		f.State.Round.Skipped = f.slot().WindowLast() // so that no window is overdue
		f.alerts()
	}
}

func TestElectionAlerts(t *testing.T) {
	const flapping = "warning leader_flapping: the raft leader keeps changing: 4 elections within a minute"
	rtt := func(f *fixture, d time.Duration, ids ...string) {
		for _, id := range ids {
			f.peer(id, func(p *health.Peer) { p.RTT = d })
		}
	}
	run(t, map[string]func(*fixture){
		"far apart": func(f *fixture) {
			rtt(f, 262*time.Millisecond, "c")
			f.want()
			f.lead("")
			f.Elections = 1
			f.want("warning members_far_apart: the members are too far apart to keep a raft leader: " +
				"the round trip to c takes 262 ms, raft.heartbeat is 300ms (elections within a minute: 1). " +
				"Set raft.heartbeat and raft.election to 600ms and lease.slots to 6 in")
			f.lead("a")
			f.Elections = 30
			f.want("warning members_far_apart")
		},
		"far apart under one leader": func(f *fixture) {
			f.apply(window(slotNow.WindowFirst(), 6))
			f.State.History = nil
			rtt(f, 200*time.Millisecond, "b", "c")
			rtt(f, 262*time.Millisecond, "w") // a majority does not need it
			f.want("warning slots_missed: *were missed; hint")
			rtt(f, 262*time.Millisecond, "b", "c")
			f.want("warning slots_missed: *too far apart: the round trip to a majority takes 262 ms")
		},
		"flapping": func(f *fixture) {
			f.State.Cluster.FixedLease, f.Elections = true, 3
			f.want()
			f.Elections++
			f.want("info leader_flapping")
			f.keepFor(2 * time.Minute)
			f.want(flapping + ": look for a member")
			rtt(f, 0, "b", "c", "w")
			f.want(flapping + ", and the other voters do not answer pings in time")
		},
		"no quorum": func(f *fixture) {
			f.lead("")
			f.Elections = 9
			f.down(now, "b", "w")
			f.want("warning no_leader", "info member_down: member b", "info member_down: member w")
		},
	})
}

func TestFinalityAlerts(t *testing.T) {
	key := func(id string) string { return "PUB_BLS_" + strings.Repeat(id, 134) }
	finality := func(f *fixture, report health.Finality, ids ...string) {
		for _, id := range nodes {
			f.member(id, func(m *fsm.Member) { m.Finalizers = []string{key(id)} })
		}
		f.report(func(r *health.Report) { r.Finality = report }, ids...)
	}
	silent := health.Finality{Key: health.KeyStart(key("c")), Silent: 40}
	run(t, map[string]func(*fixture){
		"stalled": func(f *fixture) {
			finality(f, health.Finality{Stands: 45}, "b")
			f.want() // b is cut off
			finality(f, health.Finality{Stands: 45}, nodes...)
			f.want("warning finality_stands: no block has become final for 45 s: more than a third")
			f.wantAge(wire.AlertFinalityStands, "", 45*time.Second)
			f.report(func(r *health.Report) { r.LIB, r.Head.Num = 1, newChainBlocks-1 }, nodes...)
			f.want()
		},
		"a node that does not know our key hides nothing": func(f *fixture) {
			finality(f, silent, "b", "c")
			f.want("warning finalizer_silent: our finalizer has not voted for 40 s")
		},
		"restarting": func(f *fixture) {
			finality(f, health.Finality{Key: silent.Key, Silent: 9}, nodes...)
			f.want()
		},
		"silent": func(f *fixture) {
			finality(f, health.Finality{Key: silent.Key, Silent: 40, Trouble: "no CPU"}, nodes...)
			f.report(func(r *health.Report) { r.Node = "starting" }, "c")
			f.want("warning finalizer_silent: our finalizer has not voted for 40 s, " + // notifications cut the rest
				"and the cluster could not activate another key: no CPU; " +
				"the active key " + silent.Key + "... belongs to member c, whose node is starting; " +
				"this costs no slots, but we are not voting; the key of member a can be activated")
		},
		"an unregistered key comes with its command": func(f *fixture) {
			finality(f, health.Finality{Unregistered: health.KeySet("").With(key("a")).With(key("b"))}, nodes...)
			f.evaluator.SetProofs(map[string]string{key("a"): "SIG_BLS_a"})
			f.want(`warning finalizer_setup: member a*regfinkey '["alice","`+key("a")+`","SIG_BLS_a"]' -p alice@active`,
				"warning finalizer_setup: member b*on the host of b; hint: roundtable doctor")
		},
		"unregistered keys are not suggested": func(f *fixture) {
			finality(f, silent, nodes...)
			unregister := func(id string) {
				f.report(func(r *health.Report) { r.Finality.Unregistered = r.Finality.Unregistered.With(key(id)) }, "a")
			}
			unregister("a")
			f.want(`warning finalizer_silent*actfinkey '["alice", "`+key("b"),
				"warning finalizer_setup: member a has no registered finalizer key")
			unregister("b")
			f.want("warning finalizer_silent*we are not voting; hint: ", "warning finalizer_setup: member a",
				"warning *member b")
			if hint := f.alert(wire.AlertFinalizerSilent, "c").Hint; hint != "" {
				f.Errorf("hint %q", hint)
			}
		},
		"a member that went back in time is not suggested": func(f *fixture) {
			finality(f, silent, nodes...)
			f.report(func(r *health.Report) { r.Finality.WentBack = true }, "a")
			f.want(`warning finalizer_silent*actfinkey '["alice", "`+key("b"),
				"warning finalizer_went_back: member a went back in time, and so did its safety.dat*does not activate")
		},
		"the member that votes went back in time": func(f *fixture) {
			finality(f, health.Finality{Key: silent.Key, WentBack: true}, "c")
			f.want("warning finalizer_went_back: member c*already active")
		},
		"setup check": func(f *fixture) {
			finality(f, health.Finality{Check: health.CheckPassed}, nodes...)
			f.want()
			finality(f, health.Finality{Check: health.CheckUnknown, Problem: "timeout"}, "b")
			f.want("info finalizer_unchecked: it is unknown whether member b can switch the finalizer key: timeout")
			finality(f, health.Finality{Check: health.CheckFailed, Problem: "no CPU"}, nodes...)
			f.want("warning finalizer_setup: the cluster cannot switch the finalizer key: no CPU (seen by a, b, c)")
			finality(f, health.Finality{Check: health.CheckPassed, Problem: "a key of active"}, nodes...)
			if a := f.alert(wire.AlertFinalizerKeyExposed, ""); !strings.Contains(a.Text, "(seen by a, b, c)") {
				f.Errorf("text %q", a.Text)
			}
		},
	})
}

func TestWatchdogAlerts(t *testing.T) {
	watch := func(f *fixture, w health.WatchdogReport, ids ...string) {
		f.report(func(r *health.Report) { r.Watch = w }, ids...)
	}
	space := func(f *fixture, id string, r health.LowSpace) {
		watch(f, health.WatchdogReport{Rooms: []health.LowSpace{r}}, id)
	}
	run(t, map[string]func(*fixture){
		"no blocks": func(f *fixture) {
			watch(f, health.WatchdogReport{Behind: 120, Tried: 3, Restarted: true}, "b")
			watch(f, health.WatchdogReport{Behind: 8}, "c")
			f.want("warning node_without_blocks: the node of member b has received no block for 2 min although the "+
				"chain is advancing; its peers were reconnected 3 times; it was restarted once", "info *c*for 8 s")
		},
		"chain stalled": func(f *fixture) {
			watch(f, health.WatchdogReport{Still: 2400}, "a")
			f.want() // b and c have newer blocks
			watch(f, health.WatchdogReport{Still: 2400}, nodes...)
			f.want("warning chain_stands: no node has received a block for 40 min*hint: roundtable members")
		},
		"disk filling": func(f *fixture) {
			space(f, "a", health.LowSpace{Dir: "/data", Left: 30 << 10, Full: 3*86400 + 5})
			f.want("warning disk_full: the disk with /data of member a will be full in 3 d: 30.0 GiB are left until")
		},
		"a full disk becomes critical only on the holder": func(f *fixture) {
			space(f, "a", health.LowSpace{Dir: "/data", Tight: true})
			space(f, "b", health.LowSpace{Dir: "/data", Tight: true})
			f.want("warning disk_full: the disk with /data of member a is nearly full", "warning disk_full*member b")
			f.keepFor(10 * time.Minute)
			f.want("critical disk_full*member a", "warning disk_full*member b")
		},
		"a tight state database on the holder becomes critical": func(f *fixture) {
			space(f, "a", health.LowSpace{Left: 300, Size: 16384, Tight: true})
			space(f, "b", health.LowSpace{Left: 299, Size: 16384, Tight: true})
			f.keepFor(10 * time.Minute)
			f.want("critical state_full: the state database of member a")
		},
		"a tight state database comes before a smaller one": func(f *fixture) {
			space(f, "b", health.LowSpace{Left: 300, Size: 16384, Tight: true})
			space(f, "c", health.LowSpace{Left: 200, Size: 4096})
			f.want("* state_full: the state database of member b")
		},
		"only the fullest state database": func(f *fixture) {
			space(f, "b", health.LowSpace{Left: 900, Size: 16384})
			space(f, "c", health.LowSpace{Left: 800, Size: 16384})
			f.want("warning state_full: the state database of member c is nearly full: 800 MiB are left*" +
				"echo chain-state-db-size-mb = 20480) | roundtable config set --overlay - --wait")
		},
		"a node that waits rather than lose its history": func(f *fixture) {
			h := nodefiles.HistoryReport{Folder: "/data/snapshots", History: nodefiles.History{
				Kinds: nodefiles.StateHistory | nodefiles.Traces, Fit: nodefiles.BlockRange{From: 10, To: 117},
			}}
			watch(f, health.WatchdogReport{History: h}, "b")
			f.want("warning snapshot_needed: the node of member b*state history and traces*from 10 to 117*/data/snapshots")
			h.Rejected = true
			watch(f, health.WatchdogReport{History: h}, "b")
			f.want("warning snapshot_needed: *spring-util")
			watch(f, health.WatchdogReport{History: nodefiles.HistoryReport{History: h.History}}, "b")
			f.want()
		},
		"data set aside": func(f *fixture) {
			kept := health.RetainedData{Folders: 1, Dir: "/aside/7", What: "state history", MiB: 900}
			watch(f, health.WatchdogReport{Kept: kept}, "b")
			f.want("warning data_set_aside: member b has set aside state history*900 MiB in /aside/7")
			blocks := health.WatchdogReport{Kept: health.RetainedData{Folders: 1, Dir: "/aside/7", What: "blocks", MiB: 9}}
			watch(f, blocks, "b")
			f.want("info data_set_aside")
			blocks.History.Kinds = nodefiles.Traces
			watch(f, blocks, "b")
			f.want("warning data_set_aside")
			watch(f, health.WatchdogReport{}, "b")
			f.want()
		},
	})
}

func TestRoundAlerts(t *testing.T) {
	run(t, map[string]func(*fixture){
		"not scheduled": func(f *fixture) {
			f.schedule(fsm.NotProducing, "bob")
			f.want("warning not_scheduled: producer alice is not in the schedule")
		},
		"not registered": func(f *fixture) {
			f.report(func(r *health.Report) { r.Signing.Unregistered = []string{"alice"} }, "b")
			f.want("warning not_registered: producer alice is not registered*regproducer")
			f.report(func(r *health.Report) { r.Signing.Unregistered = nil }, "b")
			f.want()
		},
		"missed slots name the last refusal": func(f *fixture) {
			f.apply(window(slotNow.WindowFirst(), 2))
			for id, age := range map[string]time.Duration{"a": time.Minute, "b": time.Second, "c": 2 * time.Hour} {
				refusal := health.Refusal{Reason: "signer_error", Detail: "locked on " + id, At: now.Add(-age).UnixMilli()}
				f.report(func(r *health.Report) { r.Signing.Refusal = refusal }, id)
			}
			f.want("warning slots_missed: 2 of the last 24 *: b could not sign; locked on b; hint")
		},
		"the end of a lease explains no missed slot": func(f *fixture) {
			f.apply(window(slotNow.WindowFirst(), 2))
			f.State.History = nil
			refuse := func(reason string) {
				f.report(func(r *health.Report) { r.Signing.Refusal = health.Refusal{Reason: reason, At: now.UnixMilli()} }, "a")
			}
			refuse("no_lease")
			f.want("info slots_missed: *were missed; hint")
			refuse("out_of_range")
			f.want("warning slots_missed: *were missed: a could not sign; it could not extend its lease in time")
			f.State.Lease.Last = slotNow - 11
			f.at(6)
			f.want("critical no_holder", "warning slots_missed: *were missed: no member could take over from a")
		},
		"an outage that is over stays a warning after a yield": func(f *fixture) {
			first := slotNow.WindowFirst() - 120
			f.State.Round.Windows = []fsm.Window{
				window(first, 12).Window, window(first+12, 12).Window, window(first+24, 12).Window, window(first+36, 0).Window,
			}
			f.State.Lease.Released, f.State.Yielded = true, &fsm.Yielded{From: slotNow}
			if got := f.alert(wire.AlertSlotsMissed, "").Severity; got != wire.Warning {
				f.Errorf("got the severity %s, want %s", got, wire.Warning)
			}
		},
		"missed slots age": func(f *fixture) {
			miss := func(each int, age time.Duration) {
				first := slotNow.WindowFirst() - chain.Slot(age/(500*time.Millisecond))
				f.State.Round.Windows = []fsm.Window{
					window(first, each).Window, window(first+12, each).Window, window(first+24, each).Window,
				}
			}
			miss(3, time.Minute)
			f.want("warning slots_missed")
			miss(12, time.Minute)
			f.want("critical slots_missed") // although the lease has moved since
			f.apply(window(slotNow.WindowFirst()-12, 0))
			f.want("warning slots_missed")
			miss(12, 20*time.Minute)
			f.want("info slots_missed")
			miss(3, 7*day)
			f.want()
		},
	})
}

func TestSettingAlerts(t *testing.T) {
	run(t, map[string]func(*fixture){
		"cluster in maintenance": func(f *fixture) {
			f.Now = now.Add(-time.Hour)
			f.apply(fsm.PatchCluster{Maintenance: new(true)})
			f.Now = now
			f.apply(fsm.PatchCluster{Slots: new(uint64(5))})
			f.want("warning maintenance: maintenance is on: automatic failover is OFF")
			f.wantAge(wire.AlertMaintenance, "", time.Hour)
		},
		"member in maintenance": func(f *fixture) {
			f.apply(fsm.SetMember{ID: "b", Maintenance: new(true)})
			f.unfit("is in maintenance", "b")
			f.want("info maintenance: member b is in maintenance")
		},
		"node stopped for maintenance": func(f *fixture) {
			f.apply(fsm.SetMember{ID: "b", Maintenance: new(true)})
			f.unfit("is in maintenance", "b")
			f.report(func(r *health.Report) { r.Node = "stopped" }, "b")
			if a := f.alert(wire.AlertMaintenance, "b"); !strings.Contains(a.Text, "roundtable node start b") || a.Hint != "" {
				f.Errorf("got %q and the hint %q, want only the advice to start the node after the work", a.Text, a.Hint)
			}
		},
		"certificate": func(f *fixture) {
			const prefix = " certificate_ends: the certificate of member a"
			f.CertificateEnds = now.Add(60 * day)
			f.want()
			f.CertificateEnds = now.Add(19 * day)
			f.want("warning" + prefix + " expires in 19 d: it has not been renewed yet")
			f.CertificateEnds = now.Add(-time.Hour)
			f.want("critical" + prefix + " expired at 2026-11-21 11:00:00Z, so the other members reject it*certificate renew")
			f.CertificateEnds, f.CertificateProblem = now.Add(day), "no CA key"
			f.want("critical" + prefix + " expires in 1 d: no CA key")
			f.CertificateEnds = now.Add(60 * day)
			f.want("warning" + prefix + ": no CA key")
		},
	})
}

func TestCatalogueAlerts(t *testing.T) {
	f := newFixture(t, BackupRule())
	fill := func(n int) {
		f.State.Backups = map[string]fsm.Backup{"old": {ID: "old", State: fsm.BackupExpired}}
		for i := range n {
			id := fmt.Sprint("b", i)
			f.State.Backups[id] = fsm.Backup{ID: id, State: fsm.BackupDone, Ended: now.UnixMilli()}
		}
	}
	fill(fsm.MaxBackups - operations.CatalogueReserve)
	f.want()
	fill(fsm.MaxBackups - operations.CatalogueReserve + 1)
	f.want("warning catalogue_full: the backup catalog is nearly full, there is room for 63 more of 512: unpin")
	fill(fsm.MaxBackups)
	f.want("warning catalogue_full: the backup catalog is full, it holds 512: no backup can be made; unpin")
	f.State.Plans = map[string]fsm.Plan{
		"hourly": {Name: fsm.KindBackup}, "tidy": {Name: fsm.KindSweep}, "off": {Name: fsm.KindBackup, Disabled: true},
	}
	f.want("warning catalogue_full*no backup can be made, and these plans are waiting: hourly; unpin")
}

func TestAPlanThatIsAheadOfTheChainIsLate(t *testing.T) {
	f := newFixture(t, BackupRule()) // the head is block 1000
	plan := fsm.Plan{ID: "tidy", Name: fsm.KindSweep, Blocks: 500, FiredAt: 1500, DueBlock: 2000}
	f.State.Plans = map[string]fsm.Plan{plan.ID: plan}
	f.want()

	plan.FiredAt = 5000
	plan.DueBlock = 5500
	f.State.Plans[plan.ID] = plan
	f.want("warning plan_late*is ahead of the chain: it has reached block 5000, but the chain is back at block 1000")
}

func TestBackupFailureOutlivesItsCatalogueEntry(t *testing.T) {
	s := fsm.New()
	s.Backups = map[string]fsm.Backup{
		"good": {ID: "good", Copies: fsm.CopiesData, Repository: "main", State: fsm.BackupDone, Ended: 1000},
	}
	fail := func(id uint64, repository string, ended int64) {
		s.Operations = append(s.Operations, fsm.Operation{
			ID: id, Kind: fsm.KindBackup, Outcome: fsm.Failed, Reason: "the disk is full", Ended: ended,
			Task: &fsm.Task{Copies: fsm.CopiesData, Repository: repository, Backup: "bad"},
		})
	}
	fail(1, "main", 900)
	fail(2, "a typo", 2000)
	if got := BackupSummaries(s, 3000); len(got) != 1 || got[0].Failed != "" {
		t.Errorf("%+v", got[0])
	}
	fail(3, "main", 2000)
	if got := BackupSummaries(s, 3000)[0]; got.Failed != "bad" || got.Fault != "the disk is full" || got.Operation != "3" {
		t.Errorf("%+v", got)
	}
}
