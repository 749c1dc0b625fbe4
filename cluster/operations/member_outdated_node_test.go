package operations

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/fsm"
)

func TestAResumedStepRestartsAnOutdatedNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := rollingAt(fsm.KindRollout, fsm.StepRestart, "b")
		w.now().Assignments[0].Incarnation = incC
		setOutdated := func(a *memberFixture, outdated bool) {
			a.node.Lock()
			defer a.node.Unlock()
			a.node.Info.Outdated = outdated
		}
		a := runMember(t, w, func(a *memberFixture) {
			a.home.view.Config = "x"
			restarted := false
			a.home.block = func(ctx context.Context, call string, _ func(int, string)) error {
				if call != "prove" {
					restarted = true
					setOutdated(a, false)
				}
				if !restarted { // no block comes
					<-ctx.Done()
				}
				return ctx.Err()
			}
		})
		time.Sleep(time.Second)
		setOutdated(a, true) // the new manager has examined the node
		time.Sleep(time.Second)
		if got, want := strings.Join(a.home.said(), "; "), "prove; become ,x; prove"; got != want {
			t.Errorf("asked %q, want %q", got, want)
		}
		if r := a.last(); !r.Ended || r.Fault != "" {
			t.Errorf("reported %+v, want a success", r)
		}
	})
}
