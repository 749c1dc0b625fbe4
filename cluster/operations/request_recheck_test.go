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

func TestARequestOutlastsADifferenceBetweenReports(t *testing.T) {
	for name, request := range map[string]func(context.Context, *machine) (uint64, error){
		"restart": func(ctx context.Context, m *machine) (uint64, error) { return m.Restart(ctx, "", RequestOptions{}) },
		"upgrade": func(ctx context.Context, m *machine) (uint64, error) {
			return m.Upgrade(ctx, fsm.Upgrade{Tag: "v2.0.0"}, nil, RequestOptions{})
		},
		"backup": func(ctx context.Context, m *machine) (uint64, error) {
			return m.StartTask(ctx, fsm.KindBackup, fsm.Task{Copies: fsm.CopiesData}, RequestOptions{})
		},
		"plan run": func(ctx context.Context, m *machine) (uint64, error) { return m.RunPlan(ctx, "nightly", "") },
		"handoff":  func(ctx context.Context, m *machine) (uint64, error) { return m.manager.Handoff(ctx, "b", "now", "") },
	} {
		for lasts, wantRefusal := range map[time.Duration]bool{550 * time.Millisecond: false, time.Minute: true} {
			synctest.Test(t, func(t *testing.T) {
				m := memberWithRepository(t, nil)
				if _, err := m.PutPlan(t.Context(), nightlyPlan(""), ""); err != nil {
					t.Fatal(err)
				}
				head := m.group.Peers()["a"].Report.Head.Slot
				standbysAt := func(slot chain.Slot) {
					m.group.Report(func(id string, p *health.Peer) {
						if id != "a" {
							p.Report.Head.Slot = slot
						}
					})
				}
				standbysAt(head - 7)
				defer time.AfterFunc(lasts, func() { standbysAt(head) }).Stop()
				_, err := request(t.Context(), m)
				if (err != nil) != wantRefusal || wantRefusal && !strings.Contains(err.Error(), "slots behind") {
					t.Errorf("%s with standbys behind for %s: got %v, want a refusal: %t", name, lasts, err, wantRefusal)
				}
			})
		}
	}
}

// nightlyPlan returns a plan for data backups of a member, or of any for "".
func nightlyPlan(member string) fsm.Plan {
	task := fsm.Task{Copies: fsm.CopiesData, Repository: "main", Member: member}
	return fsm.Plan{ID: "nightly", Name: fsm.KindBackup, Task: task, Every: (24 * time.Hour).Milliseconds()}
}
