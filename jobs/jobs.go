// Package jobs assembles the job subsystem for one member: its job files (spec), the leader's planner (schedule) and
// the runner with its executors (runner, action, command). It owns the routes (api*.go), and the alerts and metrics
// (monitor_*.go). Start with jobs.go.
package jobs

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync"
	"time"

	"roundtable/api"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/metrics"
	"roundtable/internal/panics"
	"roundtable/internal/private"
	"roundtable/jobs/action"
	"roundtable/jobs/command"
	"roundtable/jobs/runner"
	"roundtable/jobs/schedule"
	"roundtable/jobs/spec"
	"roundtable/node/nodeapi"
)

// Config holds the dependencies that the manager provides.
type Config struct {
	Settings    func() *config.Config // returns the current settings
	Incarnation string
	Cluster     schedule.Cluster
	Clock       func() (wrong bool, skew time.Duration) // see control.Manager.Clock
	FollowedBy  func(member string) bool                // see cluster.Cluster.FollowedBy
	QuorumSince func() time.Time                        // see cluster.Cluster.QuorumSince

	Node      *nodeapi.Client             // nil on a witness
	BlockKeys func() []string             // the public keys with which this member signs blocks; nil on a witness
	MaySign   func(context.Context) error // see action.Config

	Hold func(step string) bool // nil outside of sandboxes
	Now  func() time.Time
	Log  *slog.Logger
}

// Jobs is one member's job subsystem.
type Jobs struct {
	cfg       Config
	logs      runner.Logs
	files     *spec.Files
	runner    *runner.Runner
	scheduler *schedule.Scheduler
	delays    *metrics.Histogram
	actions   *action.Sender // nil on a witness
}

// New wires up the components, without starting anything or touching a file.
func New(cfg Config) *Jobs {
	c := cfg.Settings()
	logs := runner.Logs(filepath.Join(c.Manager.Home, "jobs", "logs"))
	j := &Jobs{cfg: cfg, logs: logs, delays: metrics.NewHistogram(StartDelayBuckets)}
	j.files = spec.NewFiles(spec.Config{
		Dir: c.Jobs.Dir, Member: c.Manager.ID, Incarnation: cfg.Incarnation, Cluster: cfg.Cluster,
		FirstDue: j.firstDue, Unconfined: command.Unconfined, Log: cfg.Log,
	})
	commands := newCommands(c, j.files.Lookup, func() command.Guard {
		state, _ := cfg.Cluster.View()
		var specs []fsm.JobSpec
		for _, job := range state.Jobs {
			specs = append(specs, job.Spec)
		}
		return guard(cfg.Settings(), c.Jobs.Dir, specs)
	})
	run := runner.Config{
		Member: c.Manager.ID, Incarnation: cfg.Incarnation, Cluster: cfg.Cluster, Dir: workDir(c),
		Logs: j.logs, Executors: map[fsm.JobKind]runner.Executor{fsm.JobCommand: commands},
		Placeholders: commands.Placeholders, Now: cfg.Now, Log: cfg.Log, Started: j.delays.Observe,
	}
	if cfg.Node != nil {
		run.Node = "http://" + c.Node.HTTP
		j.actions = action.New(action.Config{
			Node: cfg.Node, Cluster: cfg.Cluster, Dir: c.Jobs.Dir, Data: actionData(commands), BlockKeys: cfg.BlockKeys,
			MaySign: cfg.MaySign, Hold: cfg.Hold,
		})
		run.Executors[fsm.JobAction] = j.actions
	}
	j.runner = runner.New(run)
	j.scheduler = schedule.New(schedule.Config{
		Cluster: cfg.Cluster, Clock: cfg.Clock, FollowedBy: cfg.FollowedBy, QuorumSince: cfg.QuorumSince, Now: cfg.Now,
		Log: cfg.Log,
	})
	return j
}

func workDir(c *config.Config) string { return filepath.Join(c.Manager.Home, "jobs", "work") }

func newCommands(c *config.Config, lookup func(string) (spec.Job, bool), g func() command.Guard) *command.Executor {
	temp := filepath.Join(c.Manager.Home, "jobs", "tmp")
	return command.New(command.Config{Lookup: lookup, Guard: g, Temp: temp, Check: c.CheckProgram})
}

// CheckCommand validates a job's command the way a manager with this configuration and these jobs would. It returns the
// path of the program.
func CheckCommand(c *config.Config, job spec.Job, all []fsm.JobSpec) (program string, err error) {
	commands := newCommands(c, nil, func() command.Guard { return guard(c, c.Jobs.Dir, all) })
	return commands.Check(*job.Command, filepath.Join(workDir(c), job.Spec.ID))
}

func actionData(commands *command.Executor) func(context.Context, runner.Attempt) (private.Output, error) {
	return func(ctx context.Context, a runner.Attempt) (private.Output, error) {
		data, err := commands.Data(ctx, a)
		if errors.Is(err, command.ErrChanged) {
			err = fmt.Errorf("%w: %w", action.ErrLater, err)
		}
		return data, err
	}
}

func (j *Jobs) firstDue(job fsm.JobSpec) (int64, error) {
	state, _ := j.cfg.Cluster.View()
	now := j.cfg.Now()
	head, _ := schedule.Head(state, j.cfg.Cluster.Peers(), now)
	return schedule.FirstDue(job, now, head)
}

// Run watches this member's job files and runs its attempts until ctx ends.
func (j *Jobs) Run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	defer panics.Recover(ctx)
	wg.Go(func() {
		defer panics.Recover(ctx)
		j.files.Run(ctx)
	})
	wg.Go(func() {
		defer panics.Recover(ctx)
		j.scheduler.Run(ctx)
	})
	if j.actions != nil {
		wg.Go(func() {
			defer panics.Recover(ctx)
			j.actions.Follow(ctx)
		})
	}
	j.runner.Run(ctx)
}

// Lead schedules runs and assigns their attempts while this member is the leader.
func (j *Jobs) Lead(ctx context.Context, since time.Time) { j.scheduler.Lead(ctx, since) }

// Extension returns the routes, alerts and metrics of jobs.
func (j *Jobs) Extension(c api.Config) api.Extension {
	routes := RoutesConfig{Logs: j.logs}
	if j.actions != nil {
		routes.Check = j.actions.Check
		routes.SpanOfDoubt = j.actions.SpanOfDoubt
	}
	return api.Extension{
		Name: "jobs", Routes: Routes(c, routes),
		Alerts: AlertRule(), Metrics: NewMetrics(c, j.delays.Read),
	}
}
