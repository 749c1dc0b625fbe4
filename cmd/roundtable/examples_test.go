package main

import (
	"fmt"
	"strings"

	"roundtable/api/wire"
	"roundtable/fsm"
)

func exampleMembers() []wire.Member {
	members := []wire.Member{}
	for i, id := range []string{"a", "b", "c", "w"} {
		m := wire.Member{
			ID: id, Role: wire.RoleStandby, Alive: true, Fit: true, Node: "running",
			Head: wire.Block{Num: 1000200, Slot: 1710000000}, LIB: 1000198, Peers: 2, Paused: true,
			ClockOffsetMs: int64(i), Fence: "gate", Version: "v0.1.0", NodeVersion: "v1.2.2", EntryVersion: 1,
			API: "http://" + id + ":9080", Raft: id + ":9070", P2P: id + ":9876",
			Started: "2026-11-21T11:00:00.000Z", Finalizer: wire.FinalizerStandby,
		}
		members = append(members, m)
	}
	hash := strings.Repeat("0123456789abcdef", 4)
	members[0].Home = &wire.Home{Tag: "v1.2.3", RunsTag: "v1.2.2", RunsConfig: hash}
	members[1].Home = &wire.Home{RunsTag: "v1.2.3", RunsConfig: hash, Offers: "fedcba9876543210"}
	members[2].Home = &wire.Home{RunsTag: "genesis", RunsConfig: hash, Offers: "fedcba9876543210", Refused: "fedcba9876543210"}
	members[0].Role, members[0].Leader, members[0].Paused = wire.RoleHolder, true, false
	members[1].Finalizer, members[1].LastVoteAt = wire.FinalizerActive, "2026-11-21T11:59:58.500Z"
	members[3].Finalizer = wire.FinalizerNone
	w := &members[3]
	w.Role, w.Node, w.Fit, w.Reason, w.Head, w.LIB, w.Peers, w.NodeVersion, w.Fence, w.P2P, w.Paused = wire.RoleWitness,
		"none", false, "is a witness: it has no node", wire.Block{}, 0, 0, "", "", "", false
	return members
}

func exampleOperation() wire.Operation {
	return wire.Operation{
		ID: "123", Kind: "handoff", From: "a", To: "b", When: "safe", By: "c", Outcome: fsm.Running, Step: fsm.StepStop,
		Percent: 40, Message: "stop at a", Started: "2026-11-21T12:00:00.000Z", Seconds: 1.25,
		Steps: []wire.Step{
			{Name: fsm.StepValidate, Since: "2026-11-21T12:00:00.000Z", Seconds: 0.004},
			{Name: fsm.StepAwait, Assignee: "a", Since: "2026-11-21T12:00:00.004Z", Seconds: 1.2},
			{Name: fsm.StepStop, Assignee: "a", Since: "2026-11-21T12:00:01.204Z", Seconds: 0.046},
		},
	}
}

func doneOperation() wire.Operation {
	o := exampleOperation()
	o.Outcome, o.Step, o.Ended, o.Percent, o.Message = fsm.Done, "", "2026-11-21T12:00:01.250Z", 100, "done"
	return o
}

func exampleOverview() wire.Overview {
	return wire.Overview{
		Cluster: "demo", Producers: []string{"alice"}, Member: "a", At: "2026-11-21T12:00:00.000Z", Index: 70,
		Alarms: []string{}, Leader: "a", Term: 3,
		Production: wire.Production{Verdict: wire.VerdictProducing, Text: "Producing on a."},
		Lease: wire.Lease{Epoch: 5, Holder: "a", First: 1709999000, FirstAt: "2026-11-21T11:51:40.000Z", Last: 1710000004,
			LastAt: "2026-11-21T12:00:02.000Z", Slot: 1710000000, SlotsLeft: 4, Reason: "the lease is held"},
		Round: wire.Round{
			Version: 7, Schedule: []string{"alice"}, Window: 142500000, WindowFirst: 1710000000, WindowFirstAt: "2026-11-21T12:00:00.000Z",
			Producers: []wire.ProducerRound{{Producer: "alice", State: fsm.ProducingNow, InSchedule: true}},
			Windows: []wire.Window{
				{Producer: "alice", First: 1709999988, FirstAt: "2026-11-21T11:59:54.000Z", Due: 12, Signed: 12, Slots: "ssssssssssss"},
				{Producer: "alice", First: 1709999976, FirstAt: "2026-11-21T11:59:48.000Z", Due: 12, Signed: 11, Missed: 1, Slots: "ssssssssssms"},
			},
			Due: 24, Signed: 23, Missed: 1,
			Now:  &wire.Turn{Producer: "alice", First: 1710000000, FirstAt: "2026-11-21T12:00:00.000Z", Slot: 8, Ours: true},
			Next: &wire.Turn{Producer: "alice", First: 1710000252, FirstAt: "2026-11-21T12:02:06.000Z", Seconds: 122.4, Ours: true},
			Current: &wire.Window{
				Producer: "alice", First: 1710000000, FirstAt: "2026-11-21T12:00:00.000Z", Due: 12, Signed: 7, Slots: "sssssss.....",
			},
			Day: wire.Total{Due: 8228, Signed: 8224, Missed: 4}, Week: wire.Total{Due: 57600, Signed: 57596, Missed: 4},
			Month: wire.Total{Due: 57600, Signed: 57596, Missed: 4},
		},
		Members: exampleMembers(), Operations: []wire.Operation{},
		Finality: &wire.Finality{State: wire.FinalizerActive, Member: "b", Key: "PUB_BLS_b", LastVoteAt: "2026-11-21T11:59:58.500Z"},
	}
}

func troubledOverview() wire.Overview {
	o := exampleOverview()
	o.Alarms = []string{"member c is not alive: last heard 12 s ago", "standby b is not fit: its head is 9 slots behind",
		"no fit standby: if the holder fails, production stops", "an\x1b[31m escape", "5", "6", "7", "8"}
	for _, text := range o.Alarms {
		o.Alerts = append(o.Alerts, wire.Alert{Code: "alarm", Severity: wire.Warning, Text: text})
	}
	o.Operations = []wire.Operation{exampleOperation()}
	o.Members[1].Fit, o.Members[1].Reason, o.Members[1].Lag = false, "its head is 9 slots behind", 9
	o.Members[1].Node = "backoff"
	o.Members[1].Reason = "the node is waiting to be started again: exit code 1: 3190000 block_validate_exception"
	o.Members[2].Alive, o.Members[2].Fit, o.Members[2].Reason = false, false, "is not alive in gossip"
	return o
}

// noHolderOverview has an expired lease, which has cost slots.
func noHolderOverview() wire.Overview {
	o := exampleOverview()
	o.Alerts = []wire.Alert{{Code: wire.AlertNoHolder, Severity: wire.Critical, Text: "no member may sign"}}
	o.Production = wire.Production{
		Verdict: wire.VerdictOut, Text: "Not producing.", Since: "2026-11-21T11:57:54.000Z", Missed: 12,
	}
	o.Lease.SlotsLeft, o.Lease.Reason = -2, "the leader is about to grant it"
	o.Round.Windows, o.Round.Due, o.Round.Signed, o.Round.Missed = nil, 0, 0, 0
	o.Round.Schedule = strings.Fields("alice b c d e f g h i j k l m n o p q r s t u")
	o.Round.Now, o.Round.Current = &wire.Turn{Producer: "restq", Slot: 5}, nil
	o.Round.Next.Seconds, o.Round.Next.FirstAt = 16.6, "2026-11-21T12:00:17.000Z"
	return o
}

// alarmingOverview has two alerts and the figures of a real cluster.
func alarmingOverview() wire.Overview {
	o := exampleOverview()
	o.Cluster, o.Producers = "mainnet-eu", []string{"eosblockprod"}
	o.Members = o.Members[:3]
	for i := range o.Members {
		m := &o.Members[i]
		m.ID, m.Head.Num, m.LIB, m.Peers = fmt.Sprintf("m%d", i+1), 412345678, 412345670, 25
	}
	o.Leader, o.Member, o.Lease.Holder = "m1", "m1", "m1"
	o.Members[1].Fit, o.Members[1].Reason, o.Members[1].Lag, o.Members[1].ClockOffsetMs = false, "its head is 120 slots behind", 120, -1234
	o.Members[2].Alive, o.Members[2].Fit, o.Members[2].Reason = false, false, "is not alive in gossip"
	o.Alerts = []wire.Alert{
		{Code: "member_down", Severity: wire.Critical, Member: "m3", Text: "member m3 is not alive: last heard 12 s ago"},
		{
			Code: wire.AlertMemberUnfit, Severity: wire.Warning, Member: "m2",
			Text: "standby m2 is not fit: its head is 120 slots behind the best one, and it catches up slowly", Hint: "roundtable members show m2",
		},
	}
	o.Operations = []wire.Operation{exampleOperation()}
	return o
}

// exampleUpgrade returns the successive states of an upgrade.
func exampleUpgrade() []any {
	at := func(s string) string { return "2026-11-21T12:00:" + s + "Z" }
	o := wire.Operation{
		ID: "70", Kind: fsm.KindUpgrade, Tag: "v1.2.3", Undo: wire.UndoMember, Members: []string{"a", "b", "m10"},
		Limit: "10m0s", By: "c", Actor: "token:ops", Outcome: fsm.Running, Started: at("00.000"),
	}
	step := func(percent int, message string, steps ...wire.Step) any {
		o.Percent, o.Message, o.Steps = percent, message, steps
		o.Step = steps[len(steps)-1].Name
		return o
	}
	validate := wire.Step{Name: fsm.StepValidate, Since: at("00.000"), Seconds: 0.01}
	staging := wire.Step{
		Name: fsm.StepStage, Since: at("00.010"), Seconds: 4, Parts: []wire.Part{
			{Member: "a", Percent: 100, Ended: at("01.000"), Text: "sha256 ab12"}, {Member: "b", Percent: 45, Text: "11 of 24 MB"}, {Member: "m10"},
		},
	}
	staged := staging
	staged.Parts = []wire.Part{staging.Parts[0], {Member: "b", Percent: 100, Ended: at("04.000"), Text: "sha256 ab12"},
		{Member: "m10", Percent: 100, Ended: at("03.000"), Text: "it was there"}}
	list := []any{step(0, "validate", validate), step(12, "stage: a: sha256 ab12; b: 45 %, 11 of 24 MB; m10", validate, staging)}
	working := wire.Step{Name: fsm.StepSwitch, Assignee: "b", Since: at("04.010"), Seconds: 9,
		Parts: []wire.Part{{Member: "b", Percent: 40, Text: "syncing, head 12 slots behind"}}}
	list = append(list, step(35, "switch b: syncing, head 12 slots behind (1 of 3)", validate, staged, working))
	worked := working
	worked.Parts = []wire.Part{{Member: "b", Percent: 100, Ended: at("13.000")}}
	handing := wire.Step{Name: fsm.StepHandOver, Since: at("13.010")}
	o.Done = []string{"b"}
	list = append(list, step(50, "hand over: from a to b, await window (1 of 3 done)", validate, staged, worked, handing))
	o.Done, o.Outcome, o.Ended, o.Seconds = []string{"b", "m10", "a"}, fsm.Done, at("21.000"), 21
	last := step(100, "done", validate, staged, worked, handing).(wire.Operation)
	last.Step = ""
	return append(list, last)
}

func failedUpgrade() wire.Operation {
	o := exampleUpgrade()[4].(wire.Operation)
	o.Outcome, o.Percent, o.Reason, o.Fault = fsm.Failed, 50,
		"m10: it ended at once: exit code 1; rolled back: m10; done: b", "m10: it ended at once: exit code 1"
	o.Done, o.Undone, o.Message = []string{"b"}, []string{"m10"}, "failed: "+o.Reason
	o.Steps = append(o.Steps[:3:3], wire.Step{
		Name: fsm.StepSwitch, Assignee: "m10", Since: "2026-11-21T12:00:13.010Z", Seconds: 2,
		Parts: []wire.Part{{Member: "m10", Fault: "it ended at once: exit code 1", Ended: "2026-11-21T12:00:15.000Z"}},
	},
		wire.Step{Name: fsm.StepUndo, Assignee: "m10", Since: "2026-11-21T12:00:15.010Z", Seconds: 6,
			Parts: []wire.Part{{Member: "m10", Percent: 100, Text: "back on v1.2.2", Ended: "2026-11-21T12:00:21.000Z"}}})
	return o
}

const (
	exampleID = "20261121-033000-1a2b3c4d"
	otherID   = "20261120-033000-00aa11bb"
)

func exampleBackup() wire.Backup {
	return wire.Backup{
		ID: exampleID, Kind: "data", Repository: "default", State: fsm.BackupDone, Member: "b", Operation: "70",
		Plan: "nightly", Created: "2026-11-21T03:30:00.000Z", Ended: "2026-11-21T03:41:30.000Z",
		Seconds: 690, ChainID: strings.Repeat("c", 64), First: 1, Head: 412345678, HeadID: strings.Repeat("d", 64),
		HeadAt: "2026-11-21T03:29:59.500Z", LIB: 412345670, NodeVersion: "v1.2.2",
		Files: 212, Size: 120_000_000_000, Data: 34_500_000_000, Stored: 812_000_000, Manifest: strings.Repeat("e", 64),
		Verified: "2026-11-21T06:00:00.000Z", Trial: true,
		Expires: "2026-12-21T03:41:30.000Z",
	}
}

func exampleBackups() []wire.Backup {
	running := wire.Backup{ID: "20261121-115900-77777777", Kind: "snapshot", Repository: "far", State: fsm.BackupRunning,
		Member: "c", Created: "2026-11-21T11:59:00.000Z", Seconds: 60}
	damaged, failed, pinned := exampleBackup(), exampleBackup(), exampleBackup()
	damaged.ID, damaged.State, damaged.Fault, damaged.Verified, damaged.Expires = "20261121-033000-dddddddd",
		fsm.BackupDamaged, "pack 3 has other bytes", "", ""
	failed = wire.Backup{ID: "20261121-033000-ffffffff", Kind: "data", Repository: "default", State: fsm.BackupFailed,
		Created: failed.Created, Fault: "no space left"}
	pinned.ID, pinned.Pinned, pinned.Trial, pinned.Suspect = otherID, true, false, true
	return []wire.Backup{running, exampleBackup(), damaged, failed, pinned}
}

// examplePlan is a plan whose last firing failed.
func examplePlan() wire.Plan {
	return wire.Plan{
		ID: "nightly", Action: "backup", Kind: "data", Repository: "default", Keep: "30d", Limit: "6h", Cron: "30 3 * * *",
		Jitter: "20m", Blackout: "30s", Missed: wire.CatchUp, Late: "2h", Tries: 2,
		Due: "2026-11-22T03:30:00.000Z", Fired: "2026-11-21T03:34:12.000Z", Operation: "70", Outcome: fsm.Failed,
		Reason: "b: the bucket is not there", Try: 2, Count: 12, Skipped: 1, Why: "no standby was fit",
		Waits: "restart 69 goes first", Actor: "token:alice",
	}
}

// exampleTask returns the successive states of a backup operation.
func exampleTask() []any {
	at := func(s string) string { return "2026-11-21T12:00:" + s + "Z" }
	o := wire.Operation{
		ID: "71", Kind: "backup", By: "a", Actor: "local:0", Outcome: fsm.Running, Started: at("00.000"),
		Repository: "default", Copies: "data", Backup: exampleID, Limit: "6h", Keep: "30d", Deadline: "2026-11-21T18:00:00.000Z",
	}
	steps := []wire.Step{
		{Name: fsm.StepValidate, Since: at("00.000"), Seconds: 1},
		{Name: fsm.StepPrepare, Assignee: "b", Since: at("01.000"), Seconds: 4,
			Parts: []wire.Part{{Member: "b", Percent: 25, Text: "1.2 of 4.8 GB"}}},
		{Name: fsm.StepCopy, Assignee: "b", Since: at("05.000"), Seconds: 2,
			Parts: []wire.Part{{Member: "b", Percent: 10, Text: "the node is stopped"}}},
		{Name: fsm.StepStore, Assignee: "b", Since: at("07.000"), Seconds: 3,
			Parts: []wire.Part{{Member: "b", Percent: 50, Text: "reading back, 300 of 600 MB"}}},
	}
	done := func(s wire.Step, text string) wire.Step {
		s.Parts = []wire.Part{{Member: "b", Percent: 100, Text: text, Ended: s.Since}}
		return s
	}
	state := func(percent int, message string, steps ...wire.Step) any {
		v := o
		v.Percent, v.Message, v.Steps, v.Step, v.Seconds = percent, message, steps, steps[len(steps)-1].Name, float64(len(steps))
		if len(steps) > 1 {
			v.Member, v.Why = "b", "production needs it least among b, c: a holds the lease"
		}
		return v
	}
	prepared, copied, stored := done(steps[1], ""), done(steps[2], "the node was down for 1.8 s"), done(steps[3], "812 MB stored, 34.5 GB")
	last := state(100, "done", steps[0], prepared, copied, stored).(wire.Operation)
	last.Outcome, last.Step, last.Ended, last.Seconds = fsm.Done, "", at("10.000"), 10
	return []any{
		state(0, "validate", steps[0]), state(10, "prepare b: 1.2 of 4.8 GB", steps[:2]...),
		state(42, "copy b: the node is stopped", steps[0], prepared, steps[2]),
		state(80, "store b: reading back, 300 of 600 MB", steps[0], prepared, copied, steps[3]), last,
	}
}

// exampleHistory is newest first, like the API's. Two events share an index.
func exampleHistory() []wire.Event {
	return []wire.Event{
		{Index: 71, At: "2026-11-21T11:59:30.000Z", Kind: "operation.failed", By: "a", Actor: "token:ops", Subject: "b",
			Text: "handoff 60: b did not produce"},
		{Index: 70, At: "2026-11-21T11:59:00.000Z", Kind: "operation.done", By: "a", Subject: "b", Text: "handoff 60"},
		{Index: 70, At: "2026-11-21T11:59:00.000Z", Kind: "lease.granted", By: "a", Subject: "b", Text: "epoch 5, an\x1b[31m escape"},
		{Index: 3, At: "2026-11-21T10:00:00.000Z", Kind: "cluster.set", By: "a"},
	}
}
