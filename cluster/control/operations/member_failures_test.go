package operations

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/cluster/health"
	"roundtable/fsm"
	"roundtable/internal/feature/capability"
)

// reportingVault keeps the last list of failures.
type reportingVault struct {
	*fakeVault
	failures []uint64
}

func (v *reportingVault) ReportFailures(_ context.Context, list []capability.FailedBackup) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.failures = nil
	for _, f := range list {
		v.failures = append(v.failures, f.Operation)
	}
}

func TestAMemberReportsItsFailedBackups(t *testing.T) {
	for name, c := range map[string]struct {
		outcome        fsm.Outcome
		member, dead   string
		begun, earlier bool
		want           bool
	}{
		"failed":                      {outcome: fsm.Failed, member: "b", want: true},
		"expired while it was down":   {outcome: fsm.Expired, member: "b", earlier: true, want: true},
		"canceled while it worked":    {outcome: fsm.Canceled, member: "b", begun: true, want: true},
		"canceled in the queue":       {outcome: fsm.Canceled, member: "b"},
		"done":                        {outcome: fsm.Done, member: "b", begun: true},
		"another member's":            {outcome: fsm.Failed, member: "c", dead: "a"},
		"nobody's, and a is first":    {outcome: fsm.Failed},
		"nobody's, and b is first":    {outcome: fsm.Failed, dead: "a", want: true},
		"nobody's, before it started": {outcome: fsm.Failed, dead: "a", earlier: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := taskAt(fsm.KindBackup, fsm.CopiesData, fsm.StepPrepare, "b").ended("b", "")
				if c.dead != "" {
					w.report(c.dead, func(p *health.Peer) { p.Alive = false })
				}
				o := fsm.Operation{
					ID: 1, Kind: fsm.KindBackup, Outcome: c.outcome, Ended: time.Now().UnixMilli(),
					Task: &fsm.Task{Repository: "main", Backup: "x", Member: c.member}, Steps: []fsm.Step{{}},
				}
				if c.earlier {
					o.Ended--
				}
				if c.begun {
					o.Steps[0].Parts = []fsm.Part{{Member: c.member}}
				}
				w.s.Operations = append(w.s.Operations, o)
				v := new(reportingVault)
				worksTask(t, w, func(a *memberFixture, plain *fakeVault) {
					v.fakeVault = plain
					a.backups = v
				})
				advanceTime(time.Second)
				v.mu.Lock()
				defer v.mu.Unlock()
				if got := slices.Contains(v.failures, o.ID); got != c.want {
					t.Errorf("got reported = %t, want %t", got, c.want)
				}
			})
		})
	}
}
