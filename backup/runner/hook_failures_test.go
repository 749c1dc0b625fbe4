package runner

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"roundtable/cluster/operations"
	"roundtable/fsm"
	"roundtable/test/kit"
)

// hookRig is a runner without a node, whose only hook is a post_hook.
type hookRig struct {
	*rig
	heard string
}

func newHookRig(t *testing.T) hookRig {
	r := newRig(t)
	heard := r.File("heard", "")
	r.Cfg.Backup.PostHook = r.File("post", "#!/bin/sh\necho $ROUNDTABLE_BACKUP $ROUNDTABLE_OUTCOME >> "+heard+"\n")
	r.filed()
	return hookRig{r, heard}
}

// cleanUp does what the controller does when no operation is running.
func (r hookRig) cleanUp(failed ...operations.FailedBackup) {
	if err := r.runner.Forget(r.T.Context(), func(string) bool { return false }); err != nil {
		r.T.Fatal(err)
	}
	r.runner.ReportFailures(r.T.Context(), failed)
}

func (r hookRig) expect(t *testing.T, want string) {
	t.Helper()
	if got := kit.ReadFile(t, r.heard); got != want {
		t.Errorf("post_hook heard %q, want %q", got, want)
	}
}

func failedNow(operation uint64, backup string) operations.FailedBackup {
	return operations.FailedBackup{Operation: operation, Backup: backup, Repository: "main", Ended: time.Now()}
}

func TestPostHookHearsOfAFailedBackupOnce(t *testing.T) {
	for name, c := range map[string]struct {
		journal *journal
		want    string
	}{
		"before any journal":          {nil, "x failed\n"},
		"without pre_hook":            {&journal{Stage: stageSnapshot}, "x failed\n"},
		"after pre_hook":              {&journal{Hooked: true}, "x failed\n"},
		"after its commit":            {&journal{Stage: stageCommitted}, "x failed\n"},
		"after the hook has been run": {&journal{Stage: stageCommitted, Over: true}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			r := newHookRig(t)
			if j := c.journal; j != nil {
				j.Operation = 7
				j.Kind = fsm.KindBackup
				j.Backup = "x"
				if err := r.runner.backups.save(j, "plant"); err != nil {
					t.Fatal(err)
				}
			}
			failure := failedNow(7, "x")
			r.cleanUp() // the journal may go before the failure is listed
			r.cleanUp(failure)
			r.filed() // a new process
			r.cleanUp(failure)
			r.expect(t, c.want)
		})
	}
}

func TestPostHookHearsOfAFailureWhileItsMemberWasDown(t *testing.T) {
	r := newHookRig(t)
	beforeUpgrade := failedNow(1, "old")
	beforeUpgrade.Ended = beforeUpgrade.Ended.Add(-time.Hour)
	r.cleanUp(beforeUpgrade)
	whileDown := failedNow(2, "new")
	r.filed()
	r.runner.backups.reported.opened = time.Now().Add(time.Hour)
	r.cleanUp(beforeUpgrade, whileDown)
	r.expect(t, "new failed\n")
}

func TestPostHookHearsOfAFailureThatCannotBeRecorded(t *testing.T) {
	r := newHookRig(t)
	if err := os.MkdirAll(filepath.Join(r.runner.paths.Journal("reported.json"), "in the way"), 0o700); err != nil {
		t.Fatal(err)
	}
	failure := failedNow(1, "x")
	r.cleanUp(failure)
	r.cleanUp(failure)
	r.expect(t, "x failed\n")
}

func TestTheRecordOfReportsKeepsOnlyWhatIsNeeded(t *testing.T) {
	r := newHookRig(t)
	remembered := failedNow(1, "x")
	r.cleanUp(remembered)
	for i := range uint64(2 * recentReports) {
		r.runner.backups.markReported(&journal{Operation: i + 2, Backup: "y"})
	}
	r.cleanUp(remembered)
	r.expect(t, "x failed\n")
	if got := len(r.runner.backups.reported.record.Backups); got != recentReports+1 {
		t.Errorf("got %d entries, want %d", got, recentReports+1)
	}
}

func TestAJournalThatStaysDoesNotRepeatPostHook(t *testing.T) {
	r := newHookRig(t)
	unreleased := &journal{Operation: 1, Kind: fsm.KindBackup, Backup: "x", Volume: "of a driver that is gone"}
	if err := r.runner.backups.save(unreleased, "plant"); err != nil {
		t.Fatal(err)
	}
	r.cleanUp()
	for i := range uint64(recentReports) {
		r.runner.backups.markReported(&journal{Operation: i + 2, Backup: "y"})
	}
	r.cleanUp() // the record drops x
	r.cleanUp()
	r.expect(t, "x failed\n")
}
