package trial

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"time"

	"roundtable/chain/nodeargs"
	"roundtable/node"
	"roundtable/node/nodeapi"
	"roundtable/node/nodelog"
)

// Config configures Run, a test run of a temporary node.
type Config struct {
	Program  node.Program   // as in Spec
	Dir      string         // as in Spec
	Genesis  string         // start a new chain from this file
	Snapshot string         // start from this chain snapshot; Dir/data/state must not exist then (fact 20). "" = from the existing data
	StateMB  int            // chain-state-db-size-mb: at least what the chain needs; 0 = nodeos' default.
	Settings []node.Setting // additional settings; they cannot add producers, keys or peers

	// Silence is how long a starting node may log nothing before it counts as hung (fact 21). 0 means 60 s, or 30 min
	// with a snapshot or a replay.
	Silence     time.Duration
	StopTimeout time.Duration // time between SIGTERM and SIGKILL; 0 = 60 s
	Log         *slog.Logger  // nodeos' output and the trial's progress; nil = discard
}

// ErrFailed means that nodeos failed to start or to exit cleanly. The message includes the reason.
var ErrFailed = errors.New("the test run of nodeos failed")

const trialStopTimeout = time.Minute

// Run verifies that a chain can be started from the data in a scratch folder: it starts nodeos without producers,
// keys or peers, waits until its HTTP API responds, requests get_info and stops nodeos, which must exit cleanly. This
// takes as long as nodeos needs, hours for a replay; when ctx ends, nodeos is killed. No process is left when Run
// returns. Like any run of nodeos, it modifies the data in Dir/data.
//
// Run disables incoming p2p with an empty p2p-listen-endpoint (per Spring's net_plugin.cpp; not seen in a recorded
// run), because max-clients = 0 would mean no limit. There are no outgoing connections either.
func Run(ctx context.Context, cfg Config) (nodeapi.Info, error) {
	info, _, err := cfg.run(ctx)
	return info, err
}

// ReadsState reports whether program can load the state that cfg.Program writes. The format depends only on the build,
// so both are run on a new chain in the empty scratch folder, which takes seconds and little memory. An error means
// that the answer is unknown.
func ReadsState(ctx context.Context, cfg Config, program node.Program) (bool, error) {
	folder := Spec{Program: cfg.Program, Dir: cfg.Dir}
	dir, err := folder.makeDir()
	if err != nil {
		return false, err
	}
	defer folder.removeDir(dir)
	cfg.Dir = dir
	if _, err := Run(ctx, cfg); err != nil {
		return false, err
	}
	cfg.Program = program
	_, exit, err := cfg.run(ctx)
	if exit != nil && exit.Cause == node.CauseOtherBuild {
		return false, nil
	}
	return err == nil, err
}

// run implements Run. The Exit is non-nil only if nodeos failed to start.
func (cfg Config) run(ctx context.Context) (info nodeapi.Info, exit *node.Exit, err error) {
	cfg.StopTimeout = cmp.Or(cfg.StopTimeout, trialStopTimeout)
	t := Spec{Program: cfg.Program, Dir: cfg.Dir, Configure: cfg.configure}
	n, err := t.try(ctx, func(n *Node) (portTaken bool, err error) {
		info, exit, err = cfg.supervise(ctx, n)
		return exit != nil && exit.Cause == node.CausePortInUse, err
	})
	if err != nil {
		return nodeapi.Info{}, exit, err
	}
	n.Close()
	return info, nil, nil
}

// supervise starts and stops the node with a Supervisor, which treats its data as a manager would. exit is set only if
// nodeos failed to start.
func (cfg Config) supervise(ctx context.Context, n *Node) (info nodeapi.Info, exit *node.Exit, err error) {
	client, err := n.Dial()
	if err != nil {
		return nodeapi.Info{}, nil, err
	}
	defer client.Close()
	pipeline := nodelog.NewPipeline(nodelog.PipelineConfig{Log: cfg.Log})
	defer pipeline.Close()
	s, err := node.New(node.Config{
		ConfigDir: n.configDir(), DataDir: n.dataDir(), Pipeline: pipeline, Client: client, Log: cfg.Log,
		Program:   func(context.Context) (node.Program, error) { return n.spec.Program, nil },
		StartDown: true, StartTimeout: cfg.Silence, ReplayTimeout: cfg.Silence, StopTimeout: cfg.StopTimeout,
		Budget: node.Budget{Exits: 1}, Recover: node.RecoverStay, Execute: n.execute,
	})
	if err != nil {
		return nodeapi.Info{}, nil, err
	}
	running, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- s.Run(running) }()
	defer func() {
		if ctx.Err() != nil {
			s.Kill() // the scratch data needs no clean shutdown
		}
		cancel()
		err = errors.Join(err, <-done)
	}()

	if err := s.Start(ctx, n.setup.Args...); err != nil {
		return nodeapi.Info{}, s.Status().LastExit, cfg.failureError(ctx, s, err)
	}
	if info, err = client.Info(ctx); err != nil {
		return nodeapi.Info{}, nil, fmt.Errorf("node: %w: it is up but does not respond: %w", ErrFailed, err)
	}
	if err = s.Stop(ctx); err == nil {
		err = s.StoppedCleanly()
	}
	if err != nil {
		return nodeapi.Info{}, nil, cfg.failureError(ctx, s, err)
	}
	return info, nil, nil
}

func (cfg Config) failureError(ctx context.Context, s *node.Supervisor, err error) error {
	if ctx.Err() != nil {
		return fmt.Errorf("node: trial: %w", ctx.Err())
	}
	if e := s.Status().LastExit; e != nil && e.Hint() != "" {
		return fmt.Errorf("%w: %w (%s)", ErrFailed, err, e.Hint())
	}
	return fmt.Errorf("%w: %w", ErrFailed, err)
}

func (cfg Config) configure(_ string, freeAddress func() string) (Setup, error) {
	addr := freeAddress()
	all := []node.Setting{
		{Key: "http-server-address", Value: addr}, {Key: "p2p-listen-endpoint", Value: ""}, {Key: "pause-on-startup", Value: "true"},
		{Key: "plugin", Value: "eosio::chain_api_plugin"},
		{Key: "resource-monitor-not-shutdown-on-threshold-exceeded", Value: "true"}, // free space is checked beforehand (fact 15)
	}
	if cfg.StateMB > 0 {
		all = append(all, node.Setting{Key: "chain-state-db-size-mb", Value: strconv.Itoa(cfg.StateMB)})
	}
	for _, set := range cfg.Settings {
		option := nodeargs.Option{Name: set.Key}
		if set.Key != "database-map-mode" && (isUnsafeOption(option) || isServiceOption(option)) {
			return Setup{}, &node.ConfigError{Key: set.Key, Text: "is not allowed in a trial"}
		}
		all = append(all, set)
	}
	text, err := nodeargs.FormatINI(all)
	setup := Setup{Files: map[string][]byte{"config.ini": text}, API: addr}
	switch {
	case cfg.Snapshot != "":
		setup.Args = []string{"--snapshot", cfg.Snapshot}
	case cfg.Genesis != "":
		setup.Args = []string{"--genesis-json", cfg.Genesis}
	}
	return setup, err
}
