package runner

import (
	"context"
	"testing"
	"time"

	"roundtable/backup/worker"
	"roundtable/fsm"
	"roundtable/test/noderig"
)

func TestTheSnapshotStepDoesNotWaitOutAnOutageOfTheStore(t *testing.T) {
	t.Parallel()
	r := producing(t)
	r.head(3)
	r.runner.backups.readyTimeout = 50 * time.Millisecond
	r.runner.runJob = func(ctx context.Context, j worker.Job, on func(worker.Line)) error {
		if j.Do != worker.DoReady {
			return runWorker(ctx, j, on)
		}
		<-ctx.Done()
		return ctx.Err()
	}
	ctx, cancel := context.WithTimeout(t.Context(), noderig.Patience)
	defer cancel()
	backUp := task(1, fsm.KindBackup, fsm.CopiesSnapshot, shotID)
	if err := r.runner.Snapshot(ctx, backUp, quiet); err != nil {
		t.Fatalf("during the outage: got %v, want a snapshot", err)
	}
	if stored, err := r.runner.Store(t.Context(), backUp, quiet); err != nil || stored.Head == 0 {
		t.Errorf("after the outage: got %+v and %v, want a backup", stored, err)
	}
}
