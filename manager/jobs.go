package manager

import (
	"context"
	"sync"
	"time"

	"roundtable/api"
	"roundtable/internal/logkey"
	"roundtable/jobs"
	"roundtable/jobs/command"
)

// RunJobHelper must be the first call in the main function of a program that runs a manager. A manager runs job
// commands by re-executing its own binary; in such a child process, RunJobHelper does not return.
func RunJobHelper() { command.Main() }

// jobsFeature runs the cluster's jobs.
func (m *manager) jobsFeature() feature {
	parts := sync.OnceValue(m.newJobs)
	return feature{
		Name:      "jobs",
		Run:       func(ctx context.Context) { parts().Run(ctx) },
		Lead:      func(ctx context.Context, since time.Time) { parts().Lead(ctx, since) },
		Extension: func(c api.Config) api.Extension { return parts().Extension(c) },
	}
}

func (m *manager) newJobs() *jobs.Jobs {
	conf := jobs.Config{
		Settings: m.config, Incarnation: m.incarnation, Cluster: m.cluster, Clock: m.control.ClockSkew, Now: m.clock.Now,
		Log: m.log.With(logkey.Part, "jobs"), Hold: m.holdHook(), FollowedBy: m.cluster.FollowedBy,
		QuorumSince: m.cluster.QuorumSince,
	}
	if m.local != nil {
		conf.Node = m.local.Client
		conf.BlockKeys = m.local.BlockKeys
		conf.MaySign = m.saver().MaySign
	}
	return jobs.New(conf)
}
