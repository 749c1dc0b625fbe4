package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// chainID is the chain of the backups in these tests; homed has no chain id.
var chainID = strings.Repeat("c0", 32)

func stored(change ...func(*BackupContents)) BackupContents {
	c := BackupContents{ChainID: chainID, First: 1, Head: 2000, LIB: 1990, Version: "v1.0.0", Files: 7, Size: 1 << 30, Data: 1 << 29, Stored: 1 << 28, Manifest: strings.Repeat("5a", 32)}
	for _, f := range change {
		f(&c)
	}
	return c
}

// startTask returns the start of a backup operation; on homed its id is rollID.
func startTask(kind string, change ...func(*Task)) StartOperation {
	t := Task{Repository: "main", Limit: 60_000}
	switch kind {
	case KindBackup:
		t.Copies, t.Backup = CopiesData, "b1"
	case KindRestore:
		t.Backup, t.Member = "b1", "b"
	case KindVerify:
		t.Backup = "b1"
	}
	for _, f := range change {
		f(&t)
	}
	return StartOperation{Name: kind, Task: &t, Deadline: 70_000}
}

func startBackup(id string, change ...func(*Task)) StartOperation {
	return startTask(KindBackup, append([]func(*Task){func(t *Task) { t.Backup = id }}, change...)...)
}

func ofChain(t *Task)                 { t.Copies = CopiesSnapshot }
func elsewhere(t *Task)               { t.Repository = "other" }
func by(member string) func(*Task)    { return func(t *Task) { t.Member = member } }
func avoid(ids ...string) func(*Task) { return func(t *Task) { t.Avoid = ids } }

// made is the complete script of a backup of b's node.
var made = []string{"prepare b", "ok b", "copy b", "ok b", "store b", "ok b", "done"}

// keptID is the id of an operation started on kept.
const keptID = rollID + 8

// withBackup is homed with a done backup "b1".
func withBackup(t testing.TB) *State {
	t.Helper()
	return play(t, must(t, withVersions(t), startBackup("b1")), made...)
}

// onKept is kept with an operation started and a script played.
func onKept(c StartOperation, script ...string) func(testing.TB) *State {
	return func(t testing.TB) *State {
		t.Helper()
		return play(t, must(t, withBackup(t), c), script...)
	}
}

// expectCatalogue checks the catalogue: "b1 done" and so on, sorted by id.
func expectCatalogue(want ...string) func(*State) bool {
	return func(s *State) bool {
		var got []string
		for id, b := range s.Backups {
			got = append(got, fmt.Sprint(id, " ", b.State))
		}
		slices.Sort(got)
		return slices.Equal(got, want)
	}
}

// expectTask checks the newest operation and the catalogue.
func expectTask(step string, outcome Outcome, backups ...string) func(*State) bool {
	return all(expectRolling(step, outcome, ""), expectCatalogue(backups...))
}

func turnTo(id uint64, number int, step string, members ...string) StartNextStep {
	return StartNextStep{ID: id, Number: number, Step: step, Members: members, Deadline: 70_000}
}

// reports adds a member's report to the end of a script.
func reports(number int, change ...func(*ReportOperation)) ReportOperation {
	return report(number, "b", append([]func(*ReportOperation){over2}, change...)...)
}

func reportStored(c BackupContents) func(*ReportOperation) {
	return func(r *ReportOperation) { r.Stored = &c }
}
func fails(why string) func(*ReportOperation) {
	return func(r *ReportOperation) { r.Fault = why }
}
func damaged(r *ReportOperation)          { r.Fault, r.Damaged = "pack 7 has other bytes", true }
func of(id uint64) func(*ReportOperation) { return func(r *ReportOperation) { r.ID = id } }
func backup(s *State, id string) Backup   { return s.Backups[id] }
func task(s *State) Task                  { return *newest(&testing.T{}, s).Task }
func holding(id string) func(testing.TB, *State) *State { // the previous holder is dead
	return func(t testing.TB, s *State) *State {
		return must(t, s, grantOf(s.Lease.Epoch+1, id, s.Members[id].Incarnation, s.Lease.Last+1, s.Lease.Last+4, "failover"))
	}
}

var taskStartRules = []rule{
	{name: "a backup", on: withVersions, do: startBackup("b1"), check: all(expectTask(StepValidate, Running), func(s *State) bool {
		o := newest(&testing.T{}, s)
		return o.ID == rollID && o.Deadline == 70_000 && !o.Disruptive() && o.Task.Member == "" && history(s).Text == "backup 10 in main"
	})},
	{name: "of a member, with much forged", on: withVersions, do: startBackup("b1", by("c"), avoid("b", "c"), func(t *Task) { t.Cancel, t.Keep = true, maxKeep }), check: all(expectTask(StepValidate, Running), func(s *State) bool {
		return !task(s).Cancel && task(s).Member == "c"
	})},
	{name: "beside a rolling operation", on: on(restart(), "restart b"), do: startBackup("b1"), check: expectTask(StepValidate, Running)},
	{name: "without a limit", on: withVersions, do: startBackup("b1", func(t *Task) { t.Limit = 0 }), want: ErrAsked},
	{name: "of more than a week", on: withVersions, do: startBackup("b1", func(t *Task) { t.Limit = MaxTask + 1 }), want: ErrAsked},
	{name: "nowhere", on: withVersions, do: startBackup("b1", func(t *Task) { t.Repository = "" }), want: ErrAsked},
	{name: "in a repository of a bad name", on: withVersions, do: startBackup("b1", func(t *Task) { t.Repository = "a\nb" }), want: ErrAsked},
	{name: "of nothing", on: withVersions, do: startBackup("b1", func(t *Task) { t.Copies = "" }), want: ErrAsked},
	{name: "that is to be kept for ever and a day", on: withVersions, do: startBackup("b1", func(t *Task) { t.Keep = maxKeep + 1 }), want: ErrAsked},
	{name: "that has expired before", on: withVersions, do: startBackup("b1", func(t *Task) { t.Keep = -1 }), want: ErrAsked},
	{name: "by a stranger", on: withVersions, do: startBackup("b1", by("x")), want: ErrMember},
	{name: "by a witness", on: withVersions, do: startBackup("b1", by("w")), want: ErrMember},
	{name: "not by a stranger", on: withVersions, do: startBackup("b1", avoid("x")), want: ErrMember},
	{name: "not by one, and not by that one", on: withVersions, do: startBackup("b1", avoid("b", "b")), want: ErrMember},
	{name: "of no name", on: withVersions, do: startBackup(""), want: ErrAsked},
	{name: "of a name with a slash", on: withVersions, do: startBackup("a/b"), want: ErrAsked},
	{name: "of a name that an option may have", on: withVersions, do: startBackup("-rf"), want: ErrAsked},
	{name: "of a long name", on: withVersions, do: startBackup(strings.Repeat("x", maxBackupID+1)), want: ErrAsked},
	{name: "of a name that is there", on: withBackup, do: startBackup("b1"), want: ErrAsked},
	{name: "of a name that is being made elsewhere", on: on(startBackup("b1")), do: queued(startBackup("b1", elsewhere)), want: ErrAsked},
	{name: "of a name that was there once", on: then(withBackup, with(ExpireBackup{ID: "b1"}, DropBackup{"b1"})), do: startBackup("b1"), want: ErrAsked},
	{name: "for a plan that did not fire it", on: withVersions, do: startBackup("b1", func(t *Task) { t.Plan = "nightly" }), want: ErrAsked},
	{name: "with a roll", on: withVersions, do: change(startBackup("b1"), func(c *StartOperation) { c.Roll = restart().Roll }), want: ErrOperation},
	{name: "within another operation", on: on(restart("b"), "restart b"), do: change(startBackup("b1"), func(c *StartOperation) { c.Parent = rollID }), want: ErrOperation},
	{name: "a task that is none", on: withVersions, do: change(startBackup("b1"), func(c *StartOperation) { c.Name = KindRestart }), want: ErrOperation},
	{name: "a handoff with a task", on: withVersions, do: change(startBackup("b1"), func(c *StartOperation) { c.Name, c.Handoff = KindHandoff, &Handoff{To: "b", When: "safe"} }), want: ErrOperation},
	{name: "with a deadline in a week", on: withVersions, do: change(startBackup("b1"), func(c *StartOperation) { c.Deadline = MaxTask }), want: ErrDeadline},
	{name: "while one writes there", on: on(startBackup("b1"), "prepare b"), do: startBackup("b2"), want: ErrBusy},
	{name: "while one is swept there", on: on(startTask(KindSweep), "sweep b"), do: startBackup("b2"), want: ErrBusy},
	{name: "while one writes elsewhere", on: on(startBackup("b1"), "prepare b"), do: startBackup("b2", elsewhere), check: expectTask(StepValidate, Running, "b1 running")},
	{name: "of a node that is being copied elsewhere", on: on(startBackup("b1"), "prepare b"), do: startBackup("b2", elsewhere, by("b")), want: ErrBusy},
	{name: "queued behind one that writes there", on: on(startBackup("b1")), do: queued(startBackup("b2")), check: expectTask(StepQueued, Running)},
	{name: "queued behind one that is queued there", on: then(on(startBackup("b1")), with(queued(startBackup("b2")))), do: startBackup("b3"), want: ErrBusy},
	{name: "queued behind nobody, for long", on: withVersions, do: change(queued(startBackup("b1")), func(c *StartOperation) { c.Deadline = MaxWait }), check: all(expectTask(StepValidate, Running), expectRolling(StepValidate, Running, "", until(10_000+PlanTime)))},
	{name: "queued behind nobody, for too long", on: withVersions, do: change(queued(startBackup("b1")), func(c *StartOperation) { c.Deadline = MaxWait + 10_001 }), want: ErrDeadline},
	{name: "queued for too long", on: on(startBackup("b1")), do: change(queued(startBackup("b2")), func(c *StartOperation) { c.Deadline = MaxWait + 11_001 }), want: ErrDeadline},
	{name: "too many of them", on: busyAll, do: startTask(KindVerify), want: ErrBusy},
	{name: "into a full catalogue", on: catalogued(BackupDone), do: startBackup("new"), want: ErrCatalogue},
	{name: "into one that is full of what failed", on: catalogued(BackupFailed), do: startBackup("new"), check: expectRolling(StepValidate, Running, "")},

	{name: "a restore", on: withBackup, do: startTask(KindRestore), check: expectTask(StepValidate, Running, "b1 done")},
	{name: "a restore of nobody's node", on: withBackup, do: startTask(KindRestore, by("")), want: ErrAsked},
	{name: "a restore of what nobody knows", on: withVersions, do: startTask(KindRestore), want: ErrNoBackup},
	{name: "a restore from elsewhere", on: withBackup, do: startTask(KindRestore, elsewhere), want: ErrBackup},
	{name: "a restore of what is being made", on: on(startBackup("b1"), "prepare b"), do: startTask(KindRestore, by("c")), want: ErrBackup},
	{name: "a restore of what expired", on: then(withBackup, with(ExpireBackup{ID: "b1"})), do: startTask(KindRestore), want: ErrBackup},
	{name: "a restore of what is damaged", on: withDamagedBackup, do: startTask(KindRestore), want: ErrBackup},
	{name: "a restore of another chain", on: func(t testing.TB) *State {
		s := *withBackup(t)
		s.Cluster.ChainID = strings.Repeat("ab", 32)
		return &s
	}, do: startTask(KindRestore), want: ErrBackup},
	{name: "a restore beside another one", on: onKept(startTask(KindRestore), "fetch b"), do: startTask(KindRestore, by("c")), check: expectTask(StepValidate, Running, "b1 done")},
	{name: "a restore of a node that is being restored", on: onKept(startTask(KindRestore), "fetch b"), do: startTask(KindRestore), want: ErrBusy},
	{name: "a restore of a node that is being copied", on: onKept(startBackup("b2", elsewhere), "prepare b"), do: startTask(KindRestore), want: ErrBusy},
	{name: "a restore of what is to be kept", on: withBackup, do: startTask(KindRestore, func(t *Task) { t.Keep = 1 }), want: ErrAsked},
	{name: "a restore that asks itself, for somebody else", on: withBackup, do: startTask(KindRestore, func(t *Task) { t.Auto = true }), want: ErrAsked},
	{name: "a restore that asks itself", on: withBackup, do: startTask(KindRestore, by("a"), func(t *Task) { t.Auto = true }), check: expectTask(StepValidate, Running, "b1 done")},
	{name: "a restore that asks itself again", on: autoTried, do: startTask(KindRestore, by("a"), func(t *Task) { t.Auto = true }), want: ErrBackup},
	{name: "a prompt restore within the hour", on: autoTried, check: expectTask(StepValidate, Running, "b1 done"),
		do: startTask(KindRestore, by("a"), func(t *Task) { t.Auto, t.Prompt = true, true })},
	{name: "a restore that asks itself again, an hour later", on: autoTried, at: autoRestoreInterval + 22_000,
		do:    startTask(KindRestore, by("a"), func(t *Task) { t.Auto = true }),
		check: expectTask(StepValidate, Running, "b1 done")},
	{name: "a restore that asks itself, after one that an operator asked for", on: then(restored, holding("c")), do: startTask(KindRestore, by("a"), func(t *Task) { t.Auto = true }), want: ErrBackup},
	{name: "a restore that an operator asks for, after another one", on: then(restored, holding("c")), do: startTask(KindRestore, by("a")), check: expectTask(StepValidate, Running, "b1 done")},

	{name: "a verification", on: withBackup, do: startTask(KindVerify, func(t *Task) { t.Trial = true }), check: expectTask(StepValidate, Running, "b1 done")},
	{name: "a verification of what is damaged", on: withDamagedBackup, do: startTask(KindVerify), check: expectTask(StepValidate, Running, "b1 damaged")},
	{name: "a verification of what failed", on: on(startBackup("b1"), "prepare b", "bad b x", "failed"), do: startTask(KindVerify), want: ErrBackup},
	{name: "a verification that copies", on: withBackup, do: startTask(KindVerify, ofChain), want: ErrAsked},
	{name: "a verification beside a sweep", on: onKept(startTask(KindSweep), "sweep b"), do: startTask(KindVerify), check: expectTask(StepValidate, Running, "b1 done")},
	{name: "a sweep", on: withBackup, do: startTask(KindSweep, func(t *Task) { t.Unknown = true }), check: expectTask(StepValidate, Running, "b1 done")},
	{name: "a sweep of one", on: withBackup, do: startTask(KindSweep, func(t *Task) { t.Backup = "b1" }), want: ErrAsked},
	{name: "a sweep with a trial", on: withBackup, do: startTask(KindSweep, func(t *Task) { t.Trial = true }), want: ErrAsked},
	{name: "a sweep while one is scanned", on: on(startTask(KindScan), "scan b"), do: startTask(KindSweep), want: ErrBusy},
	{name: "a scan", on: withVersions, do: startTask(KindScan), check: expectTask(StepValidate, Running)},
	{name: "a scan while one is swept", on: on(startTask(KindSweep), "sweep b"), do: startTask(KindScan), want: ErrBusy},
	{name: "a scan while one is written", on: on(startBackup("b1"), "prepare b"), do: startTask(KindScan), check: expectTask(StepValidate, Running, "b1 running")},
	{name: "a scan of what nobody knows", on: withVersions, do: startTask(KindScan, func(t *Task) { t.Unknown = true }), want: ErrAsked},

	{name: "a restart behind what is queued for a repository", on: then(on(startBackup("b1")), with(queued(startBackup("b2")))), do: restart(), check: expectRolling(StepValidate, Running, "")},
	{name: "a restart while a node is copied", on: on(startBackup("b1"), "prepare b", "ok b", "copy b"), do: restart(), want: ErrBusy},
	{name: "a handoff while a node is copied", on: on(startBackup("b1"), "prepare b", "ok b", "copy b"), do: start("c", "safe"), want: ErrBusy},
	{name: "a handoff to a node that writes a chain snapshot", on: on(startBackup("b1", ofChain), "snapshot b"), do: start("b", "safe"), want: ErrHandoff},
	{name: "a handoff to another one meanwhile", on: on(startBackup("b1", ofChain), "snapshot b"), do: start("c", "safe"), check: func(s *State) bool { return len(s.RunningOperations()) == 2 }},
	{name: "a handoff to it when it is written", on: on(startBackup("b1", ofChain), "snapshot b", "ok b"), do: start("b", "safe"), check: func(s *State) bool { return len(s.RunningOperations()) == 2 }},
	{name: "a handoff within the operation that copies a node", on: on(startBackup("b1"), "prepare b", "ok b", "copy b"), do: child(rollID, "c", 70_000), check: func(s *State) bool { return len(s.RunningOperations()) == 2 }},
	{name: "a second one within it", on: then(on(startBackup("b1"), "prepare b", "ok b", "copy b"), with(child(rollID, "c", 70_000))), do: child(rollID, "c", 70_000), want: ErrBusy},
	{name: "a handoff within it to the one that is copied", on: on(startBackup("b1"), "prepare b", "ok b", "copy b"), do: child(rollID, "b", 70_000), want: ErrHandoff},
	{name: "a handoff within one that stops nobody", on: on(startBackup("b1"), "prepare b"), do: child(rollID, "c", 70_000), want: ErrEnded},
}

// busyAll has the maximum number of backup operations.
func busyAll(t testing.TB) *State {
	s := withBackup(t)
	for range maxTasks {
		s = must(t, s, startTask(KindVerify))
	}
	return s
}

// catalogued has a full catalogue of backups in one state; the first ones are the oldest.
func catalogued(state BackupState) func(testing.TB) *State {
	return func(t testing.TB) *State {
		s := *withVersions(t)
		s.Backups = map[string]Backup{}
		for i := range MaxBackups {
			id := fmt.Sprintf("old-%03d", i)
			s.Backups[id] = Backup{ID: id, Copies: CopiesData, Repository: "gone", State: state, Of: stored(), Created: int64(1000 + i), Ended: int64(1000 + i)}
		}
		return &s
	}
}

// withDamagedBackup is kept with its backup damaged.
func withDamagedBackup(t testing.TB) *State {
	t.Helper()
	return must(t, onKept(startTask(KindVerify), "check b")(t), reports(2, of(keptID), damaged), FinishOperation{ID: keptID, Number: 2, Step: StepCheck, Outcome: Failed})
}

// makesAnother adds a second backup, b2, in the same repository as b1, and one in another repository, b3, without its
// operation.
func makesAnother(t testing.TB, s *State) *State {
	t.Helper()
	s = play(t, must(t, s, startBackup("b2")), made...)
	next := *s
	b := s.Backups["b2"]
	b.ID, b.Repository = "b3", "other"
	next.Backups = withKey(s.Backups, b.ID, b)
	return &next
}

// suspected is a state in which b1 is damaged and b2 is being verified.
func suspected(t testing.TB) *State {
	t.Helper()
	s := makesAnother(t, withBackup(t))
	s = play(t, must(t, s, startTask(KindVerify)), "check b", "bad b x", "failed")
	b := s.Backups["b2"]
	b.Suspect = true
	next := *s
	next.Backups = withKey(s.Backups, "b2", b)
	return play(t, must(t, &next, startTask(KindVerify, func(t *Task) { t.Backup = "b2" })), "check b")
}

// autoTried is kept after an automatic restore of a's node that failed before anything was touched.
func autoTried(t testing.TB) *State {
	t.Helper()
	s := holding("c")(t, withBackup(t))
	s = must(t, s, startTask(KindRestore, by("a"), func(t *Task) { t.Auto = true }))
	return play(t, s, "fetch a", "bad a no room", "failed")
}

// restored is kept with a's node restored.
func restored(t testing.TB) *State {
	t.Helper()
	s := must(t, holding("c")(t, withBackup(t)), startTask(KindRestore, by("a")))
	return play(t, s, "fetch a", "ok a", "replace a", "ok a", "done")
}

var taskTurnRules = []rule{
	{name: "a backup begins", on: on(startBackup("b1", func(t *Task) { t.Keep = 5 })), do: turnTo(rollID, 1, StepPrepare, "b"), check: all(expectTask(StepPrepare, Running, "b1 running"), func(s *State) bool {
		o := newest(&testing.T{}, s)
		_, stops := s.OperationStopping("b")
		return backup(s, "b1") == Backup{ID: "b1", Copies: CopiesData, Repository: "main", State: BackupRunning, Member: "b", Operation: rollID, Created: 11_000} &&
			o.Task.Member == "b" && o.Current().Assignee == "b" && part(s, "b").Incarnation == inc("b", 0) && !stops && !o.Disruptive() && history(s).Text == "backup 10: prepare"
	})},
	{name: "of a chain snapshot", on: on(startBackup("b1", ofChain)), do: turnTo(rollID, 1, StepSnapshot, "b"), check: expectTask(StepSnapshot, Running, "b1 running")},
	{name: "of a chain snapshot, which takes a week", on: on(startBackup("b1", ofChain)), do: change(turnTo(rollID, 1, StepSnapshot, "b"), func(c *StartNextStep) { c.Deadline = 11_000 + MaxTask }), check: expectTask(StepSnapshot, Running, "b1 running")},
	{name: "with a deadline beyond a week", on: on(startBackup("b1")), do: change(turnTo(rollID, 1, StepPrepare, "b"), func(c *StartNextStep) { c.Deadline = 11_001 + MaxTask }), want: ErrDeadline},
	{name: "of data, by a chain snapshot", on: on(startBackup("b1")), do: turnTo(rollID, 1, StepSnapshot, "b"), want: ErrStep},
	{name: "of a chain snapshot, with the node stopped", on: on(startBackup("b1", ofChain)), do: turnTo(rollID, 1, StepPrepare, "b"), want: ErrStep},
	{name: "at the end", on: on(startBackup("b1")), do: turnTo(rollID, 1, StepStore, "b"), want: ErrStep},
	{name: "with no step", on: on(startBackup("b1"), "prepare b", "ok b", "copy b", "ok b", "store b", "ok b"), do: turnTo(rollID, 4, "", "b"), want: ErrStep},
	{name: "with a fault", on: on(startBackup("b1")), do: fault(turnTo(rollID, 1, StepPrepare, "b"), "x"), want: ErrStep},
	{name: "by nobody", on: on(startBackup("b1")), do: turnTo(rollID, 1, StepPrepare), want: ErrStep},
	{name: "by two", on: on(startBackup("b1")), do: turnTo(rollID, 1, StepPrepare, "b", "c"), want: ErrStep},
	{name: "by a stranger", on: on(startBackup("b1")), do: turnTo(rollID, 1, StepPrepare, "x"), want: ErrMember},
	{name: "by a witness", on: on(startBackup("b1")), do: turnTo(rollID, 1, StepPrepare, "w"), want: ErrMember},
	{name: "by the holder", on: on(startBackup("b1")), do: turnTo(rollID, 1, StepPrepare, "a"), want: ErrHolds},
	{name: "by who held", on: then(on(startBackup("b1")), with(releaseOf(1, inc("a", 0), 103, block(103), ""))), do: turnTo(rollID, 1, StepPrepare, "a"), check: expectTask(StepPrepare, Running, "b1 running")},
	{name: "by somebody else than was asked for", on: on(startBackup("b1", by("c"))), do: turnTo(rollID, 1, StepPrepare, "b"), want: ErrStep},
	{name: "of a node that is copied elsewhere", on: then(on(startBackup("b2", elsewhere), "prepare b"), with(startBackup("b1"))), do: turnTo(rollID+2, 1, StepPrepare, "b"), want: ErrBusy},
	{name: "of another node than is copied elsewhere", on: then(on(startBackup("b2", elsewhere), "prepare b"), with(startBackup("b1"))), do: turnTo(rollID+2, 1, StepPrepare, "c"), check: expectTask(StepPrepare, Running, "b1 running", "b2 running")},
	{name: "of a node that is to be restored", on: then(onKept(startBackup("b2")), with(startTask(KindRestore))), do: turnTo(keptID, 1, StepPrepare, "b"), want: ErrBusy},
	{name: "into a catalogue that has filled up", on: then(on(startBackup("b1")), func(t testing.TB, s *State) *State {
		full := *s
		full.Backups = catalogued(BackupDamaged)(t).Backups
		return &full
	}), do: turnTo(rollID, 1, StepPrepare, "b"), want: ErrCatalogue},
	{name: "into one that is full of what expired: the oldest goes", on: then(on(startBackup("b1")), func(t testing.TB, s *State) *State {
		full := *s
		full.Backups = catalogued(BackupExpired)(t).Backups
		return &full
	}), do: turnTo(rollID, 1, StepPrepare, "b"), check: all(expectRolling(StepPrepare, Running, ""), func(s *State) bool {
		condemned, known := s.ShouldSweep("gone", "old-000")
		return len(s.Backups) == MaxBackups && backup(s, "b1").State == BackupRunning && backup(s, "old-000").ID == "" && condemned && known
	})},
	{name: "of an id that was found meanwhile", on: then(on(startBackup("b1"), "prepare b"), func(t testing.TB, s *State) *State { // with the id of a queued operation
		next := *must(t, s, queued(startBackup("b2")))
		next.Backups = withKey(next.Backups, "b2", Backup{ID: "b2", State: BackupDone})
		return play(t, must(t, &next, FinishOperation{ID: rollID, Number: 2, Step: StepPrepare, Outcome: Failed}), "validate")
	}), do: turnTo(rollID+2, 2, StepPrepare, "b"), want: ErrAsked},

	{name: "the node is copied", on: on(startBackup("b1"), "prepare b", "ok b"), do: turnTo(rollID, 2, StepCopy, "b"), check: all(expectTask(StepCopy, Running, "b1 running"), func(s *State) bool {
		o, stops := s.OperationStopping("b")
		return stops && o.ID == rollID && o.Disruptive()
	})},
	{name: "for a day", on: on(startBackup("b1"), "prepare b", "ok b"), do: change(turnTo(rollID, 2, StepCopy, "b"), func(c *StartNextStep) { c.Deadline = 13_000 + MaxStopped }), check: expectTask(StepCopy, Running, "b1 running")},
	{name: "for longer", on: on(startBackup("b1"), "prepare b", "ok b"), do: change(turnTo(rollID, 2, StepCopy, "b"), func(c *StartNextStep) { c.Deadline = 13_001 + MaxStopped }), want: ErrDeadline},
	{name: "before it is prepared", on: on(startBackup("b1"), "prepare b"), do: turnTo(rollID, 2, StepCopy, "b"), want: ErrStep},
	{name: "in the place of what was not prepared in time", on: on(startBackup("b1"), "prepare b"), at: 1 << 33, do: turnTo(rollID, 2, StepCopy, "b"), want: ErrStep},
	{name: "though that failed", on: on(startBackup("b1"), "prepare b", "bad b no room"), do: turnTo(rollID, 2, StepCopy, "b"), want: ErrStep},
	{name: "by another one", on: on(startBackup("b1"), "prepare b", "ok b"), do: turnTo(rollID, 2, StepCopy, "c"), want: ErrStep},
	{name: "that is gone and came again", on: then(on(startBackup("b1"), "prepare b", "ok b"), with(RemoveMember{ID: "b"})), do: turnTo(rollID, 2, StepCopy, "b"), want: ErrMember},
	{name: "which holds now", on: then(on(startBackup("b1"), "prepare b", "ok b"), holding("b")), do: turnTo(rollID, 2, StepCopy, "b"), want: ErrHolds},
	{name: "while production moves", on: then(on(startBackup("b1"), "prepare b", "ok b"), with(start("c", "safe"))), do: turnTo(rollID, 2, StepCopy, "b"), want: ErrBusy},
	{name: "while another node is restarted", on: then(on(startBackup("b1"), "prepare b", "ok b"), with(restart("c"))), do: turnTo(rollID, 2, StepCopy, "b"), want: ErrBusy},
	{name: "while another node is copied", on: then(on(startBackup("b1"), "prepare b", "ok b"), func(t testing.TB, s *State) *State {
		return play(t, must(t, s, startBackup("b2", elsewhere)), "prepare c", "ok c", "copy c")
	}), do: turnTo(rollID, 2, StepCopy, "b"), want: ErrBusy},
	{name: "while an upgrade waits", on: then(on(startBackup("b1"), "prepare b", "ok b"), with(upgrade())), do: turnTo(rollID, 2, StepCopy, "b"), check: expectCatalogue("b1 running")},
	{name: "an upgrade begins while it is copied", on: then(on(upgrade(), staged...), func(t testing.TB, s *State) *State {
		return play(t, must(t, s, startBackup("b1")), "prepare b", "ok b", "copy b")
	}), do: turnTo(rollID, 2, StepSwitch, "c"), want: ErrBusy},
	{name: "it is stored while another node is restarted", on: then(on(startBackup("b1"), "prepare b", "ok b", "copy b", "ok b"), func(t testing.TB, s *State) *State {
		return play(t, s, "store b")
	}), do: restart("c"), check: expectRolling(StepValidate, Running, "")},
	{name: "it is stored by who holds now", on: then(on(startBackup("b1"), "prepare b", "ok b", "copy b", "ok b"), holding("b")), do: turnTo(rollID, 3, StepStore, "b"), check: expectTask(StepStore, Running, "b1 running")}, // the member itself waits
	{name: "of a chain snapshot, by the target of a handoff", on: then(on(startBackup("b1", ofChain)), with(start("b", "safe"))), do: turnTo(rollID, 1, StepSnapshot, "b"), want: ErrBusy},
	{name: "of a chain snapshot, by the source of a handoff", on: then(on(startBackup("b1", ofChain)), with(start("b", "safe")), holding("c")), do: turnTo(rollID, 1, StepSnapshot, "a"), want: ErrBusy},
	{name: "of a chain snapshot, beside a handoff", on: then(on(startBackup("b1", ofChain)), with(start("b", "safe"))), do: turnTo(rollID, 1, StepSnapshot, "c"), check: expectCatalogue("b1 running")},
	{name: "while it is canceled", on: on(startBackup("b1"), "prepare b", "ok b", "copy b", "cancel", "ok b"), do: turnTo(rollID, 3, StepStore, "b"), want: ErrEnded},
	{name: "of the step before", on: on(startBackup("b1"), "prepare b", "ok b", "copy b", "ok b"), do: turnTo(rollID, 2, StepStore, "b"), want: ErrStep},
	{name: "of what has ended", on: on(startBackup("b1"), "prepare b", "cancel"), do: turnTo(rollID, 2, StepCopy, "b"), want: ErrEnded},

	{name: "what is queued begins", on: then(on(startBackup("b1")), with(queued(startBackup("b2")), CancelOperation{ID: rollID})), do: turnTo(rollID+1, 1, StepValidate), check: expectTask(StepValidate, Running)},
	{name: "what is queued, too early", on: then(on(startBackup("b1")), with(queued(startBackup("b2")))), do: turnTo(rollID+1, 1, StepValidate), want: ErrBusy},
	{name: "what is queued last", on: then(on(startBackup("b1")), with(queued(startBackup("b2")), queued(startBackup("b3")), CancelOperation{ID: rollID})), do: turnTo(rollID+2, 1, StepValidate), want: ErrBusy},
	{name: "what is queued, by a member", on: then(on(startBackup("b1")), with(queued(startBackup("b2")), CancelOperation{ID: rollID})), do: turnTo(rollID+1, 1, StepValidate, "b"), want: ErrStep},
	{name: "what is queued, at once", on: then(on(startBackup("b1")), with(queued(startBackup("b2")), CancelOperation{ID: rollID})), do: turnTo(rollID+1, 1, StepPrepare, "b"), want: ErrStep},

	{name: "a backup is fetched", on: onKept(startTask(KindRestore)), do: turnTo(keptID, 1, StepFetch, "b"), check: all(expectTask(StepFetch, Running, "b1 done"), func(s *State) bool { return s.Homes["b"].Restored == 0 })},
	{name: "a backup is fetched that is damaged now", on: then(onKept(startTask(KindVerify), "check c"), with(startTask(KindRestore), report(2, "c", over2, of(keptID), damaged))), do: turnTo(keptID+2, 1, StepFetch, "b"), want: ErrBackup},
	{name: "a backup is fetched, for a member that asked with a clock that is ahead", on: func(t testing.TB) *State {
		s := restored(t)
		s, r := s.Apply(Entry{Index: s.Index + 1, At: 1 << 40, By: "a", Command: startTask(KindRestore, by("a"), func(t *Task) { t.Auto = true })})
		if r.Err != nil {
			t.Fatal(r.Err)
		}
		return s
	}, do: turnTo(keptID+7, 1, StepFetch, "a"), want: ErrBackup},
	{name: "a node's data is replaced", on: onKept(startTask(KindRestore), "fetch b", "ok b"), do: turnTo(keptID, 2, StepReplace, "b"), check: all(expectTask(StepReplace, Running, "b1 done"), func(s *State) bool {
		o, stops := s.OperationStopping("b")
		return stops && o.Disruptive() && s.Homes["b"].Restored == 21_000
	})},
	{name: "a node's data is replaced before it is fetched", on: onKept(startTask(KindRestore)), do: turnTo(keptID, 1, StepReplace, "b"), want: ErrStep},
	{name: "the holder's data is replaced", on: then(onKept(startTask(KindRestore), "fetch b", "ok b"), holding("b")), do: turnTo(keptID, 2, StepReplace, "b"), want: ErrHolds},
	{name: "the data of who held, by a process that is gone, is fetched", on: then(onKept(startTask(KindRestore)), holding("b"), with(PutMember{member("b", 1)})), do: turnTo(keptID, 1, StepFetch, "b"), check: expectTask(StepFetch, Running, "b1 done")},
	{name: "the data of who held, by a process that is gone, is stored", on: then(onKept(startBackup("b2")), holding("b"), with(PutMember{member("b", 1)})), do: turnTo(keptID, 1, StepPrepare, "b"), want: ErrHolds},
	{name: "a node's data is replaced beside a restart", on: then(onKept(startTask(KindRestore), "fetch b", "ok b"), with(restart("c"))), do: turnTo(keptID, 2, StepReplace, "b"), want: ErrBusy},
	{name: "a backup is checked, by the holder", on: onKept(startTask(KindVerify)), do: turnTo(keptID, 1, StepCheck, "a"), check: expectTask(StepCheck, Running, "b1 done")},
	{name: "a backup is tried, by the holder", on: onKept(startTask(KindVerify, func(t *Task) { t.Trial = true })), do: turnTo(keptID, 1, StepCheck, "a"), want: ErrHolds},
	{name: "a repository is swept", on: on(startTask(KindSweep)), do: turnTo(rollID, 1, StepSweep, "a"), check: expectTask(StepSweep, Running)},
	{name: "a repository is scanned", on: on(startTask(KindScan)), do: turnTo(rollID, 1, StepScan, "b"), check: expectTask(StepScan, Running)},
}

var taskReportRules = []rule{
	{name: "progress", on: on(startBackup("b1"), "prepare b", "ok b", "copy b", "ok b", "store b"), do: report(4, "b"), check: all(expectTask(StepStore, Running, "b1 running"), func(s *State) bool { return part(s, "b").Percent == 40 })},
	{name: "prepared", on: on(startBackup("b1"), "prepare b"), do: reports(2), check: all(expectTask(StepPrepare, Running, "b1 running"), expectRolling(StepPrepare, Running, "", until(12_000+MaxStep)))},
	{name: "copied", on: on(startBackup("b1"), "prepare b", "ok b", "copy b"), do: reports(3), check: all(expectTask(StepCopy, Running, "b1 running"), expectRolling(StepCopy, Running, "", until(14_000+PlanTime)), func(s *State) bool {
		_, stops := s.OperationStopping("b")
		return !stops
	})},
	{name: "stored", on: on(startBackup("b1", func(t *Task) { t.Keep = 5000 }), "prepare b", "ok b", "copy b", "ok b", "store b"), do: reports(4, reportStored(stored())), check: all(expectTask(StepStore, Running, "b1 done"), func(s *State) bool {
		b := backup(s, "b1")
		return b.Of == stored() && b.Ended == 16_000 && b.Expires == 21_000 && history(s).Kind == "backup.done" && history(s).Text == "b1 in main, up to block 2000"
	})},
	{name: "stored, by a clock that is a year behind", on: on(startBackup("b1", func(t *Task) { t.Keep = 5000 }), "prepare b", "ok b", "copy b", "ok b", "store b"), at: -1 << 35, do: reports(4, reportStored(stored())), check: func(s *State) bool {
		return backup(s, "b1").Ended == 15_000 && backup(s, "b1").Expires == 20_000
	}},
	{name: "stored, by a clock that is a year ahead", on: on(startBackup("b1"), "prepare b", "ok b", "copy b", "ok b", "store b"), at: 1 << 35, do: reports(4, reportStored(stored())), check: func(s *State) bool { return backup(s, "b1").Ended == 75_000 && backup(s, "b1").Expires == 0 }},
	{name: "stored, and nothing is said of it", on: on(startBackup("b1"), "prepare b", "ok b", "copy b", "ok b", "store b"), do: reports(4), want: ErrStep},
	{name: "stored, and failed", on: on(startBackup("b1"), "prepare b", "ok b", "copy b", "ok b", "store b"), do: reports(4, reportStored(stored()), fails("x")), want: ErrStep},
	{name: "stored, but not at the end", on: on(startBackup("b1"), "prepare b", "ok b", "copy b", "ok b", "store b"), do: report(4, "b", reportStored(stored())), want: ErrStep},
	{name: "stored before it was copied", on: on(startBackup("b1"), "prepare b", "ok b", "copy b"), do: reports(3, reportStored(stored())), want: ErrStep},
	{name: "stored by a process that is gone", on: then(on(startBackup("b1"), "prepare b", "ok b", "copy b", "ok b", "store b"), with(PutMember{member("b", 1)})), do: reports(4, reportStored(stored())), want: ErrIncarnation},
	{name: "stored by the next process", on: then(on(startBackup("b1"), "prepare b", "ok b", "copy b", "ok b", "store b"), with(PutMember{member("b", 1)})), do: reports(4, reportStored(stored()), func(c *ReportOperation) { c.Incarnation = inc("b", 1) }), check: expectCatalogue("b1 done")},
	{name: "stored after it was given up", on: on(startBackup("b1"), "prepare b", "ok b", "copy b", "ok b", "store b", "expire"), do: reports(4, reportStored(stored())), want: ErrEnded},
	{name: "stored by one that is no member any more", on: then(on(startBackup("b1"), "prepare b", "ok b", "copy b", "ok b", "store b"), with(RemoveMember{ID: "b"})), do: reports(4, reportStored(stored())), want: ErrStep},
	{name: "stored, of another chain", on: func(t testing.TB) *State {
		s := *on(startBackup("b1"), "prepare b", "ok b", "copy b", "ok b", "store b")(t)
		s.Cluster.ChainID = strings.Repeat("ab", 32)
		return &s
	}, do: reports(4, reportStored(stored())), want: ErrBackup},
	{name: "stored, of no chain", on: storing, do: reports(4, reportStored(stored(func(c *BackupContents) { c.ChainID = "x" }))), want: ErrBackup},
	{name: "stored, of no block", on: storing, do: reports(4, reportStored(stored(func(c *BackupContents) { c.Head = 0 }))), want: ErrBackup},
	{name: "stored, from behind its end", on: storing, do: reports(4, reportStored(stored(func(c *BackupContents) { c.First = 2001 }))), want: ErrBackup},
	{name: "stored, irreversible beyond its end", on: storing, do: reports(4, reportStored(stored(func(c *BackupContents) { c.LIB = 2001 }))), want: ErrBackup},
	{name: "stored, of no file", on: storing, do: reports(4, reportStored(stored(func(c *BackupContents) { c.Files = 0 }))), want: ErrBackup},
	{name: "stored, of less than nothing", on: storing, do: reports(4, reportStored(stored(func(c *BackupContents) { c.Data = -1 }))), want: ErrBackup},
	{name: "stored, without a manifest", on: storing, do: reports(4, reportStored(stored(func(c *BackupContents) { c.Manifest = "" }))), want: ErrBackup},
	{name: "stored, with a head of many words", on: storing, do: reports(4, reportStored(stored(func(c *BackupContents) { c.HeadID = "x" }))), want: ErrBackup},
	{name: "stored, by a version of many words", on: storing, do: reports(4,
		reportStored(stored(func(c *BackupContents) { c.Version = strings.Repeat("v", maxNameLength+1) }))), want: ErrBackup},
	{name: "stored, and the catalogue has something else there", on: func(t testing.TB) *State {
		s := *storing(t)
		s.Backups = withKey(s.Backups, "b1", Backup{ID: "b1", State: BackupFailed, Operation: rollID})
		return &s
	}, do: reports(4, reportStored(stored())), want: ErrBackup},
	{name: "stored, and the catalogue has somebody else's there", on: func(t testing.TB) *State {
		s := *storing(t)
		s.Backups = withKey(s.Backups, "b1", Backup{ID: "b1", State: BackupRunning, Operation: 3})
		return &s
	}, do: reports(4, reportStored(stored())), want: ErrBackup},
	{name: "a fault", on: storing, do: reports(4, fails("no permission")), check: all(expectTask(StepStore, Running, "b1 running"), func(s *State) bool { return history(s).Text == "backup 10: store: no permission" })},
	{name: "damage where nothing is read", on: storing, do: reports(4, damaged), want: ErrStep},
	{name: "damage in a rolling operation", on: on(restart(), "restart b"), do: reports(2, damaged), want: ErrStep},
	{name: "something stored in a rolling operation", on: on(restart(), "restart b"), do: reports(2, reportStored(stored())), want: ErrStep},

	{name: "whole", on: onKept(startTask(KindVerify), "check b"), do: reports(2, of(keptID)), check: func(s *State) bool { return backup(s, "b1").Verified == 20_000 && !backup(s, "b1").Trial }},
	{name: "whole, and a node came up on it", on: onKept(startTask(KindVerify, func(t *Task) { t.Trial = true }), "check b"), do: reports(2, of(keptID)), check: func(s *State) bool { return backup(s, "b1").Verified == 20_000 && backup(s, "b1").Trial }},
	{name: "whole again", on: then(withDamagedBackup, func(t testing.TB, s *State) *State { return play(t, must(t, s, startTask(KindVerify)), "check b") }), do: reports(2, of(keptID+4)), check: all(expectCatalogue("b1 done"), func(s *State) bool { return backup(s, "b1").Fault == "" })},
	{name: "not read", on: onKept(startTask(KindVerify), "check b"), do: reports(2, of(keptID), fails("no network")), check: all(expectCatalogue("b1 done"), func(s *State) bool { return backup(s, "b1").Verified == 0 })},
	{name: "damaged", on: onKept(startTask(KindVerify), "check b"), do: reports(2, of(keptID), damaged), check: all(expectCatalogue("b1 damaged"), func(s *State) bool {
		return backup(s, "b1").Fault == "pack 7 has other bytes" && s.History[len(s.History)-2].Kind == "backup.damaged"
	})},
	{name: "damaged, and others may refer to the same", on: then(withBackup, makesAnother, with(startTask(KindVerify)), func(t testing.TB, s *State) *State { return play(t, s, "check b") }), do: change(reports(2, damaged), func(c *ReportOperation) { c.ID = keptID + 8 }), check: all(expectCatalogue("b1 damaged", "b2 done", "b3 done"), func(s *State) bool {
		return !backup(s, "b1").Suspect && backup(s, "b2").Suspect && !backup(s, "b3").Suspect
	})},
	{name: "suspect, and found whole", on: suspected, do: change(reports(2), func(c *ReportOperation) { c.ID = keptID + 12 }), check: func(s *State) bool { return !backup(s, "b2").Suspect && backup(s, "b2").Verified > 0 }},
	{name: "suspect, and damaged itself", on: suspected, do: change(reports(2, damaged), func(c *ReportOperation) { c.ID = keptID + 12 }), check: func(s *State) bool { return !backup(s, "b2").Suspect && backup(s, "b2").State == BackupDamaged }},
	{name: "damaged, without a fault", on: onKept(startTask(KindVerify), "check b"), do: reports(2, of(keptID), func(c *ReportOperation) { c.Damaged = true }), want: ErrStep},
	{name: "damaged, as it is fetched", on: onKept(startTask(KindRestore), "fetch b"), do: reports(2, of(keptID), damaged), check: expectCatalogue("b1 damaged")},
	{name: "damaged, as it is put in place", on: onKept(startTask(KindRestore), "fetch b", "ok b", "replace b"), do: reports(3, of(keptID), damaged), want: ErrStep},
	{name: "fetched", on: onKept(startTask(KindRestore), "fetch b"), do: reports(2, of(keptID)), check: all(expectTask(StepFetch, Running, "b1 done"), func(s *State) bool { return backup(s, "b1").Verified == 0 })},
}

// storing is homed with a backup at its last step.
func storing(t testing.TB) *State {
	t.Helper()
	return on(startBackup("b1"), "prepare b", "ok b", "copy b", "ok b", "store b")(t)
}

var taskEndRules = []rule{
	{name: "done", on: on(startBackup("b1"), made[:6]...), do: finish(4, StepStore, Done), check: expectTask("", Done, "b1 done")},
	{name: "done before it is stored", on: storing, do: finish(4, StepStore, Done), want: ErrStep},
	{name: "done before the last step", on: on(startBackup("b1"), "prepare b", "ok b"), do: finish(2, StepPrepare, Done), want: ErrStep},
	{name: "done though it failed", on: on(startBackup("b1"), "prepare b", "ok b", "copy b", "ok b", "store b", "bad b x"), do: finish(4, StepStore, Done), want: ErrStep},
	{name: "done before it is begun", on: on(startTask(KindScan)), do: finish(1, StepValidate, Done), want: ErrStep},
	{name: "done at another step", on: on(startBackup("b1"), made[:6]...), do: finish(3, StepStore, Done), want: ErrStep},
	{name: "failed", on: on(startBackup("b1"), "prepare b", "bad b x"), do: finish(2, StepPrepare, Failed), check: all(expectTask("", Failed, "b1 failed"), func(s *State) bool {
		return backup(s, "b1").Fault == "because" && backup(s, "b1").Ended == 13_000 && history(s).Subject == "b"
	})},
	{name: "failed, though it is stored", on: on(startBackup("b1"), made[:6]...), do: finish(4, StepStore, Failed), check: expectTask("", Failed, "b1 done")},
	{name: "failed before it is begun", on: on(startBackup("b1")), do: finish(1, StepValidate, Failed), check: expectTask("", Failed)},
	{name: "failed, a restore", on: onKept(startTask(KindRestore), "fetch b"), do: FinishOperation{ID: keptID, Number: 2, Step: StepFetch, Outcome: Failed}, check: expectTask("", Failed, "b1 done")},
	{name: "expired", on: on(startBackup("b1"), "prepare b", "ok b", "copy b"), at: 1 << 30, do: ExpireOperation{ID: rollID, Step: StepCopy, Number: 3}, check: expectTask("", Expired, "b1 failed")},
	{name: "expired, and stored in time", on: on(startBackup("b1"), made[:6]...), at: 1 << 30, do: ExpireOperation{ID: rollID, Step: StepStore, Number: 4}, check: expectTask("", Expired, "b1 done")},
	{name: "expired too early", on: on(startBackup("b1"), "prepare b"), do: ExpireOperation{ID: rollID, Step: StepPrepare, Number: 2}, want: ErrDeadline},
	{name: "expired at the step before", on: on(startBackup("b1"), "prepare b"), at: 1 << 30, do: ExpireOperation{ID: rollID, Step: StepPrepare, Number: 1}, want: ErrStep},
	{name: "advanced as a handoff", on: on(startBackup("b1")), do: AdvanceOperation{rollID, StepValidate, StepAwait, "b", 70_000}, want: ErrStep},
	{name: "its member is removed", on: on(startBackup("b1"), "prepare b"), do: RemoveMember{ID: "b"}, check: all(expectTask(StepPrepare, Running, "b1 running"), func(s *State) bool {
		o := newest(&testing.T{}, s)
		return o.Current().Finished() && o.Current().Faults() == "b: it is no member any more"
	})},
	{name: "its member is removed, whose node is stopped", on: on(startBackup("b1"), "prepare b", "ok b", "copy b"), do: RemoveMember{ID: "b"}, want: ErrBusy},
	{name: "a member is removed that was to be avoided", on: on(startBackup("b1", avoid("b", "c"))), do: RemoveMember{ID: "b"}, check: func(s *State) bool { return slices.Equal(task(s).Avoid, []string{"c"}) }},

	{name: "cancel before it begins", on: on(startBackup("b1")), do: CancelOperation{ID: rollID, Reason: "no time"}, check: expectTask("", Canceled)},
	{name: "cancel while nobody is stopped", on: on(startBackup("b1"), "prepare b"), do: CancelOperation{ID: rollID, Reason: "no time"}, check: all(expectTask("", Canceled, "b1 failed"), func(s *State) bool { return backup(s, "b1").Fault == "no time" })},
	{name: "cancel while the node is stopped", on: on(startBackup("b1"), "prepare b", "ok b", "copy b"), do: CancelOperation{ID: rollID}, check: all(expectTask(StepCopy, Running, "b1 running"), func(s *State) bool {
		return task(s).Cancel && history(s).Text == "backup 10 stops when the node is back"
	})},
	{name: "cancel while the node is stopped, for a reason", on: on(startBackup("b1"), "prepare b", "ok b", "copy b"), do: CancelOperation{ID: rollID, Reason: "nobody else can produce"}, check: all(expectTask(StepCopy, Running, "b1 running"), func(s *State) bool {
		return task(s).Cancel && history(s).Text == "backup 10 stops when the node is back: nobody else can produce"
	})},
	{name: "cancel twice", on: on(startBackup("b1"), "prepare b", "ok b", "copy b", "cancel"), do: CancelOperation{ID: rollID}, check: all(expectTask(StepCopy, Running, "b1 running"), func(s *State) bool { return history(s).Index == 14 })},
	{name: "cancel when the node is back", on: on(startBackup("b1"), "prepare b", "ok b", "copy b", "ok b"), do: CancelOperation{ID: rollID}, check: expectTask("", Canceled, "b1 failed")},
	{name: "cancel what is stored", on: on(startBackup("b1"), made[:6]...), do: CancelOperation{ID: rollID}, check: expectTask("", Canceled, "b1 done")},
	{name: "cancel while a node's data is replaced", on: onKept(startTask(KindRestore), "fetch b", "ok b", "replace b"), do: CancelOperation{ID: keptID}, want: ErrStep},
	{name: "cancel a restore before", on: onKept(startTask(KindRestore), "fetch b"), do: CancelOperation{ID: keptID}, check: expectTask("", Canceled, "b1 done")},
	{name: "canceled", on: on(startBackup("b1"), "prepare b", "ok b", "copy b", "cancel", "ok b"), do: finish(3, StepCopy, Canceled), check: expectTask("", Canceled, "b1 failed")},
	{name: "canceled, and the copy failed for it", on: on(startBackup("b1"), "prepare b", "ok b", "copy b", "cancel", "bad b canceled"), do: finish(3, StepCopy, Canceled), check: expectTask("", Canceled, "b1 failed")},
	{name: "canceled while the node is stopped", on: on(startBackup("b1"), "prepare b", "ok b", "copy b", "cancel"), do: finish(3, StepCopy, Canceled), want: ErrStep},
	{name: "canceled by nobody", on: on(startBackup("b1"), "prepare b", "ok b"), do: finish(2, StepPrepare, Canceled), want: ErrStep},
}

func TestOnlyThreeAutomaticRestoresADayArePrompt(t *testing.T) {
	const minute = 60_000
	s := &State{Backups: map[string]Backup{"b1": {State: BackupDone}}}
	task := Task{Member: "a", Backup: "b1", Auto: true, Prompt: true}
	for _, c := range []struct {
		minutes int64
		want    bool
	}{{1, true}, {2, true}, {3, true}, {4, false}, {64, true}, {65, false}, {1500, true}, {1501, true}} {
		at := c.minutes * minute
		err := s.checkAutoRestore(task, Entry{At: at, By: "a"}, maxPromptRestores)
		if (err == nil) != c.want {
			t.Fatalf("after %d minutes: got error %v, want accepted %t", c.minutes, err, c.want)
		}
		if err == nil {
			s.Operations = append(s.Operations, Operation{Kind: KindRestore, Task: &task, Started: at, Ended: at, Outcome: Done})
		}
	}
}

func TestABackupThatRunsWhileDamageIsFoundIsSuspect(t *testing.T) {
	for name, c := range map[string]struct {
		version uint32
		outcome Outcome
		want    bool
	}{
		"it is stored":            {runningSuspectSince, Done, true},
		"it fails":                {runningSuspectSince, Failed, false},
		"beside an older program": {runningSuspectSince - 1, Done, false},
	} {
		s := heldAt(c.version, withBackup(t))
		making := s.Index + 1
		s = play(t, must(t, s, startBackup("b2")), "prepare b", "ok b", "copy b", "ok b", "store b")
		verifying := s.Index + 1
		s = play(t, must(t, s, startTask(KindVerify)), "check b")
		s = must(t, s, reports(2, of(verifying), damaged))
		if c.outcome == Done {
			s = must(t, s, reports(4, of(making), reportStored(stored())))
		}
		s = must(t, s, FinishOperation{ID: making, Number: 4, Step: StepStore, Outcome: c.outcome})
		if got := backup(s, "b2").Suspect; got != c.want {
			t.Errorf("%s: got suspect %v, want %v", name, got, c.want)
		}
	}
}
