package runner

import (
	"testing"

	"roundtable/backup/worker"
	"roundtable/config"
)

func TestParallelIsLive(t *testing.T) {
	r := newRig(t)
	r.Up()
	next := *r.Cfg
	next.Backup.Parallel, next.Backup.Repositories = 5, map[string]config.Repository{"far": {URL: "file:///far"}}
	r.updater.Configure(&next)
	if job, err := r.runner.starter.repos.job("far", worker.DoList, ""); err != nil || job.Parallel != 5 {
		t.Errorf("got %d transfers at a time and error %v, want 5", job.Parallel, err)
	}
}
