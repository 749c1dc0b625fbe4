package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"runtime"
	"runtime/debug"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"roundtable/backup/worker"
	"roundtable/cmd/roundtable/exit"
	"roundtable/config"
	"roundtable/internal/child"
	"roundtable/internal/logkey"
	"roundtable/internal/security"
	"roundtable/internal/stuck"
	"roundtable/manager"
	"roundtable/node/keeper"
)

func runCommand() *cobra.Command {
	var home string
	c := &cobra.Command{
		Use:   "run --home DIR",
		Short: "Run a manager and its node from DIR/config.toml",
		Long: `Runs one manager and its node from DIR/config.toml. ROUNDTABLE_SECTION_KEY environment variables
override the file.

SIGTERM or SIGINT stops the manager cleanly: a holder hands production over first, then the node is
stopped. A second signal speeds up the shutdown, but the node is always allowed to finish writing its state.
SIGHUP is ignored.

This process remains as a small keeper, the parent of the manager and the node. If the manager
crashes, the node keeps running and a new manager adopts it. See also: roundtable reload.

The exit code is 0 after a clean stop, 1 if the manager could not start or had to give up, and 2 for
a usage error. If the keeper crashes, it exits with SIGABRT.`,
		Args: cobra.NoArgs, Example: "roundtable run --home /var/lib/roundtable",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := checkHomeLink(home); err != nil {
				return err
			}
			home, err := enterHome(home)
			if err != nil {
				return err
			}
			conf, err := prepareProcess(home)
			if err != nil {
				return err
			}
			log, queue := newLogger(conf, conf.Level(), cmd.ErrOrStderr())
			stop := make(chan os.Signal, 2)
			signal.Notify(stop, syscall.SIGTERM, syscall.SIGINT)
			code, err := keeper.Run(keeper.Config{
				Home: conf.Manager.Home, Stop: stop, Log: log.With(logkey.Part, "keeper"),
				Args:       []string{"manage", "--home", home, "--protocol", strconv.Itoa(keeper.Protocol)},
				StopLimits: stuck.HangLimits{Still: conf.Node.StopTimeout.D(), Whole: conf.Node.StopLimit.D()},
			})
			flushAndExit(queue, code, err)
			return nil
		},
	}
	c.Flags().StringVar(&home, "home", ".", "directory with config.toml, keys and data")
	return c
}

// manageCommand is the keeper's child process. Keepers of earlier releases call it, so its flags must not change.
func manageCommand() *cobra.Command {
	var home string
	var protocol int
	var check bool
	c := &cobra.Command{
		Use: "manage", Short: "Run a keeper's manager", Hidden: true, Args: cobra.NoArgs,
		Long: "Runs one manager process. It is started by roundtable run, and exits with it.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if protocol != keeper.Protocol {
				return exit.Usagef("restart the service", "the keeper's protocol %d is not supported", protocol)
			}
			conf, err := prepareProcess(home)
			if err != nil {
				return err
			}
			if check {
				_, err := manager.Preflight(cmd.Context(), conf, manager.AtReload, time.Now())
				return err
			}
			link, err := keeper.Connect()
			if err != nil {
				return exit.Usagef("use: roundtable run", "%v", err)
			}
			o := manager.Options{Version: version, Level: new(slog.LevelVar), Keeper: link}
			o.Level.Set(conf.Level())
			var queue *logQueue
			o.Log, queue = newLogger(conf, o.Level, cmd.ErrOrStderr())
			flushAndExit(queue, exit.OK, runManager(cmd.Context(), conf, o))
			return nil
		},
	}
	c.Flags().StringVar(&home, "home", ".", "directory with config.toml, keys and data")
	c.Flags().IntVar(&protocol, "protocol", 0, "version of the keeper's messages")
	c.Flags().BoolVar(&check, "check", false, "only check the protocol and the configuration")
	return c
}

// prepareProcess loads the configuration, and sets this process up as a keeper or a manager.
func prepareProcess(home string) (*config.Config, error) {
	conf, err := loadConfig(home)
	if err != nil {
		return nil, err
	}
	if !conf.Sandbox { // fault drills need to inspect sandbox processes
		if err := security.NoCoreDumps(); err != nil {
			return nil, err
		}
		crashBySignal()
	}
	if conf.PublicAPI.Listen == "" || conf.MaySign() { // a public API may use all cores, except on a producer
		limitToOneProcessor()
	}
	signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP, syscall.SIGPIPE) // children would inherit signal.Ignore
	return conf, nil
}

// flushAndExit logs err, if any, through the queue and exits with its exit code, or else with code. Returning the error
// would print it directly, which could block on a full pipe and keep a failed raft leader alive.
func flushAndExit(queue *logQueue, code int, err error) {
	code = cmp.Or(report(err, queue, clusterSelector{}), code)
	queue.flush()
	os.Exit(code)
}

// crashBySignal makes the process exit with SIGABRT on a panic, on running out of memory, or on SIGQUIT. By default, Go
// exits with 2, the code for a usage error, so a supervisor might not restart the manager. No core dump is written: see
// security.NoCoreDumps.
func crashBySignal() { debug.SetTraceback("crash") }

// limitToOneProcessor stops the Go runtime from waking a second thread whenever a goroutine becomes ready. Those
// wakeups are most of an idle manager's cost: with them, a member that is both holder and leader uses a third more CPU,
// and its gate answers in 0.54 ms instead of 0.40. Work for others must then go through the package pace, or it
// would delay signatures. GOMAXPROCS overrides this limit.
func limitToOneProcessor() {
	if os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(1)
	}
}

// runManager runs a manager until a signal stops it, and reports its state to systemd.
func runManager(parent context.Context, conf *config.Config, o manager.Options) error {
	systemd := notifier(o.Keeper.Notify)
	ctx, stop := context.WithCancelCause(parent)
	defer stop(nil)
	force, forceStop := context.WithCancel(context.WithoutCancel(parent))
	defer forceStop()
	var running atomic.Pointer[manager.Live]
	stopTimeout := func() time.Duration {
		if live := running.Load(); live != nil {
			return live.StopBound()
		}
		return manager.StopBound(conf.Manager.StopDelay.D() + conf.Node.StopTimeout.D())
	}
	closing, closed := context.WithCancel(context.WithoutCancel(parent))
	defer closed()
	signals := make(chan os.Signal, 4)
	signal.Notify(signals, keeper.SignalStop, syscall.SIGINT, keeper.SignalHurry, keeper.SignalReload)
	announceStop := sync.OnceFunc(func() {
		o.Keeper.StopNodeAtExit()
		systemd.stopping(stopTimeout())
		go systemd.extendStop(closing, extendStopInterval, stopTimeout)
	})
	go func() {
		for s := range signals {
			switch s {
			case keeper.SignalHurry:
				if ctx.Err() != nil {
					forceStop()
				}
			case keeper.SignalReload:
				stop(errors.New("reload"))
			default:
				announceStop()
				stop(fmt.Errorf("signal %s", s))
			}
		}
	}()
	o.Ready = func(live manager.Live) {
		running.Store(&live)
		go systemd.running(ctx, o.Log, live)
	}
	return manager.Run(ctx, force, conf, o)
}

// newLogger returns the configured logger. Lines for the journal get a priority prefix.
func newLogger(conf *config.Config, level slog.Leveler, w io.Writer) (*slog.Logger, *logQueue) {
	o := &slog.HandlerOptions{Level: level}
	build := func(w io.Writer) slog.Handler {
		if conf.Manager.LogFormat == "json" {
			return slog.NewJSONHandler(w, o)
		}
		return slog.NewTextHandler(w, o)
	}
	queue := newLogQueue()
	h := build(queue)
	if isJournal(w, os.Getenv("JOURNAL_STREAM")) {
		h = newJournalHandler(queue, build)
	}
	log := slog.New(h).With("member", conf.Manager.ID)
	go queue.copyTo(w, log)
	return log, queue
}

// workerCommand is the child process in which a manager runs one repository job: see package worker. It reports errors
// on stdout.
func workerCommand() *cobra.Command {
	return &cobra.Command{
		Use: "worker", Short: "Run one repository job for a manager", Hidden: true, Args: cobra.NoArgs,
		Long: "Reads one job as JSON from stdin and reports progress in JSON lines on stdout. " +
			"It is started by a manager, at low priority, and exits with it.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			_ = child.Expendable(os.Getpid()) // do this first, since a job may need a lot of memory
			ctx, stop := signal.NotifyContext(cmd.Context(), os.Interrupt, syscall.SIGTERM)
			defer stop()
			return worker.Run(ctx, cmd.InOrStdin(), cmd.OutOrStdout())
		},
	}
}
