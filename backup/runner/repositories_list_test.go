package runner

import (
	"context"
	"log/slog"
	"testing"

	"roundtable/backup"
	"roundtable/backup/nodedata"
	"roundtable/backup/worker"
	"roundtable/config"
	"roundtable/fsm"
)

// A worker's errors cross a pipe, so the manager gets a worker.Failure in place of each backup.Damage.
func TestADamagedManifestHidesNoOtherBackupFromTheManager(t *testing.T) {
	t.Parallel()
	var c config.Config
	c.Manager.Home = t.TempDir()
	c.Backup.Repositories = map[string]config.Repository{"main": {URL: "file:///backups"}}
	cfg := func() *config.Config { return &c }
	damage := &worker.Failure{Code: worker.CodeDamaged, Backup: "bad", Text: "backup bad is damaged"}
	repos := &repositories{
		cfg: cfg, paths: nodedata.Paths{Config: cfg}, log: slog.New(slog.DiscardHandler),
		clusterState: func() (*fsm.State, bool) { return nil, false },
		runJob: func(_ context.Context, _ worker.Job, on func(worker.Line)) error {
			on(worker.Line{Info: &backup.Info{ID: "good"}})
			on(worker.Line{Damaged: damage})
			return damage
		},
	}
	all, unreadable, err := repos.list(t.Context(), "main", true, false, nil)
	if err != nil || len(all) != 1 || len(unreadable) != 1 {
		t.Errorf("got %d backups, %d unreadable ones and the error %v, want 1, 1 and none", len(all), len(unreadable), err)
	}
}
