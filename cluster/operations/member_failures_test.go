package operations

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/cluster/health"
	"roundtable/fsm"
)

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
					o.Steps[0].Assignments = []fsm.Assignment{{Member: c.member}}
				}
				w.s.Operations = append(w.s.Operations, o)
				_, v := worksTask(t, w)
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
