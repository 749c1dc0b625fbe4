package operations

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

func TestABackupDoesNotWaitForANodeOnAnotherFork(t *testing.T) {
	for _, c := range []struct {
		name    string
		forked  bool
		final   chain.Slot
		givesUp bool
	}{
		{name: "the node is on another fork", forked: true, givesUp: true},
		{name: "the node is only behind"},
		{name: "no other node has the final block either", forked: true, final: 1 << 31},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := taskAt(fsm.KindBackup, fsm.CopiesData, fsm.StepCopy, "b")
				w.s.Final.Slot = c.final
				member, _ := worksTask(t, w, func(a *memberFixture, _ *fakeVault) {
					a.group.Report(func(id string, p *health.Peer) { p.Report.Forked = c.forked && id == "b" })
					a.home.block = func(ctx context.Context, _ string, report func(int, string)) error {
						report(0, "its head is behind")
						<-ctx.Done()
						return ctx.Err()
					}
				})
				advanceTime(deadForkDelay - time.Second)
				if r := member.last(); r.Ended {
					t.Fatalf("got the early report %+v, want the step to go on", r)
				}
				advanceTime(5 * time.Second)
				r := member.last()
				if gaveUp := strings.Contains(r.Fault, "fork without our final block"); gaveUp != c.givesUp || r.Ended != c.givesUp {
					t.Errorf("got the report %+v, want it to end because of the fork: %t", r, c.givesUp)
				}
			})
		})
	}
}
