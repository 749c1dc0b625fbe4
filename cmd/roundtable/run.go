package main

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"roundtable/backup/worker"
	"roundtable/config"
	"roundtable/manager"
	"roundtable/node"
	"roundtable/security"
)

func runCommand() *cobra.Command {
	var home string
	c := &cobra.Command{
		Use:   "run --home DIR",
		Short: "Run a manager and its node from DIR/config.toml",
		Long: `Runs one manager and its node from DIR/config.toml. ROUNDTABLE_SECTION_KEY environment variables
override the file.

SIGTERM or SIGINT stops the manager cleanly: a holder hands production over first, then the node is
stopped. A second signal speeds up the shutdown.

The exit code is 0 after a clean stop, 1 if the manager could not start or had to give up, and 2 for
a usage error. A crash ends the process with SIGABRT.`,
		Args: cobra.NoArgs, Example: "roundtable run --home /var/lib/roundtable",
		RunE: func(cmd *cobra.Command, _ []string) error {
			conf, err := loadConfig(home)
			if err != nil {
				return err
			}
			if !conf.Sandbox { // drills inspect a sandbox's processes
				if err := security.NoCoreDumps(); err != nil {
					return err
				}
				crashBySignal()
			}
			oneProcessor()
			return runManager(cmd.Context(), conf, cmd.ErrOrStderr())
		},
	}
	c.Flags().StringVar(&home, "home", ".", "directory with config.toml, keys and data")
	return c
}

// crashBySignal makes a panic, running out of memory and SIGQUIT end the process with SIGABRT. Go would exit with 2,
// the code for a usage error, after which a supervisor may not restart the manager. No core dump is written: see
// security.NoCoreDumps.
func crashBySignal() { debug.SetTraceback("crash") }

// oneProcessor stops the Go runtime from waking a second thread whenever a goroutine becomes ready, which is most of an
// idle manager's cost: without it a holder and leader uses a third more CPU, and its gate answers in 0.54 ms instead of
// 0.40. A burst of work can delay a signature, but the runtime preempts after 10 ms and nodeos waits 400. GOMAXPROCS
// overrides it.
func oneProcessor() {
	if os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(1)
	}
}

// runManager runs a manager until a signal stops it, and reports its state to systemd.
func runManager(parent context.Context, conf *config.Config, logTo io.Writer) error {
	ctx, stop := context.WithCancelCause(parent)
	defer stop(nil)
	force, forceStop := context.WithCancel(context.WithoutCancel(parent))
	defer forceStop()
	var running atomic.Pointer[manager.Live]
	bound := func() time.Duration {
		if live := running.Load(); live != nil {
			return live.StopBound()
		}
		return manager.StopBound(conf.Manager.StopDelay.D() + conf.Node.StopTimeout.D())
	}
	closing, closed := context.WithCancel(context.WithoutCancel(parent))
	defer closed()
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT)
	defer signal.Stop(signals)
	go func() {
		for n := 0; ; n++ {
			select {
			case <-force.Done():
				return
			case s := <-signals:
				if n == 0 {
					stop(fmt.Errorf("signal %s", s))
					go notifyClosing(closing, extendEvery, bound)
				} else {
					forceStop()
				}
			}
		}
	}()
	level := new(slog.LevelVar)
	level.Set(conf.Level())
	log, queue := newLogger(conf, level, logTo)
	defer queue.flush()
	signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP, syscall.SIGPIPE)
	var notifying sync.WaitGroup
	defer notifying.Wait() // after stop
	defer stop(nil)
	ready := func(live manager.Live) {
		running.Store(&live)
		notifying.Go(func() { notifyRunning(ctx, log, live) })
	}
	return manager.Run(ctx, force, conf, manager.Options{Version: version, Log: log, Level: level, Ready: ready})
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
	if toJournal(w, os.Getenv("JOURNAL_STREAM")) {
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
			"It is started by a manager, at low priority, and ends with it.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			_ = node.Expendable(os.Getpid()) // before anything else, since a job may need much memory
			ctx, stop := signal.NotifyContext(cmd.Context(), os.Interrupt, syscall.SIGTERM)
			defer stop()
			return worker.Run(ctx, cmd.InOrStdin(), cmd.OutOrStdout())
		},
	}
}
