package action

import (
	"context"
	"slices"
	"testing"
	"time"

	"roundtable/fsm"
)

// stallAfterSending makes the member miss the blocks of some seconds, once, when its transaction has been sent.
func (w *world) stallAfterSending() {
	stalled := false
	w.after = func(call string) error {
		if call == "send" && !stalled {
			stalled = true
			time.Sleep(5 * time.Second)
		}
		return nil
	}
}

func TestANodeWithoutABlockLog(t *testing.T) {
	inWorld(t, "three firings", func(_ *testing.T, w *world) {
		w.forgetful = true
		for range 3 {
			w.want(fsm.EndFinal, "")
		}
		w.wantEffects(3)
	})
	inWorld(t, "an expiry", func(_ *testing.T, w *world) {
		w.forgetful, w.deaf = true, true
		w.want(fsm.EndError, "expired without effect")
	})
	inWorld(t, "a hole is no proof", func(_ *testing.T, w *world) {
		w.forgetful = true
		w.stallAfterSending()
		w.want(fsm.EndError, "lacks block")
		w.want(fsm.EndError, "lacks block")
		w.forgetful = false // as on another member
		w.want(fsm.EndFinal, "")
		w.wantEffects(1)
	})
	inWorld(t, "a success after a hole", func(_ *testing.T, w *world) {
		w.forgetful, w.deaf = true, true
		w.stallAfterSending()
		w.before = func(string) error { w.deaf = len(w.sent) == 0; return nil }
		w.want(fsm.EndFinal, "")
		w.wantEffects(1)
	})
}

func TestAMemberThatMayOnlySearchSignsNothing(t *testing.T) {
	inWorld(t, "another member's job", func(_ *testing.T, w *world) {
		ctx, die := context.WithCancel(w.t.Context())
		w.deaf, w.after = true, func(call string) error {
			if call == "send" {
				die()
			}
			return nil
		}
		w.attempt(ctx)
		w.want(fsm.EndLater, "expired without effect")
		w.wantSigned(1)
	}, func(s *fsm.JobSpec) { s.Member = "m2" })
}

func TestALogThatWasPutBack(t *testing.T) {
	for name, edit := range map[string]func(*fsm.JobSpec){
		"fixed data":          func(*fsm.JobSpec) {},
		"data from a command": func(s *fsm.JobSpec) { s.HasProgram, s.Action.Data = true, "" },
	} {
		inWorld(t, name, func(t *testing.T, w *world) {
			restart := func() {
				time.Sleep(time.Minute)
				w.sender = New(Config{Node: w, Cluster: w, Dir: w.sender.cfg.Dir, Started: time.Now()})
				w.prints(`["bp"]`)
			}
			a := w.start("pay")
			must(t, w.apply(fsm.AbandonAttempt{ID: "pay", Attempt: a.Work.Attempt}))
			backup := w.state
			restart()
			w.want(fsm.EndFinal, "") // a restart alone is no reason for doubt

			w.state = backup
			restart()
			w.want(fsm.EndInDoubt, "but the log does not")
			if len(slices.Concat(w.blocks...)) != 1 {
				t.Error("it was sent again")
			}
			must(t, w.apply(fsm.SettleFiring{ID: "pay", Firing: 1}))
			w.want(fsm.EndFinal, "") // the operator has the last word
		}, edit)
	}
}
