package main

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"roundtable/config"
	"roundtable/manager"
	"roundtable/security"
)

// runCommand is `roundtable run`: one manager with its node.
func runCommand() *cobra.Command {
	var home string
	c := &cobra.Command{
		Use:   "run --home DIR",
		Short: "Run a manager and its node from DIR/config.toml",
		Long: `Runs one manager and its node from DIR/config.toml. ROUNDTABLE_SECTION_KEY environment variables
override the file.

SIGTERM or SIGINT stops it cleanly: a holder hands production over first, then the node is stopped.
A second signal shortens that. Exit code 0 after a clean stop, 1 when it could not start or had to
give up, 2 for wrong usage. A crash ends it with SIGABRT.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			conf, err := config.Load(filepath.Join(home, "config.toml"), os.Environ(), nil)
			if err != nil {
				return err
			}
			if !conf.Sandbox { // there the drill looks into the process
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

// crashBySignal ends a process that panics, runs out of memory or gets SIGQUIT with SIGABRT. Go's own exit code for that is 2, the code for
// wrong usage, after which a supervisor may not start the manager again. No core dump is written: see security.NoCoreDumps.
func crashBySignal() { debug.SetTraceback("crash") }

// oneProcessor keeps the Go runtime from waking a second thread for each goroutine that becomes ready, which is most of what an idle manager costs:
// a holder and leader takes a third more of the processor without it, and its gate answers in 0.54 ms instead of 0.40. A burst of work shares the
// processor with a signature, but the runtime preempts after 10 ms and nodeos waits 400. The operator's own GOMAXPROCS wins.
func oneProcessor() {
	if os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(1)
	}
}

// runManager runs a manager until a signal, and reports to systemd (where it listens) when it is ready, what it does, that it lives
// and that it stops.
func runManager(parent context.Context, conf *config.Config, logTo io.Writer) error {
	ctx, stop := context.WithCancelCause(parent)
	defer stop(nil)
	hurry, hurryUp := context.WithCancel(context.WithoutCancel(parent))
	defer hurryUp()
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
			case <-hurry.Done():
				return
			case s := <-signals:
				if n == 0 {
					stop(fmt.Errorf("signal %s", s))
					go notifyClosing(closing, extendEvery, bound)
				} else {
					hurryUp()
				}
			}
		}
	}()
	level := new(slog.LevelVar)
	level.Set(conf.Level())
	log := newLogger(conf, level, logTo)
	var notifying sync.WaitGroup
	defer notifying.Wait() // after stop
	defer stop(nil)
	ready := func(live manager.Live) {
		running.Store(&live)
		notifying.Go(func() { notifyRunning(ctx, log, live) })
	}
	return manager.Run(ctx, hurry, conf, manager.Options{Version: version, Log: log, Level: level, Ready: ready})
}

// newLogger writes what the configuration asks for; to the journal with the level that it reads.
func newLogger(conf *config.Config, level slog.Leveler, w io.Writer) *slog.Logger {
	o := &slog.HandlerOptions{Level: level}
	build := func(w io.Writer) slog.Handler {
		if conf.Manager.LogFormat == "json" {
			return slog.NewJSONHandler(w, o)
		}
		return slog.NewTextHandler(w, o)
	}
	h := build(w)
	if toJournal(w, os.Getenv("JOURNAL_STREAM")) {
		h = newJournalHandler(w, build)
	}
	return slog.New(h).With("member", conf.Manager.ID)
}
