package fsm

import (
	"errors"
	"testing"
)

const lostUntil = 1_800_000_000_000

// recovered continues without c, which may have fired jobs until lostUntil.
func recovered(s *State) *State {
	return s.Recovered(Recovery{By: "a", Lost: []string{"c"}, At: lostUntil})
}

// heldAt returns the state of a cluster whose upgrade from an entry version is not finalized.
func heldAt(version uint32, s *State) *State {
	for id, m := range s.Members {
		m.EntryVersion = version
		s.Members = withKey(s.Members, id, m)
	}
	return s
}

// after applies steps a minute after the recovery, and returns the refusal of the last one.
func after(t *testing.T, s *State, steps ...step) (*State, error) {
	t.Helper()
	var r Result
	for _, next := range steps {
		if r.Err != nil {
			t.Fatal(r.Err)
		}
		s, r = s.Apply(Entry{Index: s.Index + 1, At: lostUntil + 60_000, By: "a", Command: next(s)})
	}
	return s, r.Err
}

func settle(done bool) step {
	return func(s *State) Command { return SettleFiring{ID: "j", Firing: s.Jobs["j"].NextFiring(), Done: done} }
}

func TestRecoveryPutsDueFiringsInDoubt(t *testing.T) {
	bound := func(head uint32) step { return as(BoundLostLog{ID: "j", Lost: LostLog{lostUntil, head}}) }
	with := func(when JobSchedule) step { return putJob(scheduled(when)) }
	for name, c := range map[string]struct {
		before, then []step
		doubt        bool
	}{
		"every":           {[]step{putJob()}, []step{fireJob()}, true},
		"cron":            {[]step{with(JobSchedule{Cron: "0 0 * * *"})}, []step{fireJob()}, true},
		"after":           {[]step{with(JobSchedule{After: 1000})}, []step{fireJob()}, true},
		"at_block":        {[]step{with(JobSchedule{AtBlock: 70})}, []step{bound(70), fireJob()}, true},
		"every_blocks":    {[]step{with(JobSchedule{Blocks: 70})}, []step{bound(1000), fireJob()}, true},
		"an unknown head": {[]step{with(JobSchedule{AtBlock: 70})}, []step{fireJob()}, true},
		"a request":       {[]step{with(JobSchedule{}), request}, []step{fireJob()}, true},
		"a last attempt":  {[]step{putJob(), request, fireJob(), failPiece(0), startPiece(0)}, []step{abandonPiece(0)}, true},
		"an expiry":       {[]step{putJob(), request, fireJob(), signTx("a")}, []step{expireTx(90_001)}, true},

		"a later block":   {[]step{with(JobSchedule{AtBlock: 70})}, []step{bound(69), fireJob()}, false},
		"a later request": {[]step{with(JobSchedule{})}, []step{request, fireJob()}, false},
		"a later time":    {[]step{as(PutJob{Spec: actionJob(), Due: lostUntil + 1})}, []step{fireJob()}, false},
		"a command":       {[]step{putJob(byCommand)}, []step{fireJob()}, false},
	} {
		t.Run(name, func(t *testing.T) {
			s, err := after(t, recovered(walkJob(t, leased(t), c.before...)), c.then...)
			if j := s.Jobs["j"]; err != nil || j.NeedsProof() != c.doubt {
				t.Fatalf("%v; the firing is %+v, want a need for proof: %t", err, j.Firing, c.doubt)
			}
			s, err = after(t, recovered(heldAt(7, walkJob(t, leased(t), c.before...))), c.then...)
			if j := s.Jobs["j"]; err != nil || j.InDoubt() != c.doubt || (j.Firing.Running() == 0) != c.doubt {
				t.Fatalf("%v; the firing is %+v", err, j.Firing)
			}
			if !c.doubt {
				return
			}
			for _, refused := range []step{startPiece(0), cancelAs(JobSkipped)} {
				if _, err := after(t, s, refused); !errors.Is(err, ErrJobInDoubt) {
					t.Errorf("%s: got %v, want %v", refused(s).Kind(), err, ErrJobInDoubt)
				}
			}
			if done, err := after(t, s, settle(true)); err != nil || done.Jobs["j"].Counts != (JobCounts{Done: 1}) {
				t.Errorf("settled as done: %v, %+v", err, done.Jobs["j"])
			}
			if _, err := after(t, s, settle(false), startPiece(0), signTx("b"), succeed); err != nil {
				t.Errorf("settled as not done: %v", err)
			}
		})
	}
}

func TestAFiringInDoubtSignsNothing(t *testing.T) {
	s := recovered(walkJob(t, leased(t), putJob(), request, fireJob()))
	if _, err := after(t, s, signTx("a")); !errors.Is(err, ErrJobInDoubt) {
		t.Errorf("got %v", err)
	}
	s, _ = after(t, s, reportOn(0, ReportAttempt{End: EndInDoubt, Text: "no proof"}))
	if _, r := s.Apply(Entry{At: lostUntil + inclusionWindow,
		Command: settle(false)(s)}); !errors.Is(r.Err, ErrJobSettle) {
		t.Errorf("not done, while a transaction may be under way: %v", r.Err)
	}
	if _, err := after(t, s, settle(true), settle(true)); !errors.Is(err, ErrJobSettle) {
		t.Errorf("settled twice: %v", err)
	}
	if _, err := after(t, s, as(RemoveJob{ID: "j"})); !errors.Is(err, ErrJobInUse) {
		t.Errorf("removed: %v", err)
	}
}

func TestARecoveryBeforeFinalizingDisablesTheAction(t *testing.T) {
	s := heldAt(6, walkJob(t, leased(t), putJob()))
	if s = recovered(s); !s.Jobs["j"].Disabled || s.Jobs["j"].Lost != (LostLog{}) || s.Level != 6 {
		t.Errorf("at level %d, the job is %+v", s.Level, s.Jobs["j"])
	}
}

func follower(id, follows string) step {
	spec := actionJob(scheduled(JobSchedule{Follows: follows}))
	spec.ID = id
	return as(PutJob{Spec: spec})
}

func TestAFollowerFiresForEachSuccess(t *testing.T) {
	s := walkJob(t, leased(t), follower("k", "j"), putJob(), request, fireJob(), reportOn(0, ReportAttempt{End: EndUnneeded}),
		request, fireJob(), failPiece(0), startPiece(0), failPiece(0), request, fireJob(), signTx("a"), succeed)
	if q := s.Jobs["k"].Queue; len(q) != 1 || q[0].Block != 51 || q[0].Subject != "j" || q[0].MayRepeat {
		t.Errorf("the queue is %+v", q)
	}
	if _, err := after(t, s, follower("l", "k"), follower("j", "l")); !errors.Is(err, ErrJob) {
		t.Errorf("a cycle: %v", err)
	}
}

func TestAFollowerInheritsTheDoubt(t *testing.T) {
	s := recovered(walkJob(t, leased(t), follower("k", "j"), putJob(byCommand)))
	s, err := after(t, s, fireJob(), reportOn(0, ReportAttempt{End: EndFinal}))
	if err != nil || !s.Jobs["k"].MayHaveFired() {
		t.Errorf("%v; the follower of a command that ran again is %+v", err, s.Jobs["k"])
	}
}

func TestPostponingClearsFailures(t *testing.T) {
	failing := walkJob(t, leased(t), putJob(), request, fireJob(), failPiece(0), startPiece(0), failPiece(0),
		request, fireJob(), failPiece(0), startPiece(0))
	for works, want := range map[bool]int{true: 0, false: 1} {
		j := walkJob(t, failing, reportOn(0, ReportAttempt{End: EndLater, Works: works})).Jobs["j"]
		if j.Failures != want || j.Firing.Pieces[0].Failures != want || j.Announced == works {
			t.Errorf("works %t: %+v, %+v", works, j, j.Firing)
		}
	}
}

func TestThePiecesMayGrowDuringAFiring(t *testing.T) {
	larger := func(j *JobSpec) { j.Range.Piece = 20 }
	s := walkJob(t, withWorker(t), putJob(inPieces(1)), fireJob(), putJob(inPieces(1), larger), finishPiece(101))
	if p := s.Jobs["j"].Firing.Pieces[0]; p.First != 111 || p.Last != 130 {
		t.Errorf("the next piece is %+v", p)
	}
}

var doubt = reportOn(0, ReportAttempt{End: EndInDoubt, Text: "no proof"})

func skipDoubt(s *State) Command {
	return CancelFiring{ID: "j", Firing: s.Jobs["j"].NextFiring(), Outcome: JobSkipped, Reason: "late", InDoubt: true}
}

func TestSkippingAFiringInDoubt(t *testing.T) {
	periodic := recovered(walkJob(t, leased(t), putJob()))
	signed := recovered(heldAt(7, walkJob(t, leased(t), putJob(), fireJob(), signTx("a"))))
	for name, c := range map[string]struct {
		from  *State
		steps []step
		want  error
	}{
		"a periodic firing":           {periodic, steps(fireJob(), doubt, skipDoubt), nil},
		"by an entry of version 9":    {periodic, steps(fireJob(), doubt, cancelAs(JobSkipped)), ErrJobInDoubt},
		"after the operator's answer": {periodic, steps(fireJob(), doubt, settle(false), skipDoubt), ErrJobStale},
		"a request":                   {periodic, steps(request, fireJob(), doubt, skipDoubt), ErrJobStale},
		"with a transaction":          {heldAt(EntryVersion, signed), steps(abandonPiece(0), skipDoubt), ErrJobStale},
	} {
		if _, err := after(t, c.from, c.steps...); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
}
