package fsm

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// jobRule is a case that begins with withWorker. Its last step is refused with want, or else accepted.
type jobRule struct {
	name  string
	steps []step
	want  *Refusal
	check func(*State, Job) bool
}

func steps(list ...step) []step { return list }

// repeating runs the steps, and then once more the command that the nth of them made.
func repeating(n int, list ...step) []step {
	var made Command
	original := list[n]
	list[n] = func(s *State) Command {
		made = original(s)
		return made
	}
	return append(list, func(*State) Command { return made })
}

func checkJobRules(t *testing.T, rules []jobRule) {
	for _, r := range rules {
		t.Run(r.name, func(t *testing.T) {
			s := withWorker(t)
			for i, next := range r.steps {
				before := bytesOf(t, s)
				raw, err := Encode(stamp(s, next(s)))
				if err != nil {
					t.Fatal(err)
				}
				e, err := Decode(raw)
				if err != nil {
					t.Fatal(err)
				}
				e.Index = s.Index + 1
				after, result := s.Apply(e)
				if !bytes.Equal(before, bytesOf(t, s)) {
					t.Fatalf("step %d modified the published state", i)
				}
				if i == len(r.steps)-1 && r.want != nil {
					if !errors.Is(result.Err, r.want) {
						t.Fatalf("got %v, want %s", result.Err, r.want.Rule)
					}
					sameBut(t, s, after, "")
				} else if result.Err != nil {
					t.Fatalf("step %d, %s: %v", i, raw, result.Err)
				}
				s = after
			}
			if r.check != nil && !r.check(s, s.Jobs["j"]) {
				t.Fatalf("the job is not as it should be: %+v, firing %+v", s.Jobs["j"], s.Jobs["j"].Firing)
			}
		})
	}
}

func jobLines(s *State) string {
	var kinds []string
	for _, e := range s.History {
		if kind, ok := strings.CutPrefix(e.Kind, "job."); ok {
			kinds = append(kinds, kind)
		}
	}
	return strings.Join(kinds, " ")
}

func endedAs(outcomes ...JobOutcome) func(*State, Job) bool {
	return func(_ *State, j Job) bool {
		same := func(r JobResult, o JobOutcome) bool { return r.Outcome == o }
		return j.Firing == nil && slices.EqualFunc(j.Results, outcomes, same) && j.NextFiring() == uint64(len(outcomes)+1)
	}
}

func cursorAt(block uint32) func(*State, Job) bool {
	return func(_ *State, j Job) bool { return j.Cursor == block }
}

func TestJobDefinitions(t *testing.T) {
	invalid := func(name string, changes ...func(*JobSpec)) jobRule {
		return jobRule{name: name, steps: steps(putJob(changes...)), want: ErrJob}
	}
	many := func(n int, change func(*JobSpec)) (list []step) {
		for i := range n {
			list = append(list, putJob(change, func(j *JobSpec) { j.ID = fmt.Sprint("j", i) }))
		}
		return list
	}
	large := func(j *JobSpec) { j.When, j.Params = JobSchedule{}, `"`+strings.Repeat("x", MaxJobSpec-250)+`"` }
	checkJobRules(t, []jobRule{
		invalid("a path as name", func(j *JobSpec) { j.ID = "a/../b" }),
		invalid("no time limit", func(j *JobSpec) { j.Timeout = 0 }),
		invalid("a negative duration", func(j *JobSpec) { j.Jitter = -1 }),
		invalid("two schedules", scheduled(JobSchedule{Every: 1000, Blocks: 5})),
		invalid("too often", scheduled(JobSchedule{Every: 999})),
		invalid("fired by a job", scheduled(JobSchedule{On: "job.failing"})),
		invalid("with the active permission", func(j *JobSpec) { j.Action.Permission = "active" }),
		invalid("an action without data", func(j *JobSpec) { j.Action.Data = "" }),
		invalid("an action with a range", func(j *JobSpec) { j.Range = RangeSpec{Piece: 1, Parallel: 1} }),
		invalid("an empty range", inPieces(1), func(j *JobSpec) { j.Range.To = 100 }),
		{name: "a program without a file", steps: steps(as(PutJob{Spec: actionJob(byCommand), Due: 1})),
			want: ErrJobProgram},
		{name: "replacing a file's job", steps: steps(putJob(byCommand), putJob()), want: ErrJobFile},
		{name: "removing a file's job", steps: steps(putJob(byCommand), as(RemoveJob{"j", true})), want: ErrJobFile},
		{name: "removing it after its file",
			steps: steps(putJob(byCommand), as(WithdrawJobFile{"j"}), as(RemoveJob{ID: "j"})),
			check: func(s *State, _ Job) bool { return s.Jobs == nil && jobLines(s) == "put removed" }},
		{name: "an unknown job", steps: steps(disable), want: ErrNoJob},
		{name: "too many", steps: many(MaxJobs+1, scheduled(JobSchedule{})), want: ErrJobLimit},
		{name: "too large together", steps: many(maxTotalSpecSize/MaxJobSpec+1, large), want: ErrJobLimit},
		{name: "too often together", steps: many(MaxHourlyFirings/3600+1, byWorker), want: ErrJobLimit},
		{name: "a change keeps the record and the rhythm",
			steps: steps(putJob(byWorker), fireJob(), succeed, putJob(byWorker, func(j *JobSpec) { j.Retries = 5 })),
			check: func(_ *State, j Job) bool { return j.Counts.Done == 1 && j.Due == 2000 && j.Spec.Retries == 5 }},
		{name: "another kind during a firing", steps: steps(putJob(), fireJob(), putJob(byWorker)), want: ErrJobBusy},
		{name: "removed with a transaction", steps: steps(putJob(), fireJob(), signTx("a"), as(RemoveJob{ID: "j"})),
			want: ErrJobInUse},
		{name: "removed with items", steps: steps(putJob(byWorker), fireJob(), produce, as(RemoveJob{ID: "j"})),
			want: ErrJobInUse},
		{name: "a worker without abilities", steps: steps(as(PutWorker{Name: "w2"})), want: ErrJob},
	})
}

func TestTheNewestJobFileWins(t *testing.T) {
	s := withWorker(t)
	apply := func(by string, c Command) error {
		e := stamp(s, c)
		e.By = by
		var r Result
		s, r = s.Apply(e)
		return r.Err
	}
	offer := func(digest string, modified int64) Command {
		return PutJob{Spec: actionJob(byCommand), Due: 1000, File: &JobFile{digest, modified}}
	}
	for i, c := range []struct {
		by      string
		do      Command
		inForce string // "": orphaned
	}{
		{"a", offer("one", 100), "one"},
		{"b", offer("older", 50), "one"},
		{"c", offer("newer", 200), "newer"},
		{"c", offer("restored", 10), "restored"}, // nobody has the one in force any more
		{"c", WithdrawJobFile{"j"}, ""},
		{"b", offer("older", 50), "older"},
		{"a", RemoveMember{ID: "b"}, ""},
	} {
		if err := apply(c.by, c.do); err != nil {
			t.Fatalf("step %d: got %v, want it to be accepted", i, err)
		}
		if j := s.Jobs["j"]; j.Orphaned() != (c.inForce == "") || c.inForce != "" && j.File.Digest != c.inForce {
			t.Fatalf("step %d: %+v of %v, want %q", i, j.File, j.Files, c.inForce)
		}
	}
	e := stamp(s, offer("forged", 900))
	e.Actor = "token:alice"
	if _, r := s.Apply(e); !errors.Is(r.Err, ErrJob) {
		t.Errorf("a token offered a file: %v", r.Err)
	}
}

func TestAJobNeverOverlapsItself(t *testing.T) { // [J1]
	checkJobRules(t, []jobRule{
		{name: "a second firing", steps: steps(putJob(), fireJob(), fireJob()), want: ErrJobBusy},
		{name: "a request waits", steps: steps(putJob(), fireJob(), request, fireJob()), want: ErrJobBusy},
		{name: "a second attempt", steps: steps(putJob(), fireJob(), startPiece(0)), want: ErrJobStale},
		{name: "canceled while it runs", steps: steps(putJob(), fireJob(), cancelAs(JobCanceled)), want: ErrJobStale},
		{name: "one piece at a time", steps: steps(putJob(inPieces(1)), fireJob(), startPiece(111)), want: ErrJobStale},
	})
}

func TestAJobFiresOnce(t *testing.T) { // [J2]
	alarm := as(alarmOf("disk", "b", "full"))
	onAlarm, atBlock := scheduled(JobSchedule{On: "alarm.disk"}), scheduled(JobSchedule{AtBlock: 500})
	afterASecond := scheduled(JobSchedule{After: 1000})
	checkJobRules(t, []jobRule{
		{name: "a due time again", steps: repeating(1, putJob(byWorker), fireJob(), succeed), want: ErrJobStale},
		{name: "a schedule without due times again", want: ErrJobStale,
			steps: repeating(1, putJob(byWorker, afterASecond), fireJob(), succeed)},
		{name: "an old due time with a new number", want: ErrJobStale,
			steps: steps(putJob(byWorker), fireJob(), succeed, fireJob(func(c *FireJob) { c.Due = 1000 }))},
		{name: "for an older definition", want: ErrJobStale,
			steps: steps(putJob(), fireJob(func(c *FireJob) { c.Revision-- }))},
		{name: "early", steps: steps(as(PutJob{Spec: actionJob(), Due: 1 << 40}), fireJob()), want: ErrJobStale},
		{name: "too soon after a success", want: ErrJobStale,
			steps: steps(putJob(byWorker, scheduled(JobSchedule{After: 1001})), fireJob(), succeed, fireJob())},
		{name: "without a next due time", steps: steps(putJob(), fireJob(func(c *FireJob) { c.Next = 0 })), want: ErrJob},
		{name: "enabled at a time that has fired", want: ErrJob,
			steps: steps(putJob(byWorker), fireJob(), succeed, disable, as(SetJob{ID: "j", Due: 1000}))},
		{name: "a block again after enabling", want: ErrJobStale,
			steps: steps(putJob(byWorker, atBlock), fireJob(), succeed, disable, as(SetJob{ID: "j"}), fireJob())},
		{name: "a start again", want: ErrJobStale,
			steps: repeating(2, putJob(), fireJob(unassigned), startPiece(0), failPiece(0))},
		{name: "skipped", steps: steps(putJob(), fireJob(func(c *FireJob) { c.Skip = "late" })), check: endedAs(JobSkipped)},
		{name: "disabled", steps: steps(putJob(), disable, fireJob()), want: ErrJobDisabled},
		{name: "disabled before a retry", want: ErrJobDisabled,
			steps: steps(putJob(), fireJob(), failPiece(0), disable, startPiece(0))},
		{name: "an event", steps: steps(putJob(byWorker, onAlarm), alarm, fireJob(), succeed),
			check: func(_ *State, j Job) bool { return len(j.Queue) == 0 && j.Results[0].Trigger == TriggerEvent }},
		{name: "an event again", want: ErrJobStale,
			steps: repeating(2, putJob(byWorker, onAlarm), alarm, fireJob(), succeed)},
		{name: "events beyond the queue are counted",
			steps: append(append(steps(putJob(onAlarm)), slices.Repeat(steps(request), maxJobQueue)...), alarm),
			check: func(_ *State, j Job) bool { return j.Counts.Dropped == 1 && j.DroppedAt != 0 }},
		{name: "requests beyond the queue", want: ErrJobBusy,
			steps: append(steps(putJob()), slices.Repeat(steps(request), maxJobQueue+1)...)},
	})
}

func TestOnlyTheRunningAttemptReports(t *testing.T) { // [J3]
	beat := reportOn(0, ReportAttempt{})
	var replaced uint64
	remember := func(s *State) Command {
		replaced = attemptAt(s, 0).ID
		return abandonPiece(0)(s)
	}
	tooLate := func(*State) Command { return ReportAttempt{ID: "j", Attempt: replaced, Order: 1, End: EndFinal} }
	staleAbandon := func(s *State) Command { return AbandonAttempt{ID: "j", Attempt: attemptAt(s, 0).ID} }
	later := reportOn(0, ReportAttempt{End: EndLater})
	failFiring := steps(fireJob(), failPiece(0), startPiece(0), failPiece(0))
	checkJobRules(t, []jobRule{
		{name: "replaced", steps: steps(putJob(byWorker), fireJob(), remember, startPiece(0), tooLate), want: ErrAttempt},
		{name: "a report again", steps: repeating(2, putJob(), fireJob(), beat), want: ErrReportOrder},
		{name: "the end again", steps: repeating(2, putJob(byWorker), fireJob(), succeed), want: ErrAttempt},
		{name: "abandoned although it reported", steps: steps(putJob(), fireJob(), beat, staleAbandon), want: ErrJobStale},
		{name: "a state that is no JSON", want: ErrReport,
			steps: steps(putJob(byWorker), fireJob(), reportOn(0, ReportAttempt{State: "{"}))},
		{name: "later uses no retry", check: endedAs(JobDone), steps: steps(putJob(byWorker), fireJob(),
			later, startPiece(0), later, startPiece(0), failPiece(0), startPiece(0), succeed)},
		{name: "only the change enters the history",
			steps: slices.Concat(steps(putJob(byWorker)), failFiring, failFiring, steps(fireJob(), succeed), failFiring),
			check: func(s *State, j Job) bool {
				return jobLines(s) == "put failing recovered" && j.Failures == 1 && j.Results[3].Text == "broken" &&
					endedAs(JobFailed, JobFailed, JobDone, JobFailed)(s, j)
			}},
	})
}

func TestAnActionTakesEffectOnce(t *testing.T) { // [J4]
	signed := func(more ...step) []step { return append(steps(putJob(), fireJob(), signTx("a")), more...) }
	noRetryLeft := func(more ...step) []step {
		return append(signed(failPiece(0), startPiece(0), failPiece(0), startPiece(0)), more...)
	}
	checkJobRules(t, []jobRule{
		{name: "signed again", steps: signed(signTx("b")), want: ErrTransaction},
		{name: "signed again by a retry", steps: signed(abandonPiece(0), startPiece(0), signTx("b")), want: ErrTransaction},
		{name: "dropped before its expiry", steps: signed(expireTx(90_000)), want: ErrTransaction},
		{name: "signed again after its expiry", steps: signed(expireTx(90_001), signTx("b"), succeed),
			check: func(_ *State, j Job) bool { return j.Results[0].Text == txID("b") && j.Results[0].Block == 51 }},
		{name: "the bytes of the last firing", steps: signed(succeed, fireJob(), signTx("a")), want: ErrJobStale},
		{name: "success without a transaction", steps: steps(putJob(), fireJob(), succeed), want: ErrReport},
		{name: "success without a block", steps: signed(reportOn(0, ReportAttempt{End: EndFinal})), want: ErrReport},
		{name: "found without a retry left", steps: noRetryLeft(succeed), check: endedAs(JobDone)},
		{name: "expired without a retry left", steps: noRetryLeft(expireTx(90_001)),
			check: func(s *State, j Job) bool { return endedAs(JobFailed)(s, j) && j.Results[0].Text == "broken" }},
		{name: "resolved although disabled", steps: signed(failPiece(0), disable, startPiece(0), expireTx(90_001)),
			check: endedAs(JobCanceled)},
		{name: "unresolved is not failed", steps: signed(failPiece(0), cancelAs(JobFailed)), want: ErrJob},
		{name: "unresolved is unknown", steps: signed(failPiece(0), cancelAs(JobUnknown)), check: endedAs(JobUnknown)},
		{name: "success counts from the block",
			steps: signed(reportOn(0, ReportAttempt{End: EndFinal, Block: 51, BlockTime: 12_500})),
			check: func(_ *State, j Job) bool { return j.Succeeded == 12_500 && j.Results[0].Ended == 13_000 }},
	})
}

func TestARangeHasNoGap(t *testing.T) { // [J5]
	begun := func(more ...step) []step { return append(steps(putJob(inPieces(1)), fireJob()), more...) }
	three := func(more ...step) []step {
		return append(steps(putJob(inPieces(3)), fireJob(), startPiece(111), startPiece(121)), more...)
	}
	at := func(block uint32) step { return reportOn(101, ReportAttempt{Cursor: block}) }
	done := func(more ...step) []step {
		return append(three(finishPiece(121), finishPiece(111), finishPiece(101)), more...)
	}
	checkJobRules(t, []jobRule{
		{name: "a cursor", steps: begun(at(105)), check: cursorAt(105)},
		{name: "backwards", steps: begun(at(105), at(104)), want: ErrReport},
		{name: "beyond the piece", steps: begun(at(111)), want: ErrReport},
		{name: "final too early", steps: begun(reportOn(101, ReportAttempt{Cursor: 109, End: EndFinal})), want: ErrGap},
		{name: "later pieces first", steps: three(finishPiece(121), finishPiece(111), at(103)), check: cursorAt(103)},
		{name: "all pieces", steps: done(),
			check: func(s *State, j Job) bool { return j.Cursor == 130 && endedAs(JobDone)(s, j) }},
		{name: "the next firing begins at the failed block",
			steps: three(at(103), failPiece(101), startPiece(101), failPiece(101), finishPiece(111), finishPiece(121),
				fireJob(func(c *FireJob) { c.LIB = 9000 })),
			check: func(_ *State, j Job) bool { return j.Failures == 1 && j.Firing.Pieces[0].First == 104 }},
		{name: "no new block", steps: done(fireJob()), check: endedAs(JobDone, JobSkipped)},
		{name: "a redo leaves the cursor", steps: done(as(QueueJob{"j", 50, 59}), fireJob(), finishPiece(50)),
			check: func(_ *State, j Job) bool { return j.Cursor == 130 && j.Results[1].Trigger == TriggerRedo }},
		{name: "a redo beyond the cursor", steps: done(as(QueueJob{"j", 125, 131})), want: ErrJob},
	})
}

func TestJobItems(t *testing.T) {
	listed := func(more ...step) []step { return append(steps(putJob(byWorker), fireJob(), produce), more...) }
	lists := func(item Item) step { return reportOn(0, ReportAttempt{Items: []Item{item}}) }
	flood := steps(putJob(byWorker), fireJob())
	for batch := range MaxItems/128 + 1 {
		items := make([]Item, 128)
		for i := range items {
			items[i].Place = fmt.Sprint(batch, "/", i)
		}
		flood = append(flood, reportOn(0, ReportAttempt{Items: items}))
	}
	count := func(n int) func(*State, Job) bool { return func(_ *State, j Job) bool { return len(j.Items) == n } }
	checkJobRules(t, []jobRule{
		{name: "reported twice", steps: listed(fireJob(), produce), check: count(1)},
		{name: "too many", steps: flood, want: ErrItemLimit, check: count(MaxItems)},
		{name: "on another member", steps: listed(fireJob(), lists(Item{Place: "y", Member: "a"})), want: ErrReport},
		{name: "removed", steps: listed(fireJob(removing("x")), succeed),
			check: func(s *State, j Job) bool { return len(j.Items) == 0 && endedAs(JobDone)(s, j) }},
		{name: "removed before its time", want: ErrJobStale,
			steps: listed(fireJob(), lists(Item{Place: "y"}), succeed, fireJob(removing("y")))},
		{name: "a failed removal", steps: listed(fireJob(removing("x")), failPiece(0)), check: func(s *State, j Job) bool {
			return j.Items[0].Failures == 1 && j.Items[0].Problem == "broken" && endedAs(JobDone)(s, j)
		}},
		{name: "a removal's end does not end the next firing", want: ErrJobStale, steps: repeating(4,
			listed(fireJob(removing("x"), unassigned), cancelAs(JobFailed), fireJob(unassigned))...)},
		{name: "forgotten", steps: listed(as(ForgetItem{"j", "x"})), check: count(0)},
	})
}

func TestJobWorkers(t *testing.T) {
	if MinVersionOf(PutToken{Token{Role: RoleWorker}}) != 6 || MinVersionOf(PutToken{Token{Role: RoleAdmin}}) != 2 {
		t.Error("only the role worker needs entry version 6")
	}
	s := walkJob(t, withWorker(t), putJob(inPieces(2)), fireJob())
	refused := func(want *Refusal, e Entry) {
		t.Helper()
		if _, r := s.Apply(e); !errors.Is(r.Err, want) {
			t.Errorf("%+v: got %v, want %s", e.Command, r.Err, want.Rule)
		}
	}
	refused(ErrJobStale, stamp(s, change(startPiece(111)(s).(StartAttempt), func(c *StartAttempt) { c.On.Worker = "w1" })))
	refused(ErrWorker, change(stamp(s, register("w1")(s)), func(e *Entry) { e.Actor = "token:other" }))
	for i := len(s.Workers); i < MaxWorkers; i++ {
		s = walkJob(t, s, register(fmt.Sprint("x", i)))
	}
	newcomer := stamp(s, register("new")(s))
	refused(ErrJobLimit, newcomer)
	_, full := s.Apply(newcomer)
	if r, ok := errors.AsType[*Refusal](full.Err); !ok || !strings.Contains(r.Hint, "stop a worker") {
		t.Errorf("the hint is not about workers: %#v", full.Err)
	}
	newcomer.At += 3_600_000
	s, _ = s.Apply(newcomer)
	if s.Workers["new"].Seen == 0 || s.Workers["w1"].Seen == 0 || s.Workers["w2"].Seen != 0 {
		t.Errorf("the oldest idle worker, w2, should have made room: %v", s.Workers)
	}
	attempt := attemptAt(s, 101).ID
	if got := walkJob(t, s, finishPiece(101)).Workers["w1"].Ended; got != (LastReport{attempt, 1, EndFinal}) {
		t.Errorf("its last report is %+v", got)
	}
}

// frozenJobSteps has every kind of entry about jobs, for TestFreeze.
func frozenJobSteps() []step {
	cosigned := func(j *JobSpec) {
		j.MoreActions, j.Action.Cosigners = []ActionSpec{j.Action}, []Signer{{"payer", "cpu", "payer.key"}}
	}
	return steps(
		register("w1"), register("w2"),
		as(PutToken{change(tokenOf("t9"), func(k *Token) { k.Role = RoleWorker })}),
		as(PutJobHost{JobHost{Faults: []FileFault{{"bad.toml", "every: no duration"}}, Unconfined: "no Landlock"}}),
		putJob(), fireJob(), signTx("a"), signTx("b"), abandonPiece(0), startPiece(0), expireTx(90_001), signTx("b"),
		reportOn(0, ReportAttempt{End: EndFinal, Block: 51, BlockTime: 1}),
		fireJob(unassigned), disable, cancelAs(JobCanceled), as(RemoveJob{ID: "j"}),
		putJob(byCommand, scheduled(JobSchedule{On: "alarm.disk"})), as(alarmOf("disk", "b", "full")), fireJob(), produce,
		fireJob(removing("x")), failPiece(0), as(ForgetItem{"j", "x"}), as(WithdrawJobFile{"j"}),
		putJob(inPieces(2)), request, fireJob(), startPiece(111), finishPiece(111), failPiece(101), startPiece(101),
		reportOn(101, ReportAttempt{Cursor: 104, Progress: 9, Items: []Item{{Place: "s3://b/k", First: 101, Last: 104}}}),
		as(QueueJob{"j", 90, 99}), as(RemoveJob{ID: "j", Force: true}),

		// Since version 7.
		follower("k", "j"), putJob(cosigned), request, fireJob(), reportOn(0, ReportAttempt{End: EndLater, Works: true}),
		startPiece(0), reportOn(0, ReportAttempt{End: EndInDoubt, Text: "block 7 has it"}), settle(false), startPiece(0),
		signTx("c"), settle(true), request, fireJob(), reportOn(0, ReportAttempt{End: EndUnneeded}),
		as(BoundLostLog{"j", LostLog{Until: 1, Head: 2}}),

		// Since version 8.
		fireJob(func(c *FireJob) { c.Displaced = 2 }), clearFiring, reportOn(0, ReportAttempt{End: EndUnneeded}),

		// Since version 9.
		confirmLog(false), request, fireJob(), confirmLog(true), clearFiring, failPiece(0), as(ConfirmLog{}),

		// Since version 10.
		startPiece(0), clearByContract, signTx("d"), succeed, fireJob(), skipDoubt, doubt, skipDoubt,
		fireJob(), clearByContract,
	)
}
