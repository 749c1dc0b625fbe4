package fsm

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"roundtable/chain"
)

var freeze = flag.Bool("freeze", false, "write the log of the newest entry version anew: only while no program of it was released")

// TestEveryVersionStaysReadable reads the log and the raft snapshot of each entry version, as its program wrote them.
// testdata/v1.log has every kind, accepted and refused, v1.answers the results, and v1.snapshot the final state. These
// files are frozen: later programs must read them and get the same results and the same state. If this test fails, the
// program is wrong, not the files. Only the wording of refusals may change: see byRule.
func TestEveryVersionStaysReadable(t *testing.T) {
	for version := uint32(1); version <= EntryVersion; version++ {
		if testing.Short() && version != 1 && version != EntryVersion {
			continue // the suite "core" reads all
		}
		t.Run(fmt.Sprint("v", version), func(t *testing.T) { readForEver(t, version) })
	}
}

// TestRecoveredStateStaysReadable covers the state that a recovery writes, which no entry produces.
func TestRecoveredStateStaysReadable(t *testing.T) {
	frozen := testdata(t, "v2.recovered.snapshot")
	s, err := Unmarshal(frozen)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(bytesOf(t, s), frozen) || !s.Lease.Fenced() || len(s.Lost) != 1 {
		t.Fatalf("read as\n%s\nand was\n%s", bytesOf(t, s), frozen)
	}
}

// TestFreeze writes the log of the newest version: a walk from the beginning, with keys and actors, some of them repeated.
func TestFreeze(t *testing.T) {
	if !*freeze {
		t.Skip("-freeze writes it")
	}
	var log, answers bytes.Buffer
	w := newTaskWalk(t, 7)
	w.machine = newMachine(New(), nil)
	put := func(e Entry) {
		raw, err := Encode(e)
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(&log, "%s\n", raw)
		next, r := w.live.Apply(Entry{Index: w.live.Index + 1, At: e.At, By: e.By, Key: e.Key, Actor: e.Actor, Command: e.Command})
		answer := "ok"
		if f := refusal(r); f != nil {
			answer = f.Rule
		}
		fmt.Fprintln(&answers, r.Index, answer)
		w.apply(t, e)
		if w.live.Index != next.Index {
			t.Fatal("another entry was applied")
		}
	}
	birth := []Command{SetCluster{Cluster{Name: "demo", Producers: []string{"alice", "bob"}, Slots: DefaultSlots}}}
	for _, id := range []string{"a", "b", "c"} {
		birth = append(birth, PutMember{member(id, 0)})
	}
	witness := member("w", 0)
	witness.Witness = true
	birth = append(birth, PutMember{witness}, grantOf(1, "a", inc("a", 0), 100, 107, "the first fit candidate"), PutHome{"b", NodeReport{Tag: "v1.0.0", Config: "c1"}}, restart("b"), CancelOperation{ID: 8})
	birth = append(birth, SetSnapshotPause{}, SetSnapshotPause{Long: true}, SetSnapshotPause{End: true},
		StartOperation{Name: KindRestart, Strict: true}, ReportOperation{ID: 8, Number: 1, Deadline: 1})
	for i, c := range birth {
		put(Entry{At: int64(1000 * (i + 1)), By: "a", Command: c})
	}
	script := func(lines ...string) {
		for _, line := range lines {
			put(parseScriptLine(t, w.live, line))
		}
	}
	start := func(c Command, lines ...string) {
		put(stamp(w.live, c))
		script(lines...)
	}
	start(startBackup("s1", func(t *Task) { t.Keep = 86_400_000 }), made...)
	start(startBackup("s2", ofChain, avoid("c")), "snapshot b", "ok b", "store b", "ok b", "done")
	start(PutPlan{planned(func(p *Plan) { p.Due = int64(w.live.Index)*1000 + 500 })})
	start(fires(func(c *FirePlan) {
		c.Due = w.live.Plans["nightly"].Due
		c.Next = c.Due + 1000
		c.Start.Deadline = c.Due + 90_000
	}), "prepare c", "bad c no room", "failed c: no room")
	start(change(again(0), func(c *FirePlan) { c.Due = w.live.Plans["nightly"].Due; c.Start.Deadline = c.Due + 90_000 }), "prepare b", "ok b", "copy b", "cancel", "bad b canceled", "canceled by an operator")
	start(RemovePlan{"nightly"})
	start(change(startTask(KindRestore, func(t *Task) { t.Backup, t.Member, t.Auto = "s1", "a", true }), func(c *StartOperation) { c.Deadline = 200_000 }), "fetch a") // the holder
	script("cancel")
	start(change(startTask(KindRestore, func(t *Task) { t.Backup, t.Member = "s1", "c" }), func(c *StartOperation) { c.Deadline = 200_000 }), "fetch c", "ok c", "replace c", "ok c", "done")
	start(change(startTask(KindVerify, func(t *Task) { t.Backup = "s2" }), func(c *StartOperation) { c.Deadline = 200_000 }), "check b")
	now := newest(t, w.live)
	start(ReportOperation{ID: now.ID, Number: 2, Member: "b", Incarnation: inc("b", 0), Ended: true, Fault: "pack 7 has other bytes", Damaged: true}, "failed")
	start(ExpireBackup{ID: "s2", Why: "by an operator"})
	start(SetBackup{ID: "s1", Pinned: ptr(true)})
	start(change(startTask(KindSweep, unknown), func(c *StartOperation) { c.Deadline = 200_000 }), "sweep b")
	start(foundBackup("x1", func(c *PutBackup) { c.Operation, c.Incarnation = w.live.RunningOperations()[0].ID, inc("b", 0) }))
	start(DropBackup{"s2"})
	start(DropBackup{"x1"}, "ok b", "done")
	later := int64(w.live.Index+12) * 1000
	for _, c := range []Command{
		PutWindow{Window{"alice", 1200, 12, 11, 1, "sssssssssssm"}}, PutWindow{Window{"alice", 1200, 12, 12, 0, "ssssssssssss"}}, PutWindow{Window{"alice", 8400, 5, 4, 1, ".......ssssm"}},
		PatchCluster{Maintenance: ptr(true), Until: later}, SetMember{ID: "b", Maintenance: ptr(true), Until: later + 1000},
		lost("b"), lost("b"), NoteIncident{Name: MemberBack, Subject: "b", Text: "away for 2 s", Since: 3000, Until: 5000}, quorumLost(4000),
		NoteIncident{Name: QuorumLost, Text: "twice", Since: 4000, Until: 9000, Times: 2, Joins: w.live.Index + 9},
		PlanHandoff{PlannedHandoff{To: "b", When: "now", At: later}}, EndMaintenance{Until: later},
		FireHandoff{ID: HandoffID(w.live.Index + 11), Start: &StartOperation{Name: KindHandoff, Handoff: &Handoff{To: "b", When: "now"}, Deadline: later + 9000}},
		PlanHandoff{PlannedHandoff{When: "safe", At: later + 3_600_000}},
		Yield{From: w.live.Lease.Last + 2, Reason: "to the old host"}, extendOf(w.live.Lease.Epoch, w.live.Lease.Incarnation, w.live.Lease.Last+2), Reclaim{Yield: w.live.Index + 15},
	} {
		put(stamp(w.live, c))
	}
	for _, o := range w.live.RunningOperations() {
		put(stamp(w.live, FinishOperation{ID: o.ID, Outcome: Canceled}))
	}
	l, heir := w.live.Lease, w.live.Members["c"]
	put(stamp(w.live, Release{Epoch: l.Epoch, Incarnation: l.Incarnation, Signed: l.Last}))
	start(change(vacantHandoff(heir.ID), func(c *StartOperation) { c.Deadline = int64(w.live.Index+9) * 1000 }))
	start(GrantHandoff{grantOf(l.Epoch+1, heir.ID, heir.Incarnation, l.Last+1, l.Last+4, "handoff"), w.live.Index, int64(w.live.Index+9) * 1000})
	const first = chain.Slot(8400 + 12)
	start(PutWindow{Window{"alice", first, 12, 12, 0, "ssssssssssss"}})
	start(SettleWindow{Window{"alice", first, 12, 0, 12, "mmmmmmmmmmmm"}})
	start(NoteGap{UncountedSlots{first + 12, first + 59}})
	start(FillGap{
		UncountedSlots{first + 12, first + 35}, []Hour{{At: first.UnixMilli() / 3_600_000 * 3_600_000, Due: 12, Missed: 12}},
		Outages{{First: first + 12, Last: first + 23, Missed: 12, Accounts: []string{"alice"}}},
	})
	outage := w.live.Round.Outages[len(w.live.Round.Outages)-1]
	start(ExplainOutage{outage.First, outage.Index + 1, Explanation{Cause: OutageUnknown}})
	start(ExplainOutage{outage.First, outage.Index, Explanation{
		OutageMembersDown, []string{"b", "c"}, "a detail", []OutageCause{OutageFailover},
	}})
	start(PatchCluster{ChainID: ptr(strings.Repeat("5a", 32))})
	start(PatchCluster{ChainID: &otherChain})
	start(failoverTo(w.live, "b"))
	start(critical("doubled", "alice"))
	start(NoteIncident{Name: ProductionWithheld, Subject: "b", Since: 3000, Details: Details{Reason: "no recent votes"}})
	for _, next := range frozenJobSteps() {
		start(next(w.live))
	}
	w.at = int64(w.live.Index) * 1000
	var keyed []Entry
	for i := range 93 {
		e := w.next()
		switch {
		case i%31 == 30: // a repeated request
			e = keyed[len(keyed)-1]
		case i%7 == 3:
			e.Key, e.Actor = fmt.Sprint("key-", i), "token:alice"
			keyed = append(keyed, e)
		}
		put(e)
	}
	reader := member("r", 0)
	reader.Reader, reader.Firehose = true, "r:10015"
	start(PutMember{reader})
	l = w.live.Lease
	start(grantOf(l.Epoch+1, reader.ID, reader.Incarnation, l.Last+1, l.Last+4, "to a reader"))
	start(PatchCluster{FixedLease: ptr(true)})
	start(PatchCluster{FixedLease: ptr(false)})
	start(PatchCluster{FixedLease: ptr(true)})
	start(FinalizeUpgrade{Version: 6, Members: map[string]string{reader.ID: reader.Incarnation}})
	signer := member("s", 0)
	signer.Producers = []string{"alice"}
	start(PutMember{signer})
	for _, rollback := range []bool{false, true} {
		l = w.live.Lease
		g := grantOf(l.Epoch+1, signer.ID, signer.Incarnation, l.Last+1, l.Last+4, "")
		g.Rollback = rollback
		start(g)
		start(Extend{g.Epoch, g.Incarnation, g.Last + 1, chain.Block{Slot: g.First, Num: 70, ID: "aa"}})
		start(Release{Epoch: g.Epoch, Incarnation: g.Incarnation, Signed: g.Last, Final: chain.Block{Slot: g.Last, Num: 73}})
	}
	for _, o := range w.live.RunningOperations() {
		start(CancelOperation{ID: o.ID, EndBy: 1})
		start(FinishOperation{ID: o.ID, Number: o.StepNumber(), Outcome: Canceled})
	}
	start(PutHome{"s", NodeReport{Tag: "v1.0.0", Config: "c1"}})
	start(StartOperation{Name: KindRollout, Deadline: int64(w.live.Index+9) * 1000, Roll: &Roll{
		Members: []string{"s"}, Limit: 60_000, Configs: map[string]string{"s": "c2"}, RefuseOnlyIfAtFault: true,
	}}, "restart s")
	start(CancelOperation{ID: newest(t, w.live).ID, EndBy: 1}, "canceled")
	start(FenceHistory{LeaseEnd: w.live.Lease.Last, Lines: []int64{1000, 2000}, Ended: 3000})
	start(StartOperation{Name: KindRollout, Deadline: int64(w.live.Index+9) * 1000, Roll: &Roll{
		Members: []string{"s"}, Limit: 60_000, Configs: map[string]string{"s": "c3"}, RefuseOnlyIfAtFault: true,
	}}, "restart s", "ok s")
	start(NoteCrash{ID: newest(t, w.live).ID, Member: "s", Exit: "sigsegv"}, "failed")
	start(StartOperation{Name: KindRestore, Deadline: int64(w.live.Index+9) * 1000, Task: &Task{
		Given: true, Member: "s", Backup: "g1", Limit: 60_000,
	}}, "fetch s", "ok s", "replace s", "ok s", "done")
	start(StartOperation{Name: KindRollout, Deadline: int64(w.live.Index+9) * 1000, Roll: &Roll{
		Members: []string{"s"}, Limit: 60_000, Configs: map[string]string{"s": "c4"}, RefuseOnlyIfAtFault: true,
	}}, "restart s", "ok s")
	start(FailTrial{ID: newest(t, w.live).ID, Verdict: TrialFailure{Member: "s", Reason: "it hangs"}}, "failed")
	start(EndTrial{Member: "s", Operation: newest(t, w.live).ID})
	start(withP2P("p", "p:9876", EntryVersion))
	start(withP2P("p", "p:9877", EntryVersion))
	start(RemoveMember{ID: "p", Ban: true})
	start(StartOperation{Name: KindUpgrade, Deadline: int64(w.live.Index+9) * 1000, Roll: &Roll{
		Members: []string{"s"}, Limit: 60_000, Upgrade: &Upgrade{Tag: "v2.0.0"},
	}}, "stage s", "ok s", "switch s", "ok s", "done")
	start(PutHome{"s", NodeReport{Tag: "v3.0.0", Config: "c1", Replaces: "v2.0.0"}})
	for _, scan := range []struct{ repository, from string }{{"former", ""}, {"renamed", "former"}} {
		start(StartOperation{Name: KindScan, Deadline: int64(w.live.Index+9) * 1000, Task: &Task{
			Repository: scan.repository, Limit: 60_000,
		}}, "scan s")
		found := Backup{ID: "moved", Copies: CopiesSnapshot, Repository: scan.repository, Of: stored(), Created: 500}
		found.Of.ChainID = w.live.Cluster.ChainID
		start(PutBackup{Operation: newest(t, w.live).ID, Incarnation: signer.Incarnation, Backup: found, From: scan.from},
			"ok s", "done")
	}
	const year = 365 * 24 * hour
	put(Entry{At: year, By: "a", Command: PutToken{Token{ID: "early", Name: "early", Role: RoleRead, Hash: hash1, Expires: year + hour}}})
	start(CorrectTimes{})
	start(CorrectTimes{})
	start(PutPlan{planned(func(p *Plan) { p.Due = year })})
	start(ReschedulePlan{ID: "nightly", Due: year, Next: hour, Since: year - hour})
	put(Entry{At: year, By: "a", Command: ReschedulePlan{ID: "nightly", Due: hour}})
	hourly := JobSpec{ID: "hourly", Kind: JobWorker, Needs: "index", When: JobSchedule{Every: hour}, Timeout: 60_000, Backoff: 4000}
	start(PutJob{Spec: hourly, Due: year})
	start(RescheduleJob{ID: "hourly", Due: year, Next: hour, Since: year - hour})
	put(Entry{At: year, By: "a", Command: RescheduleJob{ID: "hourly", Due: hour}})
	for _, next := range frozenStepsOfVersion13() {
		start(next(w.live))
	}
	name := fmt.Sprint("testdata/v", EntryVersion)
	for file, b := range map[string][]byte{".log": log.Bytes(), ".answers": answers.Bytes(), ".snapshot": bytesOf(t, w.live)} {
		if err := os.WriteFile(name+file, b, 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func frozenStepsOfVersion13() []step {
	pays := func(j *JobSpec) {
		j.When = JobSchedule{After: 30 * 24 * hour}
		j.Action.Data = `{"n":5.0,"quantity":"01.0000 EOS","to":["al",true]}`
	}
	fire := fireJob(func(c *FireJob) { c.On = &Runner{Member: "s", Incarnation: inc("s", 0)} })
	replaceOverlay := func(s *State) Command {
		return PatchCluster{Overlay: ptr("max-clients = 9\n"), ReplacesOverlay: ptr(s.Cluster.OverlayRevision)}
	}
	yieldBefore := func(later uint64) step {
		return func(s *State) Command { return Yield{From: s.Lease.Last + 1, BeforeEpoch: s.Lease.Epoch + later} }
	}
	grantAgain := func(s *State) Command {
		l := s.Lease
		return Grant{Epoch: l.Epoch + 1, Holder: "s", Incarnation: s.Members["s"].Incarnation, First: l.Last + 1, Last: l.Last + 2}
	}
	releaseWithCause := func(s *State) Command {
		l := s.Lease
		return Release{Epoch: l.Epoch, Incarnation: l.Incarnation, Signed: l.Last, Cause: ReleaseStop, Reason: "it stops"}
	}
	reclaim := func(s *State) Command { return Reclaim{Yield: s.Yielded.Index, Grant: ptr(grantAgain(s).(Grant))} }
	confirmGeneration := func(s *State) Command { return ConfirmGeneration{Number: s.Generation.Number} }
	withProgram := func(s *State) Command {
		put := putJob(byCommand)(s).(PutJob)
		put.Program = "0123456789abcdef"
		return put
	}
	return steps(
		as(NoteIncident{Name: ChainLost, Text: "lost", Since: 3000, Details: Details{Reason: "no peers"}}),
		replaceOverlay, as(PatchCluster{Overlay: ptr(""), ReplacesOverlay: ptr(uint64(1))}),
		grantAgain, releaseWithCause, grantAgain, releaseWithCause, yieldBefore(0), yieldBefore(1),
		as(RemoveJob{ID: "k", Force: true}), as(RemoveJob{ID: "j", Force: true}),
		putJob(pays), fire, signTx("e"), succeed, as(RemoveJob{ID: "j"}), putJob(pays), fire,
		as(RemoveJob{ID: "j"}), withProgram, request, fire,
		reportOn(0, ReportAttempt{State: ` "***KEY***"`, Items: []Item{{Place: "***KEY***", Verbatim: true}}}),
		as(HoldCluster{Later: 5000}), request, as(EndHold{Hold: 1}), reclaim, request, confirmGeneration,
	)
}

func testdata(t testing.TB, name string) []byte {
	t.Helper()
	b, err := os.ReadFile("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

var refusalText = regexp.MustCompile(`("refusal":\{"rule":"[^"]*")(?:,"(?:message|hint)":"(?:[^"\\]|\\.)*")+`)

// byRule reduces the refusals in an encoded state to their rules. The text is only cached for repeated requests.
func byRule(state []byte) []byte { return refusalText.ReplaceAll(state, []byte("$1")) }

// TestARefusalInAnOlderWordingKeepsItsEffect repeats a request that an older program refused.
func TestARefusalInAnOlderWordingKeepsItsEffect(t *testing.T) {
	s, err := Unmarshal(testdata(t, "v3.snapshot"))
	if err != nil {
		t.Fatal(err)
	}
	i := slices.IndexFunc(s.Requests, func(r Request) bool { return r.Refusal != nil && r.Refusal.Rule == ErrAsked.Rule })
	if i < 0 || strings.HasPrefix(s.Requests[i].Refusal.Message, ErrAsked.Message) {
		t.Fatalf("the snapshot has no refusal in an older wording: %+v", s.Requests)
	}
	cached := s.Requests[i]
	next, r := s.Apply(Entry{Index: s.Index + 1, By: "a", Key: cached.Key, Command: PutMember{member("new", 0)}})
	if _, added := next.Members["new"]; added || r.Index != cached.Index || !errors.Is(r.Err, ErrAsked) {
		t.Errorf("result %+v, member added: %v", r, added)
	}
}

func readForEver(t *testing.T, version uint32) {
	name := fmt.Sprint("v", version)
	log, answers, frozen := testdata(t, name+".log"), testdata(t, name+".answers"), testdata(t, name+".snapshot")
	lines := bytes.Split(bytes.TrimSpace(log), []byte("\n"))
	want, err := Unmarshal(frozen)
	if err != nil {
		t.Fatal(err)
	}
	wantState := byRule(bytesOf(t, want))
	met := map[string]bool{}
	for cut := range lines { // and from a raft snapshot at any point
		s, got := New(), strings.Builder{}
		for i, line := range lines {
			e, err := Decode(line)
			if err != nil {
				t.Fatalf("line %d: %v", i+1, err)
			}
			if again, err := Encode(e); err != nil || !bytes.Equal(again, line) {
				t.Fatalf("line %d is written as %s (%v)", i+1, again, err)
			}
			e.Index = uint64(i + 1)
			met[e.Command.Kind()] = true
			var r Result
			s, r = s.Apply(e)
			answer := "ok"
			if f := refusal(r); f != nil {
				answer = f.Rule
			}
			fmt.Fprintln(&got, r.Index, answer)
			if i == cut {
				if s, err = Unmarshal(bytesOf(t, s)); err != nil {
					t.Fatal(err)
				}
			}
		}
		if got.String() != string(answers) {
			t.Fatalf("the answers are\n%s", &got)
		}
		if state := byRule(bytesOf(t, s)); !bytes.Equal(state, wantState) {
			t.Fatalf("the state is\n%s\nand was\n%s", state, wantState)
		}
	}
	for kind, k := range kinds {
		if k.since == version && !met[kind] {
			t.Errorf("the log of version %d has no %s", version, kind)
		}
	}
}
