package manager

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"roundtable/api"
	"roundtable/cluster/control"
)

// feature is everything that one part of the product adds to a manager. Only Name is required. A loop must return soon
// after its context ends. Every goroutine that a feature starts must defer panics.Recover.
type feature struct {
	Name string // for the log and the alert
	// Essential makes a panic terminate the process. Any other feature is stopped instead, and raises an alert.
	Essential bool

	// Open is called when startup reaches Stage; an error aborts startup. If it returns a loop, the loop runs until
	// shutdown unwinds to the same stage, and then has CloseTime to return. It must not return earlier.
	Open      func(context.Context) (loop func(context.Context) error, err error)
	Stage     stage
	CloseTime time.Duration

	// The next three loops may return early if they have nothing to do.

	// RunWithNode runs on a member with a node, from before the cluster opens until the node is told to stop.
	RunWithNode func(context.Context)
	// Run runs on every member while the cluster is open.
	Run func(context.Context)
	// Lead runs while this member is the raft leader. since is when it finished applying earlier leaders' entries.
	Lead func(ctx context.Context, since time.Time)

	// Report sets the callbacks that feed this member's gossip reports, each wrapped with guarded(). It is called once,
	// after the node has opened.
	Report func(*control.Config, *guard)
	// Expose sets the callbacks that feed the API's built-in routes and metrics, each wrapped with guarded(). It is
	// called once, after the cluster has opened.
	Expose func(*api.Config, *guard)
	// Extension returns the feature's own routes, alerts and metrics. It is called once, after the cluster has opened.
	Extension func(api.Config) api.Extension

	guard *guard
}

// stage is a point in the manager's startup.
type stage int

const (
	beforeNode   stage = iota // the home is locked
	afterNode                 // the node is being started or adopted; the cluster is not open yet
	afterCluster              // the node, the cluster and the operations are open; no controller runs yet
	afterAPI                  // the API is serving
	afterLease                // startup is complete; on shutdown, the feature closes before the lease is released
)

// listFeatures runs before the node opens, so use m's components only inside a feature's callbacks.
func (m *manager) listFeatures() []feature {
	lease := feature{
		Name: "lease", Essential: true,
		Run:  func(ctx context.Context) { m.control.Run(ctx) },
		Lead: func(ctx context.Context, since time.Time) { m.control.Lead(ctx, since) },
	}
	operations := feature{
		Name: "operations", Essential: true,
		Run:  func(ctx context.Context) { m.operations.Run(ctx) },
		Lead: func(ctx context.Context, since time.Time) { m.operations.Lead(ctx, since) },
	}
	// These two are essential because they share state with the node's startup code, and that state could not be
	// trusted after a panic.
	nodeData := feature{
		Name: "node data", Essential: true, RunWithNode: func(ctx context.Context) { m.local.backup.Run(ctx) },
	}
	configMap := feature{
		Name: "ConfigMap", Essential: true, RunWithNode: func(ctx context.Context) { m.local.update.FollowMap(ctx) },
	}
	all := slices.Concat([]feature{
		lease, operations, nodeData, configMap, m.readerFeature(), m.watchdogFeature(),
		m.serviceFeature(), m.publicFeature(), {Name: "node.cpu", RunWithNode: m.followCPU},
		{Name: "backup status", Extension: api.Backups}, m.jobsFeature(), m.blockTime(),
		m.readerStatus(), m.notifications(), m.heartbeatFeature(), {Name: "support", Extension: m.recentLog.Extension},
		{Name: "overlay", Extension: droppedLinesAlert}, {Name: "node status", Extension: m.nodeStatus},
		{Name: "feature status", Extension: m.stoppedFeaturesAlert}, m.reachFeature(), m.crashLoopFeature(),
		{Name: "settings", Extension: m.waitingSettingsAlert}, m.firstStartFeature(),
		{Name: "shared settings", Run: m.summarizeSettings}, {Name: "tokens", Extension: m.expiringTokensAlert},
		{Name: "hung work", Extension: hungWorkAlert},
		{Name: "block latency", Extension: m.blockLatency}, {Name: "peers", Run: m.followPeers}, m.savingFeature(),
	}, m.dutyFeatures(), m.opts.features)
	for i := range all {
		all[i].guard = newGuard(m.onPanic(all[i]))
	}
	return all
}

// dutyFeatures returns the features that depend on whether the cluster produces blocks or only serves clients.
func (m *manager) dutyFeatures() []feature {
	if m.cfg.Cluster.NoProducer {
		m.beforeNodeOutage = m.drain
		return []feature{{Name: "isolation", Extension: m.isolatedAlert}}
	}
	m.beforeNodeOutage = m.transferOwnKey
	return []feature{m.lastResort(), m.outsideView(), m.timelineFeature()}
}

// openFeatures returns the startup step that opens a stage's features.
func (m *manager) openFeatures(s stage) func(context.Context) error {
	return func(ctx context.Context) error {
		for _, f := range m.features {
			if f.Open == nil || f.Stage != s {
				continue
			}
			if err := m.openFeature(ctx, f); err != nil {
				return err
			}
		}
		return nil
	}
}

func (m *manager) openFeature(ctx context.Context, f feature) (err error) {
	var loop func(context.Context) error
	f.guard.call(func() { loop, err = f.Open(f.guard.withPanicHandler(ctx)) })
	if f.Essential && f.guard.stopped() {
		return fmt.Errorf("manager: %s has panicked", f.Name)
	}
	if err != nil || loop == nil {
		return err
	}
	m.background(f.Name, f.CloseTime, func(ctx context.Context) error {
		result := make(chan error, 1)
		f.guard.run(ctx, func(ctx context.Context) { result <- loop(ctx) })
		if f.guard.stopped() {
			<-ctx.Done() // returning earlier would terminate the process
			return nil
		}
		return <-result
	})
	return nil
}

func (m *manager) addReports(conf *control.Config) {
	for _, f := range m.features {
		if f.Report != nil {
			f.guard.call(func() { f.Report(conf, f.guard) })
		}
	}
}

func (m *manager) addExtensions(conf *api.Config) {
	for _, f := range m.features {
		if f.Expose != nil {
			f.guard.call(func() { f.Expose(conf, f.guard) })
		}
	}
	for _, f := range m.features {
		if f.Extension != nil {
			f.guard.call(func() { conf.Extensions = append(conf.Extensions, f.guard.extension(f.Extension(*conf))) })
		}
	}
}

// runNode runs the local node and the features' RunWithNode loops.
func (m *manager) runNode(ctx context.Context) error {
	defer m.local.Close()
	var loops []func(context.Context)
	for _, f := range m.features {
		if f.RunWithNode != nil {
			loops = append(loops, func(ctx context.Context) { f.guard.run(ctx, f.RunWithNode) })
		}
	}
	return m.local.Run(ctx, loops...)
}

// runFeatures runs the features' loops until ctx ends.
func (m *manager) runFeatures(ctx context.Context) error {
	var wg sync.WaitGroup
	for _, f := range m.features {
		if f.Run != nil {
			wg.Go(func() { f.guard.run(ctx, f.Run) })
		}
	}
	_ = m.cluster.Lead(ctx, func(ctx context.Context, since time.Time) { // fails only when stopping
		var wg sync.WaitGroup
		for _, f := range m.features {
			if f.Lead != nil {
				wg.Go(func() { f.guard.run(ctx, func(ctx context.Context) { f.Lead(ctx, since) }) })
			}
		}
		wg.Wait()
	})
	wg.Wait()
	return nil
}
