package test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"roundtable/drill"
	"roundtable/test/box"
	"roundtable/test/files"
)

// beforeJobs is a commit whose program cannot read the log entries of jobs, and has only the fixed lease.
const beforeJobs = "7c0f58b"

// TestRollsWithJobFiles upgrades a producing cluster that has a job file on every member already. The job starts only
// once the upgrade is finalized, even under an upgraded leader, and no slot is missed.
func TestRollsWithJobFiles(t *testing.T) {
	if testing.Short() {
		t.Skip("starts real processes")
	}
	old := box.BuildAt(t, built, beforeJobs) // before the parallel tests begin, as in TestRollsFromTheRelease
	syscall.Sync()
	t.Parallel()
	b, marks := layOut(t, drill.Options{}), t.TempDir()
	mark := filepath.Join(marks, "ran")
	job := fmt.Sprintf("every = \"1s\"\n[command]\nrun = [\"sh\", \"-c\", %q]\nwrite = [%q]\n",
		fmt.Sprintf(`echo >>'%s' && echo '{"final":true}'`, mark), marks)
	for _, m := range b.Members {
		m.Program = old
		box.Must(t, os.MkdirAll(filepath.Join(m.Home, "jobs.d"), 0o700))
		files.Write(t, filepath.Join(m.Home, "jobs.d", "tick.toml"), job)
	}
	b.Up()

	current, last := filepath.Join(built, "roundtable"), b.Get(b.View().Holder())
	upgraded := b.others(last.ID)
	b.roll(current, upgraded)
	if b.View().Leader == last.ID {
		b.MoveLeadershipFrom(last)
	}
	box.AwaitSlot(drill.SlotNow() + 10) // time for several firings
	for _, m := range upgraded {
		list, err := m.APIClient().Jobs(t.Context())
		if err != nil || len(list.Jobs) > 0 {
			t.Errorf("while %s is not upgraded, %s has the jobs %+v: %v", last.ID, m.ID, list.Jobs, err)
		}
	}
	if _, err := os.Stat(mark); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the job ran before %s was upgraded: %v", last.ID, err)
	}
	b.AwaitHealthy() // an entry that it cannot read would have ended the last member

	b.Stop(last)
	last.Program = current
	box.Must(t, b.StartMember(last))
	b.AwaitHealthy()
	b.finalize()
	b.Eventually(time.Minute, "three firings, and the file on all members", func(ctx context.Context) error {
		j, err := last.APIClient().Job(ctx, "tick")
		if err == nil && (j.Counts.Done < 3 || len(j.Members) != len(b.Members)) {
			err = fmt.Errorf("%+v", j)
		}
		return err
	})
	runs, r := strings.Count(files.Read(t, mark), "\n"), b.CheckSlots(false)
	t.Logf("%d slots due, %d missed, %d signed twice; the job ran %d times", r.SlotsDue, r.Missed.Total, r.Doubled, runs)
}
