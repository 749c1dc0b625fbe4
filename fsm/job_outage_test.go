package fsm

import (
	"errors"
	"testing"
)

func confirmLog(outage bool) step {
	return func(s *State) Command {
		return ConfirmLog{Previous: s.Continuity.At, Voters: map[string]string{"a": inc("a", 0)}, Outage: outage}
	}
}

// atMinute applies steps some minutes after lostUntil.
func atMinute(t *testing.T, minute int64, s *State, steps ...step) *State {
	t.Helper()
	for _, next := range steps {
		var r Result
		if s, r = s.Apply(Entry{Index: s.Index + 1, At: lostUntil + minute*60_000, By: "a", Command: next(s)}); r.Err != nil {
			t.Fatal(r.Err)
		}
	}
	return s
}

// wantSpan checks that the firing needs a proof for the time between two minutes, with the usual margins.
func wantSpan(t *testing.T, s *State, from, to int64) {
	t.Helper()
	want := LogGap{lostUntil + from*60_000 - 2000, lostUntil + to*60_000 + inclusionWindow}
	if j := s.Jobs["j"]; !j.NeedsProof() || s.LogGapOf(j) != want {
		t.Errorf("got the span %+v (needs a proof: %t), want %+v", s.LogGapOf(j), j.NeedsProof(), want)
	}
}

func TestASecondOutageWidensOnlyAnOpenMark(t *testing.T) {
	s := atMinute(t, 0, leased(t), confirmLog(false), putJob(scheduled(JobSchedule{})), request)
	s = atMinute(t, 5, s, confirmLog(true), fireJob())
	wantSpan(t, s, 0, 5)
	s = atMinute(t, 10, s, confirmLog(false))
	wantSpan(t, atMinute(t, 15, s, confirmLog(true)), 0, 15)
	wantSpan(t, atMinute(t, 15, s, clearFiring, confirmLog(true)), 10, 15)
}

func TestAPaymentBetweenTwoOutagesDoesNotHideTheFirst(t *testing.T) {
	s := atMinute(t, 0, leased(t), confirmLog(false), putJob())
	s = atMinute(t, 5, s, confirmLog(true), request, fireJob(), signTx("a"), succeed)
	wantSpan(t, atMinute(t, 15, s, confirmLog(true), fireJob()), 0, 15)
}

func TestAFileThatTheImageLacksIsMarked(t *testing.T) {
	s := atMinute(t, 5, atMinute(t, 0, leased(t), confirmLog(false)), confirmLog(true))
	file := putFile(JobSchedule{After: thirtyDays}, lostUntil+60_000)
	wantSpan(t, atMinute(t, 6, s, confirmLog(true), file, fireJob()), 0, 6)
}

func TestAMarkOvertakesARunningAttempt(t *testing.T) {
	noRetry := func(j *JobSpec) { j.Retries = 0 }
	s := atMinute(t, 0, leased(t), confirmLog(false), putJob(noRetry), request, fireJob())
	for range 2 {
		s = atMinute(t, 1, s, confirmLog(true))
		if _, err := after(t, s, signTx("a")); !errors.Is(err, ErrJobInDoubt) {
			t.Errorf("its signature: got %v, want %v", err, ErrJobInDoubt)
		}
		if _, err := after(t, s, clearFiring); !errors.Is(err, ErrJobStale) {
			t.Errorf("its proof: got %v, want %v", err, ErrJobStale)
		}
		s = atMinute(t, 1, s, failPiece(0), startPiece(0))
	}
	atMinute(t, 2, s, clearFiring, signTx("a"), succeed)
}

func TestAClockThatWasAheadLeavesNoMarkInTheFuture(t *testing.T) {
	s := atMinute(t, 0, leased(t), confirmLog(false), putJob(), request)
	s = atMinute(t, 600, s, confirmLog(true))
	wantSpan(t, atMinute(t, 5, s, confirmLog(true), fireJob()), 0, 5)
}

func TestADelayedConfirmationIsRefused(t *testing.T) {
	s := atMinute(t, 0, leased(t), confirmLog(false))
	if _, err := after(t, s, confirmLog(true), as(confirmLog(false)(s))); !errors.Is(err, ErrJobStale) {
		t.Errorf("got %v, want %v", err, ErrJobStale)
	}
}

// The trigger of such a firing has the time at which it began, long after the lost payment.
func TestTheSpanOfAfterBeginsBeforeTheRecovery(t *testing.T) {
	s := atMinute(t, -10, leased(t), putJob(scheduled(JobSchedule{After: 60_000})), fireJob(), signTx("a"), succeed)
	s = atMinute(t, -9, s, confirmLog(false))
	wantSpan(t, atMinute(t, 1, recovered(s), fireJob()), -9, 0)
}

func TestTheSpanOfAfterBeginsWhenItIsDue(t *testing.T) {
	s := atMinute(t, 0, leased(t), putJob(scheduled(JobSchedule{After: 115 * 60_000})), fireJob(), signTx("a"), succeed)
	wantSpan(t, atMinute(t, 120, atMinute(t, 1, s, confirmLog(false)), confirmLog(true), fireJob()), 115, 120)
}
