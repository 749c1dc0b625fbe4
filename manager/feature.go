package manager

import (
	"context"
	"sync"
	"time"

	"roundtable/api"
)

// feature is everything that one part of the product adds to a manager. Each field is optional. A loop must return
// soon after its context ends, and may return earlier if it has nothing to do.
type feature struct {
	// RunWithNode runs on a member with a node, from before the cluster opens until the node is told to stop.
	RunWithNode func(context.Context)
	// Run runs on every member while the cluster is open.
	Run func(context.Context)
	// Lead runs while this member leads. since is when it had applied all entries of earlier leaders.
	Lead func(ctx context.Context, since time.Time)
	// Extension returns the feature's routes, alerts and metrics. It is called once, after the cluster has opened.
	Extension func(api.Config) api.Extension
}

// features lists the features. It is called before the cluster opens, so use m's parts only inside the functions.
func (m *manager) features() []feature {
	lease := feature{
		Run:  func(ctx context.Context) { m.control.Run(ctx) },
		Lead: func(ctx context.Context, since time.Time) { m.control.Lead(ctx, since) },
	}
	operations := feature{
		Run:  func(ctx context.Context) { m.operations.Run(ctx) },
		Lead: func(ctx context.Context, since time.Time) { m.operations.Lead(ctx, since) },
	}
	backups := feature{
		RunWithNode: func(ctx context.Context) { m.local.backup.Run(ctx) },
		Extension:   api.Backups,
	}
	configMap := feature{RunWithNode: func(ctx context.Context) { m.local.update.FollowMap(ctx) }}
	all := []feature{
		lease, operations, backups, configMap, m.jobsFeature(), m.blockTime(), m.lastResort(), m.readerFeature(),
		m.heartbeatFeature(), {Extension: m.recent.Extension},
	}
	return append(all, m.opts.features...)
}

// runNode runs the local node and the features' loops that belong to it.
func (m *manager) runNode(ctx context.Context, features []feature) error {
	defer m.local.Close()
	var loops []func(context.Context)
	for _, f := range features {
		if f.RunWithNode != nil {
			loops = append(loops, f.RunWithNode)
		}
	}
	return m.local.Run(ctx, loops...)
}

// runFeatures runs the features' loops until ctx ends.
func (m *manager) runFeatures(ctx context.Context, features []feature) {
	var wg sync.WaitGroup
	defer wg.Wait()
	for _, f := range features {
		if f.Run != nil {
			wg.Go(func() { f.Run(ctx) })
		}
	}
	_ = m.cluster.Lead(ctx, func(ctx context.Context, since time.Time) { // fails only when stopping
		var wg sync.WaitGroup
		defer wg.Wait()
		for _, f := range features {
			if f.Lead != nil {
				wg.Go(func() { f.Lead(ctx, since) })
			}
		}
	})
}
