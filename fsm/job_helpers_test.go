package fsm

import (
	"slices"
	"strings"
	"testing"
)

// step makes a command for the state that it meets. All of them are about the job "j".
type step func(*State) Command

func as(c Command) step { return func(*State) Command { return c } }

func actionJob(changes ...func(*JobSpec)) JobSpec {
	spec := JobSpec{ID: "j", Kind: JobAction, When: JobSchedule{Every: 1000}, Timeout: 60_000, Backoff: 1000, Retries: 1,
		Action: ActionSpec{Account: "eosio", Name: "claimrewards", Actor: "bp", Permission: "claim", Data: "{}"}}
	for _, f := range changes {
		f(&spec)
	}
	return spec
}

func byWorker(j *JobSpec)  { j.Kind, j.Action, j.Needs = JobWorker, ActionSpec{}, "index" }
func byCommand(j *JobSpec) { j.Kind, j.Action, j.HasProgram = JobCommand, ActionSpec{}, true }

func scheduled(when JobSchedule) func(*JobSpec) { return func(j *JobSpec) { j.When = when } }

// inPieces makes a worker follow the chain from block 101, in pieces of ten.
func inPieces(parallel int) func(*JobSpec) {
	return func(j *JobSpec) {
		byWorker(j)
		j.When, j.Range = JobSchedule{}, RangeSpec{From: 101, Piece: 10, Parallel: parallel}
	}
}

func putJob(changes ...func(*JobSpec)) step {
	c := PutJob{Spec: actionJob(changes...), Due: 1000}
	if c.Spec.HasProgram {
		c.File = &JobFile{Digest: "one", Modified: 100}
	}
	return as(c)
}

func runnerOf(s *State) Runner {
	if s.Jobs["j"].Spec.Kind == JobWorker {
		idle := slices.DeleteFunc([]string{"w1", "w2", "w3", "w4"}, s.workerBusy)
		return Runner{Worker: idle[0]}
	}
	return Runner{Member: "b", Incarnation: inc("b", 0)}
}

// fireJob fires the oldest request or the schedule, with a first attempt. Ranges end at block 130.
func fireJob(changes ...func(*FireJob)) step {
	return func(s *State) Command {
		j := s.Jobs["j"]
		c := FireJob{ID: "j", Revision: j.Revision, Firing: j.NextFiring(), LIB: 130, On: ptr(runnerOf(s))}
		if len(j.Queue) > 0 {
			c.Queued = j.Queue[0].Index
		} else if c.Due = j.Due; j.Spec.When.Periodic() {
			c.Next = j.Due + 1000
		}
		for _, f := range changes {
			f(&c)
		}
		return c
	}
}

func unassigned(c *FireJob) { c.On = nil }

func removing(item string) func(*FireJob) {
	return func(c *FireJob) { c.Item, c.Due, c.Next = item, 0, 0 }
}

func startPiece(first uint32) step {
	return func(s *State) Command {
		j := s.Jobs["j"]
		return StartAttempt{ID: "j", Firing: j.NextFiring(), Attempts: j.Firing.Attempts, Piece: first, On: runnerOf(s)}
	}
}

func attemptAt(s *State, first uint32) Attempt {
	for _, p := range s.Jobs["j"].Firing.Pieces {
		if p.First == first {
			return *p.Attempt
		}
	}
	panic("no such piece")
}

// reportOn sends r as the next report of a piece's attempt.
func reportOn(first uint32, r ReportAttempt) step {
	return func(s *State) Command {
		a := attemptAt(s, first)
		r.ID, r.Attempt, r.Order = "j", a.ID, a.Order+1
		return r
	}
}

func finishPiece(first uint32) step {
	return reportOn(first, ReportAttempt{Cursor: first + 9, End: EndFinal})
}

func failPiece(first uint32) step {
	return reportOn(first, ReportAttempt{End: EndError, Text: "broken"})
}

func abandonPiece(first uint32) step {
	return func(s *State) Command {
		a := attemptAt(s, first)
		return AbandonAttempt{ID: "j", Attempt: a.ID, Order: a.Order, Reason: "silent"}
	}
}

func txID(digit string) string { return strings.Repeat(digit, 64) }

// signTx commits a transaction that refers to block 50 and expires at 90 s.
func signTx(digit string) step {
	return func(s *State) Command {
		tx := Transaction{ID: txID(digit), Packed: []byte{1, 2, 3}, Signature: "SIG_K1_x", Expires: 90_000, LIB: 50}
		return CommitTransaction{ID: "j", Attempt: attemptAt(s, 0).ID, Tx: tx}
	}
}

func expireTx(searched int64) step {
	return func(s *State) Command {
		return ExpireTransaction{ID: "j", Attempt: attemptAt(s, 0).ID, Tx: s.Jobs["j"].Firing.Tx.ID, Searched: searched}
	}
}

func cancelAs(outcome JobOutcome) step {
	return func(s *State) Command {
		j := s.Jobs["j"]
		return CancelFiring{ID: "j", Firing: j.NextFiring(), Item: j.Firing.Item(), Outcome: outcome, Reason: "enough"}
	}
}

var (
	succeed = reportOn(0, ReportAttempt{End: EndFinal, Block: 51})
	produce = reportOn(0, ReportAttempt{End: EndFinal, Items: []Item{{Place: "x", Size: 7, Expires: 1}}})
	disable = as(SetJob{ID: "j", Disabled: true})
	request = as(QueueJob{ID: "j"})
)

func register(name string) step { return as(PutWorker{Name: name, Can: []string{"index"}}) }

// withWorker is leased with the workers w1, w2 and w3.
func withWorker(t testing.TB) *State {
	t.Helper()
	return walkJob(t, leased(t), register("w1"), register("w2"), register("w3"))
}

func walkJob(t testing.TB, s *State, steps ...step) *State {
	t.Helper()
	for _, next := range steps {
		s = must(t, s, next(s))
	}
	return s
}
