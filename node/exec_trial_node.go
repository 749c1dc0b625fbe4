package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"roundtable/internal/antelope/nodeargs"
)

// TrialConfig configures Trial, a test run of a temporary node.
type TrialConfig struct {
	Program  Program   // used without sidecars; trialArgs drops arguments with effects outside Dir
	Dir      string    // scratch folder: the chain's files are in Dir/data, config.ini is written to Dir/config
	Snapshot string    // start from this chain snapshot; Dir/data/state must not exist then (fact 20). "" = from the existing data
	StateMB  int       // chain-state-db-size-mb: at least what the chain needs; 0 = nodeos' default. An argument takes precedence
	Settings []Setting // additional settings; they cannot add producers, keys or peers

	// Silence is how long a starting node may log nothing before it counts as hung (fact 21). 0 means 60 s, or 30 min
	// with a snapshot or a replay.
	Silence     time.Duration
	StopTimeout time.Duration // time between SIGTERM and SIGKILL; 0 = 60 s
	Log         *slog.Logger  // nodeos' output and the trial's progress; nil = discard
}

// ErrTrial means that nodeos failed to start or to exit cleanly. The message includes the reason.
var ErrTrial = errors.New("the test run of nodeos failed")

const (
	trialStopTimeout = time.Minute
	maxPortAttempts  = 3 // another process may take the port before nodeos binds it
)

// Trial verifies that a chain can be started from the data in a scratch folder: it starts nodeos without producers,
// keys or peers, waits until its HTTP API responds, requests get_info and stops nodeos, which must exit cleanly. This
// takes as long as nodeos needs, hours for a replay; when ctx ends, nodeos is killed. No process is left when Trial
// returns. Like any run of nodeos, it modifies the data in Dir/data.
//
// Trial disables incoming p2p with an empty p2p-listen-endpoint (per Spring's net_plugin.cpp; not seen in a recorded
// run), because max-clients = 0 would mean no limit. There are no outgoing connections either. The process has a low
// priority, so that it does not take CPU time from a signing node.
func Trial(ctx context.Context, cfg TrialConfig) (Info, error) {
	info, _, err := cfg.run(ctx)
	return info, err
}

// ReadsState reports whether program can load the state that cfg.Program writes. The format depends only on the build,
// so both are run on a new chain in the empty scratch folder, which takes seconds and little memory. An error means
// that the answer is unknown.
func ReadsState(ctx context.Context, cfg TrialConfig, program Program) (bool, error) {
	if _, err := Trial(ctx, cfg); err != nil {
		return false, err
	}
	cfg.Program = program
	_, exit, err := cfg.run(ctx)
	if exit != nil && exit.Cause == CauseOtherBuild {
		return false, nil
	}
	return err == nil, err
}

// run implements Trial. The Exit is non-nil only if nodeos failed to start.
func (cfg TrialConfig) run(ctx context.Context) (Info, *Exit, error) {
	cfg.Program.Sidecars, cfg.Program.Args = nil, withoutMapMode(trialArgs(cfg.Program.Args))
	setDefault(&cfg.StopTimeout, trialStopTimeout)
	for i := 1; ; i++ {
		info, exit, err := cfg.attempt(ctx)
		if exit == nil || exit.Cause != CausePortInUse || i == maxPortAttempts || ctx.Err() != nil {
			return info, exit, err
		}
		if cfg.Snapshot == "" {
			continue
		}
		// nodeos has loaded the snapshot before it tried to listen, and would refuse to load it again (fact 20).
		if err := os.RemoveAll(DefaultLayout(filepath.Join(cfg.Dir, "data")).State); err != nil {
			return Info{}, exit, fmt.Errorf("node: trial: %w", err)
		}
	}
}

// attempt runs the trial once. exit is set only if nodeos failed to start.
func (cfg TrialConfig) attempt(ctx context.Context) (info Info, exit *Exit, err error) {
	addr, err := freePort(ctx)
	if err != nil {
		return Info{}, nil, err
	}
	config := filepath.Join(cfg.Dir, "config")
	if err := cfg.configure(config, addr); err != nil {
		return Info{}, nil, err
	}
	client, err := NewClient(ClientConfig{Addr: addr})
	if err != nil {
		return Info{}, nil, err
	}
	defer client.Close()
	pipeline := NewPipeline(PipelineConfig{Log: cfg.Log})
	defer pipeline.Close()
	s, err := New(Config{
		ConfigDir: config, DataDir: filepath.Join(cfg.Dir, "data"), Pipeline: pipeline, Client: client, Log: cfg.Log,
		Program:   func(context.Context) (Program, error) { return cfg.Program, nil },
		StartDown: true, StartTimeout: cfg.Silence, ReplayTimeout: cfg.Silence, StopTimeout: cfg.StopTimeout,
		Budget: Budget{Exits: 1}, Recover: RecoverStay, Nice: true,
	})
	if err != nil {
		return Info{}, nil, err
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

	var args []string
	if cfg.Snapshot != "" {
		args = []string{"--snapshot", cfg.Snapshot}
	}
	if err := s.Start(ctx, args...); err != nil {
		return Info{}, s.Status().LastExit, cfg.failureError(ctx, s, err)
	}
	if info, err = client.Info(ctx); err != nil {
		return Info{}, nil, fmt.Errorf("node: %w: it is up but does not respond: %w", ErrTrial, err)
	}
	if err = s.Stop(ctx); err == nil {
		err = s.StoppedCleanly()
	}
	if err != nil {
		return Info{}, nil, cfg.failureError(ctx, s, err)
	}
	return info, nil, nil
}

// trialArgs removes arguments that a trial must not have, with their values: the real node's file locations, ports,
// peers, plugins and keys.
func trialArgs(args []string) []string {
	return nodeargs.Parse(args).Without(func(o nodeargs.Option) bool {
		return o.Name != "" && forbiddenInTrial(o.Name)
	}).Args()
}

// withoutMapMode removes the real node's database-map-mode. In heap or locked mode, even a trial on an empty chain
// would take as much memory as that node. TrialConfig.Settings may choose a mode.
func withoutMapMode(args []string) []string {
	return nodeargs.Parse(args).Without(func(o nodeargs.Option) bool { return o.Is("database-map-mode") }).Args()
}

// forbiddenInTrial reports whether an option is forbidden in a trial. nodeos accepts abbreviations, so prefixes count
// too.
func forbiddenInTrial(name string) bool {
	for _, prefix := range []string{"p2p-", "http-", "state-history-", "trace-", "deep-mind", "blocks-", "block-log-", "peer-", "prometheus-"} {
		if strings.HasPrefix(name, prefix) || strings.HasPrefix(prefix, name) {
			return true
		}
	}
	for _, exact := range []string{"state-dir", "snapshots-dir", "finalizers-dir", "plugin", "unix-socket-path", "producer-name", "signature-provider", "snapshot", "terminate-at-block",
		"delete-all-blocks", "replay-blockchain", "hard-replay-blockchain", "allowed-connection"} {
		if strings.HasPrefix(exact, name) {
			return true
		}
	}
	return false
}

func (cfg TrialConfig) failureError(ctx context.Context, s *Supervisor, err error) error {
	if ctx.Err() != nil {
		return fmt.Errorf("node: trial: %w", ctx.Err())
	}
	if e := s.Status().LastExit; e != nil && e.Hint() != "" {
		return fmt.Errorf("%w: %w (%s)", ErrTrial, err, e.Hint())
	}
	return fmt.Errorf("%w: %w", ErrTrial, err)
}

func (cfg TrialConfig) configure(dir, addr string) error {
	all := []Setting{
		{Key: "http-server-address", Value: addr}, {Key: "p2p-listen-endpoint", Value: ""}, {Key: "pause-on-startup", Value: "true"},
		{Key: "plugin", Value: "eosio::chain_api_plugin"},
		{Key: "resource-monitor-not-shutdown-on-threshold-exceeded", Value: "true"}, // free space is checked beforehand (fact 15)
	}
	if cfg.StateMB > 0 {
		all = append(all, Setting{Key: "chain-state-db-size-mb", Value: strconv.Itoa(cfg.StateMB)})
	}
	for _, set := range cfg.Settings {
		if forbiddenInTrial(set.Key) || set.Key == "chain-state-db-size-mb" {
			return &ConfigError{Key: set.Key, Text: "is not allowed in a trial"}
		}
		all = append(all, set)
	}
	text, err := nodeargs.FormatINI(all)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return fmt.Errorf("node: trial: %w", err)
	}
	if err := os.WriteFile(filepath.Join(dir, "config.ini"), text, 0o600); err != nil {
		return fmt.Errorf("node: trial: %w", err)
	}
	return nil
}

// freePort returns a loopback address with an unused port.
func freePort(ctx context.Context) (string, error) {
	l, err := (&net.ListenConfig{}).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return "", fmt.Errorf("node: trial: %w", err)
	}
	return l.Addr().String(), l.Close()
}
