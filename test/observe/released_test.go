package observe

import (
	"fmt"
	"testing"
)

// The tests of this file pin what users' routes, silences and schedules rely on.

func TestAnAlertHasTheInstanceOfItsMember(t *testing.T) {
	t.Parallel()
	var units []unit
	for rule, code := range map[string]string{
		"GateSealed": "gate_sealed", "ManagerCrashLoop": "crash_loop", "NodeDown": "member_unfit",
		"NodeBehind": "node_without_blocks", "StateDatabaseFull": "state_full", "DiskFull": "disk_full",
		"LastResortUnready": "last_resort_unready", "ReaderDown": "reader_down", "ReaderGap": "reader_gap",
		"ReaderUploadsLate": "reader_uploads_late", "CertificateExpires": "certificate_ends",
	} {
		s := series{}
		for _, id := range []string{"m1", "silent", "moved", "unscraped"} {
			s.alertAbout(id, code, "critical", "1x10") // m2 reports them
		}
		s.one("m1", "roundtable_member_info", `id="m1"`, "1x10")
		s.one("m3", "roundtable_member_info", `id="silent"`, "1 stale")
		s.one("old", "roundtable_member_info", `id="moved"`, "1 stale")
		s.one("new", "roundtable_member_info", `id="moved"`, "_ 1x9")
		firing := fmt.Sprintf(`group by (id, instance) (ALERTS{alertstate="firing",alertname=%q})`, rule)
		units = append(units, unit{"1m", rule, s.input(), []exprTest{{firing, "8m", []sampleValue{
			{`{id="m1",instance="m1:9080"}`, 1}, {`{id="silent",instance="m3:9080"}`, 1},
			{`{id="moved",instance="new:9080"}`, 1}, {`{id="unscraped"}`, 1},
		}}}})
	}
	runUnits(t, "1m", units)
}

func TestBackupsWithoutAPlanGrowOld(t *testing.T) {
	t.Parallel()
	const never, once, hourly = "0", "1", "1+3600" // promtool's time begins at 0
	var units []unit
	for name, c := range map[string]struct {
		made, verified         string
		backupPlan, verifyPlan int
		quiet, end, want       string
	}{
		"cron makes and verifies": {hourly, hourly, 0, 0, "50h", "361h", ""},
		"its backups stop":        {once, hourly, 0, 0, "48h", "50h", "BackupOld"},
		"its verifications stop":  {hourly, once, 1, 0, "359h", "361h", "VerifyOld"},
		"it never verifies":       {hourly, "-1e9", 0, 0, "23h", "25h", "VerifyOld"}, // as long ago as 0 really is
		"status judges plans":     {once, once, 1, 1, "50h", "361h", ""},
		"planned, never verified": {hourly, never, 1, 0, "50h", "361h", ""},
	} {
		s := series{}
		s.one("m1", "roundtable_backups", of+`,state="done"`, "3"+forever)
		s.one("m1", "roundtable_backup_last_success_timestamp_seconds", of, c.made+forever)
		s.one("m1", "roundtable_backup_last_verified_timestamp_seconds", of, c.verified+forever)
		s.one("m1", "roundtable_backup_planned", of+`,action="backup"`, fmt.Sprint(c.backupPlan, forever))
		s.one("m1", "roundtable_backup_planned", of+`,action="verify"`, fmt.Sprint(c.verifyPlan, forever))
		const firing = `group by (alertname, repository, kind) (ALERTS{alertstate="firing"})`
		end := exprTest{firing, c.end, nil}
		if c.want != "" {
			end.ExpSamples = []sampleValue{{fmt.Sprintf("{alertname=%q,%s}", c.want, of), 1}}
		}
		units = append(units, unit{"1h", name, s.input(), []exprTest{{firing, c.quiet, nil}, end}})
	}
	runUnits(t, "1h", units)
}
