package observe

import (
	"fmt"
	"testing"
	"time"

	"roundtable/api/status"
	"roundtable/cluster/operations"
	"roundtable/fsm"
	"roundtable/test/box"
)

// TestAMonthOfPlans follows the plans of the backup guide for 31 days. The manager's rule for backups judges each
// sample, and promtool evaluates the deployed rules on the result, beside the metrics of a healthy cluster.
func TestAMonthOfPlans(t *testing.T) {
	short(t)
	t.Parallel()
	const hour, day = 3_600_000, 24 * 3_600_000
	backup := func(id, kind string, every int64, cron string) fsm.Plan {
		return fsm.Plan{ID: id, Name: fsm.KindBackup, Task: fsm.Task{Repository: "default", Copies: kind}, Every: every, Cron: cron}
	}
	snapshots := backup("snapshots", fsm.CopiesSnapshot, 6*hour, "")
	nightly, weekly := backup("nightly", "data", 0, "30 3 * * *"), backup("weekly", "data", 7*day, "")
	proof := fsm.Plan{ID: "proof", Name: fsm.KindVerify, Task: fsm.Task{Repository: "default"}, Every: 7 * day}
	var units []unit
	for name, tc := range map[string]struct {
		plans   []fsm.Plan
		failing string // the plan that achieves nothing after ten days
		want    string
	}{
		"only snapshots":         {plans: []fsm.Plan{snapshots}},
		"daily":                  {plans: []fsm.Plan{snapshots, nightly, proof}},
		"weekly":                 {plans: []fsm.Plan{weekly, proof}},
		"weekly, never verified": {plans: []fsm.Plan{weekly}},
		"daily backups stop":     {[]fsm.Plan{nightly}, "nightly", "BackupOld"},
		"weekly backups stop":    {[]fsm.Plan{weekly}, "weekly", "BackupOld"},
		"the verifications stop": {[]fsm.Plan{nightly, proof}, "proof", "VerifyOld"},
	} {
		fired := exprTest{`group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[31d]))`, "744h", nil}
		if tc.want != "" {
			fired.ExpSamples = []sampleValue{{fmt.Sprintf("{alertname=%q}", tc.want), 1}}
		}
		units = append(units, unit{"2h", name, month(t, tc.plans, tc.failing).input(), []exprTest{fired}})
	}
	runUnits(t, "2h", units)
}

// month returns a sample for every second hour.
func month(t *testing.T, plans []fsm.Plan, failing string) series {
	t.Helper()
	began, state := time.Unix(0, 0), fsm.New() // promtool's time begins at 0
	state.Plans, state.Backups = map[string]fsm.Plan{}, map[string]fsm.Backup{}
	schedule := func(p fsm.Plan, after time.Time) {
		due, err := operations.NextDue(p, after)
		box.Must(t, err)
		p.Due = due.UnixMilli()
		state.Plans[p.ID] = p
	}
	for _, p := range plans {
		schedule(p, began)
	}
	tracker, err := status.NewTracker()
	box.Must(t, err)
	values := map[string]string{"backup_old": "", "verify_old": "", "plan_late": "", "catalogue_full": ""}
	for now := began; now.Sub(began) <= 31*24*time.Hour; now = now.Add(2 * time.Hour) {
		for _, p := range plans {
			if p = state.Plans[p.ID]; p.Due > now.UnixMilli() {
				continue
			}
			p.Count, p.Fired = p.Count+1, p.Due
			if schedule(p, now); p.ID != failing || now.Sub(began) < 10*24*time.Hour {
				runPlan(state, p)
			}
		}
		raised := map[string]bool{}
		snapshot := &status.Snapshot{State: state, Now: now}
		for _, a := range tracker.Evaluate(now, func(alerts *status.Alerts) { status.BackupRule().Check(snapshot, alerts) }) {
			if _, known := values[a.Code]; !known {
				t.Fatalf("got the alert %s: %s", a.Code, a.Text)
			}
			raised[a.Code] = true
		}
		for code := range values {
			values[code] += map[bool]string{true: " 1", false: " _"}[raised[code]]
		}
	}
	s := healthy()
	for code, samples := range values {
		s.alert(code, "warning", samples)
	}
	return s
}

// runPlan adds a backup, or verifies the newest one of the kind whose turn it is.
func runPlan(state *fsm.State, p fsm.Plan) {
	if p.Name == fsm.KindVerify && len(state.Backups) > 0 {
		kinds := status.BackupSummaries(state, p.Fired)
		newest := kinds[(p.Count-1)%uint64(len(kinds))].Newest
		newest.Verified = p.Fired
		state.Backups[newest.ID] = newest
	} else if p.Name == fsm.KindBackup {
		id := fmt.Sprintf("%012d-%s", p.Fired, p.ID)
		state.Backups[id] = fsm.Backup{
			ID: id, Repository: p.Task.Repository, Copies: p.Task.Copies, State: fsm.BackupDone, Created: p.Fired, Ended: p.Fired,
		}
	}
}
