package fsm

import "testing"

func clearFiring(s *State) Command { return ClearFiring{ID: "j", Attempt: attemptAt(s, 0).ID} }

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
	fireFollower := func(s *State) Command {
		k := s.Jobs["k"]
		return FireJob{ID: "k", Revision: k.Revision, Firing: 1, Queued: k.Queue[0].Index}
	}
	s, err := after(t, newCluster(t), follower("k", "j"), putFile(JobSchedule{After: thirtyDays}, 1), fireJob(),
		failPiece(0), startPiece(0), failPiece(0), settle(true), fireFollower)
	if err != nil {
		t.Fatal(err)
	}
	if got := s.SpanOfDoubt(s.Jobs["k"]); got.Until != lostUntil || got.Until-got.Since < thirtyDays-60_000 {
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
