package manager

import (
	"context"
	"time"

	"roundtable/cluster/control"
	"roundtable/cluster/health"
	"roundtable/cluster/operations"
	"roundtable/fsm"
	"roundtable/internal/logkey"
	"roundtable/manager/saving"
)

// scanQueueTime is how long the scan after a takeover waits for other operations.
const scanQueueTime = 30 * time.Minute

// savingFeature saves the cluster in its backup repositories. A witness has none.
func (m *manager) savingFeature() feature {
	f := feature{Name: "record"}
	if !m.cfg.HasNode() {
		return f
	}
	f.Run = func(ctx context.Context) { m.saver().Run(ctx) }
	f.Report = func(c *control.Config, g *guard) {
		c.Saving = guarded(g, func() health.Record { return m.saver().Report() })
	}
	return f
}

// newSaver needs the open cluster.
func (m *manager) newSaver() *saving.Saver {
	return saving.New(saving.Config{
		Incarnation: m.incarnation, Settings: m.config, Files: Files(m.cfg), Cluster: m.cluster,
		Repositories: m.local.backup, Supersede: m.control.Supersede,
		Now: m.clock.Now, Log: m.log.With(logkey.Part, "record"),
		SharedDigests: func() string {
			if summary := m.sharedSummary.Load(); summary != nil {
				return string(summary.Topics)
			}
			return ""
		},
		Scan: func(ctx context.Context, repository string) error {
			task := fsm.Task{Repository: repository}
			_, err := m.operations.StartTask(ctx, fsm.KindScan, task, operations.RequestOptions{Queue: scanQueueTime})
			return err
		},
	})
}
