package action

import (
	"context"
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
		w.prunesQuickly = true
		for range 3 {
			w.want(fsm.EndFinal, "")
		}
		w.wantEffects(3)
	})
	inWorld(t, "an expiry", func(_ *testing.T, w *world) {
		w.prunesQuickly, w.deaf = true, true
		w.want(fsm.EndError, "expired without effect")
	})
	inWorld(t, "a hole is no proof", func(_ *testing.T, w *world) {
		w.prunesQuickly = true
		w.stallAfterSending()
		w.want(fsm.EndError, "lacks block")
		w.want(fsm.EndError, "lacks block")
		w.prunesQuickly = false // as on another member
		w.want(fsm.EndFinal, "")
		w.wantEffects(1)
	})
	inWorld(t, "a success after a hole", func(_ *testing.T, w *world) {
		w.prunesQuickly, w.deaf = true, true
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
