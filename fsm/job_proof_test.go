package fsm

import "testing"

func clearFiring(s *State) Command { return AllowSigning{ID: "j", Attempt: attemptAt(s, 0).ID} }

func clearByContract(s *State) Command {
	return AllowSigning{ID: "j", Attempt: attemptAt(s, 0).ID, Unproven: true}
}

func fireFollower(s *State) Command {
	k := s.Jobs["k"]
	return FireJob{ID: "k", Revision: k.Revision, Firing: 1, Queued: k.Queue[0].Index}
}

const thirtyDays = 30 * 24 * 3_600_000

// newCluster was founded at lostUntil.
func newCluster(t *testing.T) *State {
	t.Helper()
	s := leased(t)
	for id, m := range s.Members {
		m.Joined = lostUntil
		s.Members = withKey(s.Members, id, m)
	}
	return s
}

func putFile(when JobSchedule, modified int64) step {
	return as(PutJob{Spec: actionJob(scheduled(when)), File: &JobFile{Digest: "one", Modified: modified}})
}

func TestANewClusterMarksOlderFiles(t *testing.T) {
	monthly := JobSchedule{After: thirtyDays}
	old := putFile(monthly, lostUntil-1)
	for name, c := range map[string]struct {
		steps []step
		want  bool
	}{
		"an older file":         {steps(old), true},
		"a block that has come": {steps(putFile(JobSchedule{AtBlock: 70}, lostUntil-1)), true},
		"after a cancel":        {steps(old, fireJob(unassigned), cancelAs(JobCanceled)), true},
		"a newer file":          {steps(putFile(monthly, lostUntil+1)), false},
		"job add":               {steps(putJob(scheduled(monthly))), false},
		"job run":               {steps(old, request), false},
		"a period has passed":   {steps(putFile(JobSchedule{After: 1000}, lostUntil-1)), false},
		"after a proof":         {steps(old, fireJob(), clearFiring, failPiece(0), startPiece(0), failPiece(0)), false},
	} {
		s, err := after(t, newCluster(t), append(c.steps, fireJob())...)
		if got := s.Jobs["j"].NeedsProof(); err != nil || got != c.want {
			t.Errorf("%s: needs a proof: got %t (%v), want %t", name, got, err, c.want)
		}
	}
}

func TestAFollowerHasTheSpanOfTheJobThatItFollows(t *testing.T) {
	s, err := after(t, newCluster(t), follower("k", "j"), putFile(JobSchedule{After: thirtyDays}, 1), fireJob(),
		failPiece(0), startPiece(0), failPiece(0), settle(true), fireFollower)
	if err != nil {
		t.Fatal(err)
	}
	if got := s.LogGapOf(s.Jobs["k"]); got.Until != lostUntil+inclusionWindow ||
		got.Until-got.Since < thirtyDays-60_000 {
		t.Errorf("got %+v, want the month before %d", got, lostUntil)
	}
}

func TestEveryDroppedFiringIsListed(t *testing.T) {
	const events = 100
	s := walkJob(t, leased(t), follower("k", "j"), putJob(byCommand))
	for range events {
		s = walkJob(t, s, request, fireJob(), reportOn(0, ReportAttempt{End: EndFinal}))
	}
	k, listed := s.Jobs["k"], 0
	for _, d := range k.Displaced {
		listed += int(d.Count)
	}
	if want := events - maxJobQueue; listed != want || len(k.Displaced) != maxDisplaced {
		t.Errorf("got %d firings in %d lines, want %d in %d", listed, len(k.Displaced), want, maxDisplaced)
	}
}

func TestOnlyBlocksSpareAFollowerItsProof(t *testing.T) {
	monthly := scheduled(JobSchedule{After: thirtyDays})
	periodic, claim, report := putJob(), putJob(monthly), putJob(monthly, byCommand)
	fail, retry, sign := failPiece(0), startPiece(0), signTx("a")
	for name, c := range map[string]struct {
		version uint32
		put     step
		steps   []step
		want    bool
	}{
		"blocks":             {10, periodic, steps(clearFiring, sign), false},
		"the contract":       {10, periodic, steps(clearByContract, sign), true},
		"a repeated entry":   {10, periodic, steps(clearByContract, clearFiring, sign), true},
		"the operator":       {10, periodic, steps(doubt, settle(false), retry, sign), true},
		"the next success":   {10, claim, steps(clearByContract, signTx("b"), succeed, request, fireJob(), sign), false},
		"another firing":     {10, periodic, steps(clearByContract, fail, retry, fail, request, fireJob(), sign), false},
		"a failed claim":     {10, claim, steps(clearByContract, fail, retry, fail, fireJob(), sign), true},
		"a failed command":   {10, report, steps(fail, retry, fail, fireJob()), true},
		"held: the operator": {9, periodic, steps(doubt, settle(false), retry, sign), false},
		"held: a command":    {9, report, steps(fail, retry, fail, fireJob()), false},
	} {
		s := recovered(walkJob(t, heldAt(c.version, leased(t)), follower("k", "j"), c.put))
		s = atMinute(t, 1, atMinute(t, 1, s, fireJob()), append(c.steps, succeed)...)
		queue := s.Jobs["k"].Queue
		if got := queue[len(queue)-1].MayRepeat; got != c.want {
			t.Errorf("%s: the follower is marked: got %t, want %t", name, got, c.want)
		}
	}
}

func TestAFollowerSearchesBackToTheFirstLoss(t *testing.T) {
	for name, first := range map[string][]step{
		"a second outage": steps(putJob(scheduled(JobSchedule{})), request, confirmLog(true), fireJob(), clearByContract,
			signTx("a"), confirmLog(true)),
		"an old file after an outage": steps(confirmLog(true), confirmLog(true), putFile(JobSchedule{After: thirtyDays}, 1),
			fireJob(), clearByContract, signTx("a")),
	} {
		s := atMinute(t, 0, newCluster(t), confirmLog(false), follower("k", "j"))
		s = atMinute(t, 5, s, append(first, succeed, fireFollower)...)
		if k := s.Jobs["k"]; !k.NeedsProof() || s.LogGapOf(k).Since > lostUntil {
			t.Errorf("%s: got the span %+v (needs a proof: %t), want it to begin by %d",
				name, s.LogGapOf(k), k.NeedsProof(), int64(lostUntil))
		}
	}
}
