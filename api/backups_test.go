package api

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/cluster/operations"
	"roundtable/fsm"
)

// backupsContract sends a valid request to every backup and plan route.
func backupsContract(t *testing.T, w *world, call func(role wire.Role, method, path, body string, want int, headers ...string) string) {
	t.Helper()
	newest := func() string { return fmt.Sprint(w.newest().ID) }
	data := w.backUp(t, fsm.CopiesData, "default")
	call(wire.Read, http.MethodGet, "/cluster/backups", "", http.StatusOK)
	call(wire.Read, http.MethodGet, "/cluster/backups?kind=data&state=done&repository=default&member=b", "", http.StatusOK)
	call(wire.Read, http.MethodGet, "/cluster/backups/"+data, "", http.StatusOK)

	call(wire.Operate, http.MethodPost, "/cluster/backup",
		`{"kind":"snapshot","member":"c","repository":"far","keep":"30d","limit":"2h","queue":"10m"}`, http.StatusAccepted,
		"Idempotency-Key", "b1")
	w.turn(t, fsm.StepSnapshot, "c")
	w.report(t, "c", 40, "block 1000 of 1020")
	call(wire.Read, http.MethodGet, "/cluster/operations/"+newest(), "", http.StatusOK)
	call(wire.Read, http.MethodGet, "/cluster/backups?state=running", "", http.StatusOK)
	call(wire.Read, http.MethodGet, "/cluster", "", http.StatusOK)
	call(wire.Operate, http.MethodDelete, "/cluster/operations/"+newest(), "", http.StatusOK)
	call(wire.Read, http.MethodGet, "/cluster/backups?state=failed", "", http.StatusOK)

	call(wire.Operate, http.MethodPost, "/cluster/backups/"+data+"/verify", `{"trial":true,"member":"b"}`, http.StatusAccepted)
	w.turn(t, fsm.StepCheck, "b")
	w.putReport(t, fsm.ReportOperation{Member: "b", Ended: true, Text: "whole, and a node came to block 1000"})
	w.finish(t, fsm.Done, "")
	call(wire.Read, http.MethodGet, "/cluster/operations/"+newest(), "", http.StatusOK)
	call(wire.Admin, http.MethodPatch, "/cluster/backups/"+data, `{"expires":"2027-11-21T12:00:00Z"}`, http.StatusOK)
	call(wire.Operate, http.MethodPatch, "/cluster/backups/"+data, `{"pinned":true,"expires":"400d"}`, http.StatusOK)
	call(wire.Operate, http.MethodPatch, "/cluster/backups/"+data, `{"expires":""}`, http.StatusOK)
	call(wire.Operate, http.MethodPatch, "/cluster/backups/"+data, `{"pinned":false}`, http.StatusForbidden)
	call(wire.Admin, http.MethodPatch, "/cluster/backups/"+data, `{"pinned":false}`, http.StatusOK)
	call(wire.Operate, http.MethodPost, "/cluster/backups/"+data+"/restore", `{"member":"c","limit":"1h"}`, http.StatusAccepted)
	w.turn(t, fsm.StepFetch, "c")
	call(wire.Read, http.MethodGet, "/cluster/operations/"+newest(), "", http.StatusOK)
	call(wire.Operate, http.MethodDelete, "/cluster/operations/"+newest(), "", http.StatusOK)

	call(wire.Operate, http.MethodPost, "/cluster/backups/sweep", `{}`, http.StatusAccepted)
	call(wire.Operate, http.MethodDelete, "/cluster/operations/"+newest(), "", http.StatusOK)
	call(wire.Admin, http.MethodPost, "/cluster/backups/sweep", `{"unknown":true,"repository":"far","member":"b"}`, http.StatusAccepted)
	call(wire.Operate, http.MethodDelete, "/cluster/operations/"+newest(), "", http.StatusOK)
	call(wire.Operate, http.MethodPost, "/cluster/backups/scan", `{"repository":"far"}`, http.StatusAccepted)
	call(wire.Operate, http.MethodDelete, "/cluster/operations/"+newest(), "", http.StatusOK)

	call(wire.Read, http.MethodGet, "/v1/list_backups", "", http.StatusOK)
	for _, path := range []string{"/v1/backup", "/v1/snapshot?sync=false", "/v1/restore?backupName=" + data, "/v1/snapshot_restore?snapshotName=latest"} {
		if path == "/v1/snapshot_restore?snapshotName=latest" {
			w.backUp(t, fsm.CopiesSnapshot, "default")
		}
		call(wire.Operate, http.MethodPost, path, "", http.StatusAccepted)
		call(wire.Operate, http.MethodDelete, "/cluster/operations/"+newest(), "", http.StatusOK)
	}

	plan := `{"id":"nightly","kind":"data","cron":"30 3 * * *","keep":"30d","jitter":"10m","blackout":"30s","missed":"catch up","late":"2h","tries":2}`
	call(wire.Operate, http.MethodPost, "/cluster/plans", plan, http.StatusCreated)
	call(wire.Operate, http.MethodPost, "/cluster/plans", plan, http.StatusOK)
	call(wire.Operate, http.MethodPost, "/cluster/plans", `{"id":"check","action":"verify","trial":true,"blocks":172800}`, http.StatusCreated)
	call(wire.Operate, http.MethodPatch, "/cluster/plans/nightly", `{"every":"12h","missed":"skip"}`, http.StatusOK)
	call(wire.Operate, http.MethodPatch, "/cluster/plans/nightly", `{"disabled":true}`, http.StatusOK)
	call(wire.Operate, http.MethodPost, "/cluster/plans/nightly/run", "", http.StatusAccepted)
	call(wire.Read, http.MethodGet, "/cluster/plans/nightly", "", http.StatusOK)
	call(wire.Read, http.MethodGet, "/cluster/plans", "", http.StatusOK)
	call(wire.Operate, http.MethodDelete, "/cluster/operations/"+newest(), "", http.StatusOK)
	call(wire.Operate, http.MethodDelete, "/cluster/plans/check", "", http.StatusOK)
	call(wire.Admin, http.MethodDelete, "/cluster/backups/"+data, "", http.StatusOK)
}

func TestADisabledPlanLeavesItsBackupsUnplanned(t *testing.T) {
	w := newWorld(t)
	w.backUp(t, fsm.CopiesData, "default")
	for _, p := range []fsm.Plan{
		{ID: "nightly", Name: fsm.KindBackup, Task: fsm.Task{Copies: fsm.CopiesData}, Disabled: true},
		{ID: "snapshots", Name: fsm.KindBackup, Task: fsm.Task{Copies: fsm.CopiesSnapshot}},
		{ID: "proof", Name: fsm.KindVerify},
	} {
		p.Every = 3_600_000
		if _, err := w.PutPlan(t.Context(), p, ""); err != nil {
			t.Fatal(err)
		}
	}
	expectMetrics(t, listen(t, w.server(t)),
		`roundtable_backup_planned{action="backup",kind="data",repository="default"} 0`,
		`roundtable_backup_planned{action="verify",kind="data",repository="default"} 1`)
}

func TestBackupMetrics(t *testing.T) {
	w := newWorld(t)
	srv := listen(t, w.server(t))
	if text := scrape(t, srv); strings.Contains(text, "roundtable_backups{") || strings.Contains(text, "roundtable_plan_") {
		t.Error("backup metrics exist without any backup")
	}
	expectMetrics(t, srv, "successful_backups 0", `roundtable_operations_total{kind="backup",outcome="failed"} 0`)
	nightly := fsm.Plan{ID: "nightly", Name: fsm.KindBackup, Every: 3_600_000, Task: fsm.Task{Copies: fsm.CopiesData}}
	if _, err := w.PutPlan(t.Context(), nightly, ""); err != nil {
		t.Fatal(err)
	}
	at, due := fmt.Sprintf("%g", float64(now.Unix())), fmt.Sprintf("%g", float64(now.Unix()+3600))
	of := `{kind="data",repository="default"}`
	expectMetrics(t, srv, "roundtable_backup_last_success_timestamp_seconds"+of+" 0",
		`roundtable_plan_due_timestamp_seconds{action="backup",plan="nightly"} `+due,
		`roundtable_backup_planned{action="backup",kind="data",repository="default"} 1`,
		`roundtable_backup_planned{action="verify",kind="data",repository="default"} 0`,
		`roundtable_plan_fired_timestamp_seconds{action="backup",plan="nightly"} 0`, `roundtable_plan_failing{action="backup",plan="nightly"} 0`)

	id := w.backUp(t, fsm.CopiesData, "default")
	expectMetrics(t, srv, "roundtable_backup_last_success_timestamp_seconds"+of+" "+at,
		"roundtable_backup_last_verified_timestamp_seconds"+of+" 0", "roundtable_backup_seconds"+of+" 0",
		`roundtable_backup_bytes{kind="data",repository="default",what="stored"} 1.048576e+08`,
		`roundtable_backup_bytes{kind="data",repository="default",what="size"} 3.221225472e+09`,
		"roundtable_backup_stored_bytes"+of+" 1.048576e+08", `roundtable_backups{kind="data",repository="default",state="done"} 1`,
		`roundtable_backups{kind="data",repository="default",state="damaged"} 0`,
		"successful_backups 1", `roundtable_operations_total{kind="backup",outcome="done"} 1`)

	if _, err := w.RunPlan(t.Context(), "nightly", ""); err != nil {
		t.Fatal(err)
	}
	expectMetrics(t, srv, `roundtable_operations_running{kind="backup"} 1`, `roundtable_operation_percent{kind="backup"} 0`)
	w.turn(t, fsm.StepPrepare, "b")
	w.report(t, "b", 50, "half")
	expectMetrics(t, srv, `roundtable_operation_percent{kind="backup"} 20`, `roundtable_backups{kind="data",repository="default",state="running"} 1`)
	w.end(t, "b", "the bucket is missing")
	w.finish(t, fsm.Failed, "the bucket is missing")
	expectMetrics(t, srv, `roundtable_plan_failing{action="backup",plan="nightly"} 1`,
		`roundtable_plan_firings_total{action="backup",plan="nightly"} 1`, `roundtable_plan_skipped_total{action="backup",plan="nightly"} 0`,
		`roundtable_backups{kind="data",repository="default",state="failed"} 1`, "successful_backups 1")

	if _, err := w.StartTask(t.Context(), fsm.KindVerify, fsm.Task{Backup: id}, operations.RequestOptions{}); err != nil {
		t.Fatal(err)
	}
	w.turn(t, fsm.StepCheck, "c")
	w.end(t, "c", "")
	w.finish(t, fsm.Done, "")
	expectMetrics(t, srv, "roundtable_backup_last_verified_timestamp_seconds"+of+" "+at)
}

func TestBackupAlertsEndWhenFixed(t *testing.T) {
	w := newWorld(t)
	s := w.server(t)
	want := func(parts ...string) {
		t.Helper()
		got := alertTexts(s)
		if len(got) != len(parts) {
			t.Fatalf("%q, want %q", got, parts)
		}
		for i, p := range parts {
			if !strings.Contains(got[i], p) {
				t.Errorf("%q, want %q", got[i], p)
			}
		}
	}
	id := w.backUp(t, fsm.CopiesData, "default")
	want()
	if _, err := w.StartTask(t.Context(), fsm.KindVerify, fsm.Task{Backup: id}, operations.RequestOptions{}); err != nil {
		t.Fatal(err)
	}
	w.turn(t, fsm.StepCheck, "c")
	w.putReport(t, fsm.ReportOperation{Member: "c", Ended: true, Fault: "pack 3 has other bytes", Damaged: true})
	w.finish(t, fsm.Failed, "pack 3 has other bytes")
	want("backup " + id + " in repository default is damaged: pack 3 has other bytes")
	w.backUp(t, fsm.CopiesSnapshot, "default")
	if _, err := w.StartTask(t.Context(), fsm.KindBackup, fsm.Task{Copies: fsm.CopiesSnapshot}, operations.RequestOptions{}); err != nil {
		t.Fatal(err)
	}
	w.turn(t, fsm.StepSnapshot, "b")
	w.end(t, "b", "the chain stands still")
	w.finish(t, fsm.Failed, "the chain stands still")
	want("is damaged", "the newest chain snapshot in repository default failed: the chain stands still; the last good one is from 2026-11-21 12:00:00Z")
	w.apply(t, fsm.ExpireBackup{ID: id})
	want("the newest chain snapshot")
	w.backUp(t, fsm.CopiesSnapshot, "default")
	want()

	if _, err := w.PutPlan(t.Context(), fsm.Plan{ID: "check", Name: fsm.KindSweep, Every: 3_600_000}, ""); err != nil {
		t.Fatal(err)
	}
	want()
	if _, err := w.RunPlan(t.Context(), "check", ""); err != nil {
		t.Fatal(err)
	}
	o := fmt.Sprint(w.newest().ID)
	w.finish(t, fsm.Failed, "nobody is fit")
	want("the last run of plan check failed: nobody is fit")
	if got := s.Alerts()[0]; got.Hint != "roundtable operations "+o || got.Subject != "check" || got.Since != wire.FormatMillis(now.UnixMilli()) {
		t.Errorf("%+v", got)
	}
	s.cfg.Now = func() time.Time { return now.Add(3 * time.Hour) }
	w.apply(t, fsm.SetPlan{ID: "check", Disabled: true})
	var text []string
	for _, a := range alertTexts(s) {
		if strings.Contains(a, "plan") {
			text = append(text, a)
		}
	}
	if text != nil {
		t.Errorf("a plan that is switched off: %q", text)
	}
	w.apply(t, fsm.SetPlan{ID: "check", Due: now.Add(time.Hour).UnixMilli()})
	if got := fmt.Sprint(alertTexts(s)); !strings.Contains(got, "the last run of plan check failed") {
		t.Error(got)
	}
	if _, err := w.RunPlan(t.Context(), "check", ""); err != nil {
		t.Fatal(err)
	}
	w.turn(t, fsm.StepSweep, "b")
	w.end(t, "b", "")
	w.finish(t, fsm.Done, "")
	if got := fmt.Sprint(alertTexts(s)); !strings.Contains(got, "plan check was due at 2026-11-21 13:00:00Z and has not started") {
		t.Error(got)
	}
}
