package status

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"roundtable/fsm"
)

// Both kinds are backed up daily and expire a day later. A weekly plan verifies them in turn.
func TestEachKindsVerificationIsJudged(t *testing.T) {
	const day = 24 * 3_600_000
	kinds := []string{fsm.CopiesData, fsm.CopiesSnapshot}
	for name, c := range map[string]struct {
		version   uint32
		keepFirst bool
		planFrom  int64
		failing   string
		wantDay   int64 // of the first alert
	}{
		"sound":                  {version: 10, keepFirst: true},
		"stored at version 9":    {version: 9, keepFirst: true},
		"a plan for old backups": {version: 10, keepFirst: true, planFrom: 40},
		"data fails":             {version: 10, failing: fsm.CopiesData, wantDay: 24},
		"snapshots fail":         {version: 10, failing: fsm.CopiesSnapshot, wantDay: 24},
	} {
		state := fsm.New()
		state.Members["a"], state.Backups = fsm.Member{EntryVersion: c.version}, map[string]fsm.Backup{}
		p := fsm.Plan{ID: "proof", Name: fsm.KindVerify, Task: fsm.Task{Repository: "main"}, Every: 7 * day}
		gotDay, text := int64(0), ""
		for d := int64(1); d < 90 && gotDay == 0; d++ {
			now, turn := d*day, ""
			if d%7 == 0 && d > c.planFrom {
				turn, p.Count, p.Fired = kinds[p.Count%2], p.Count+1, now
			}
			for _, kind := range kinds {
				b := fsm.Backup{
					ID: fmt.Sprint(kind, d), Copies: kind, Repository: "main", State: fsm.BackupDone,
					Created: now, Ended: now, Pinned: d == 1 && c.keepFirst,
				}
				if kind == turn && kind != c.failing {
					b.Verified = now
				}
				state.Backups[b.ID] = b
				old := fmt.Sprint(kind, d-1)
				for _, command := range []fsm.Command{fsm.ExpireBackup{ID: old}, fsm.DropBackup{ID: old}} {
					state, _ = state.Apply(fsm.Entry{Index: state.Index + 1, At: now, By: "a", Command: command})
				}
			}
			state.Plans = map[string]fsm.Plan{p.ID: p}
			var alerts Alerts
			(&Snapshot{State: state, Now: time.UnixMilli(now)}).checkBackupAges(&alerts)
			if len(alerts.drafts) > 0 {
				gotDay, text = d, alerts.drafts[0].alert.Text
			}
		}
		if gotDay != c.wantDay || !strings.Contains(text, c.failing) || strings.Contains(text, ", and ") {
			t.Errorf("%s: got %q on day %d, want day %d and only the kind %q", name, text, gotDay, c.wantDay, c.failing)
		}
	}
}

func TestAPlanWithoutAnyGoodBackupIsReported(t *testing.T) {
	const day = 24 * 3_600_000
	task := fsm.Task{Repository: "main", Copies: fsm.CopiesData}
	for name, c := range map[string]struct {
		left    fsm.BackupState
		runs    uint64
		lastRan fsm.Task
		want    string
	}{
		"an old one is left":   {fsm.BackupDone, 9, task, "is too old"},
		"the last has expired": {fsm.BackupExpired, 9, task, "has no good backup"},
		"the last is damaged":  {fsm.BackupDamaged, 9, task, "has no good backup"},
		"a new plan":           {fsm.BackupFailed, 1, task, ""},
		"a changed plan":       {fsm.BackupExpired, 9, fsm.Task{Repository: "main", Copies: fsm.CopiesSnapshot}, ""},
	} {
		state := fsm.New()
		state.Backups = map[string]fsm.Backup{
			"b": {ID: "b", Copies: task.Copies, Repository: task.Repository, State: c.left, Ended: day},
		}
		state.Operations = []fsm.Operation{{ID: 7, Kind: fsm.KindBackup, Outcome: fsm.Done, Task: &c.lastRan}}
		state.Plans = map[string]fsm.Plan{
			"daily": {ID: "daily", Name: fsm.KindBackup, Task: task, Every: day, Count: c.runs, Operation: 7},
		}
		var alerts Alerts
		(&Snapshot{State: state, Now: time.UnixMilli(10 * day)}).checkBackupAges(&alerts)
		got := ""
		for _, d := range alerts.drafts {
			got += d.alert.Text
		}
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
