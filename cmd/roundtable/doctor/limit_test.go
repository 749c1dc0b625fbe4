package doctor

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// hangingSteps returns a check that hangs until answer is closed, and one that passes.
func hangingSteps(answer <-chan struct{}) []step {
	return []step{
		withoutContext("disk space", func(e *exam) {
			<-answer
			e.checkFor("disk space", "").ok("too late")
		}),
		withoutContext("clock", func(e *exam) { e.checkFor("clock", "").ok("synchronized") }),
	}
}

func TestACheckThatHangsFailsAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := &exam{}
		answer := make(chan struct{})
		e.runAll(t.Context(), hangingSteps(answer)...)
		close(answer)
		synctest.Wait()
		got := e.checks
		if len(got) != 2 || got[0].Name != "disk space" || got[0].Status != Failed || got[1].Status != OK {
			t.Errorf("got %+v, want disk space failed and clock ok", got)
		}
	})
}

func TestAnInterruptEndsACheckThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		answer := make(chan struct{})
		began := time.Now()
		new(exam).runAll(ctx, hangingSteps(answer)...)
		if got, want := time.Since(began), time.Second+stopTimeout; got != want {
			t.Errorf("got an end after %s, want %s", got, want)
		}
		close(answer)
		synctest.Wait()
	})
}
