package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/term"
	"roundtable/cmd/roundtable/view"
	"roundtable/fsm"
	"roundtable/internal/clock"
)

// Default values for --timeout.
const (
	shortWaitTimeout   = 5 * time.Minute
	rollingWaitTimeout = 2 * time.Hour
	backupWaitTimeout  = 24 * time.Hour
)

const pollInterval = 150 * time.Millisecond

// withWait adds --wait and --timeout to a command whose change takes time.
func withWait(cmd *cobra.Command, timeout time.Duration) *cobra.Command {
	cmd.Flags().Bool("wait", false, "show progress until done; the exit code reports the result")
	durationVar(cmd.Flags(), &timeout, "timeout", timeout, "how long to wait; the operation continues after a timeout")
	cmd.PreRunE = func(*cobra.Command, []string) error {
		if timeout <= 0 {
			return exit.Usagef("for example: --timeout 30s", "--timeout must be more than 0, not %s", timeout)
		}
		return nil
	}
	return cmd
}

func shouldWait(cmd *cobra.Command) bool {
	wait, _ := cmd.Flags().GetBool("wait")
	return wait
}

// waiter polls the cluster and shows progress until something has finished. Failed requests are retried, since an
// operation may move the leadership or restart the very member that is polled.
type waiter struct {
	con     *console
	cl      *client.Client
	timeout time.Duration // 0 means no timeout
}

// withWaitTimeout applies --timeout. Tests replace it with a version that needs no clock.
var withWaitTimeout = context.WithTimeout

// newWaiter returns a waiter and its context, which is canceled on Ctrl-C or after the command's --timeout, if any.
func newWaiter(cmd *cobra.Command, con *console, cl *client.Client) (waiter, context.Context, func()) {
	ctx, stop := interruptible(cmd)
	timeout, _ := cmd.Flags().GetDuration("timeout")
	if timeout == 0 {
		return waiter{con, cl, 0}, ctx, stop
	}
	ctx, cancel := withWaitTimeout(ctx, timeout)
	return waiter{con, cl, timeout}, ctx, func() { cancel(); stop() }
}

// waitTarget describes what a command is waiting for, in timeout and interrupt messages.
type waitTarget struct {
	name   string // such as "restart 563"
	check  string // how to check on it later
	cancel string // the command that cancels it, if any
}

// pollFunc polls once and shows progress. pending describes what has not happened yet. An error ends the wait.
type pollFunc func(context.Context, *term.Progress) (pending string, done bool, err error)

func (w waiter) poll(ctx context.Context, s *waitTarget, f pollFunc) error {
	_ = w.cl.Discover(ctx) // on failure, use the configured servers
	p := w.con.err.Progress()
	defer p.Clear()
	pending := ""
	for ctx.Err() == nil {
		text, done, err := f(ctx, p)
		if done || err != nil {
			return err
		}
		if ctx.Err() == nil {
			pending = ": " + text
		}
		_ = clock.Sleep(ctx, pollInterval)
	}
	if errors.Is(context.Cause(ctx), context.DeadlineExceeded) {
		return exit.New(exit.Timeout, fmt.Sprintf("%s has not ended within %s%s", s.name, w.timeout, pending), s.check)
	}
	if !w.con.human() {
		return exit.New(exit.Timeout, "interrupted; "+s.name+" continues", s.check)
	}
	p.Keep("%s continues; %s", s.name, s.check)
	if s.cancel != "" {
		p.Keep("to stop it: %s", s.cancel)
	}
	return &exit.Error{Code: exit.Timeout}
}

// trackedOperation is the last known state of an operation whose progress is shown.
type trackedOperation struct {
	wire.Operation
	raw     []byte
	tracker view.Tracker
}

func track(id string) *trackedOperation {
	return &trackedOperation{Operation: wire.Operation{ID: id, Kind: "operation", Outcome: fsm.Running}}
}

// refresh fetches the operation and prints any new progress. It returns the current activity, or why the request
// failed.
func (w waiter) refresh(ctx context.Context, p *term.Progress, t *trackedOperation) string {
	var raw []byte
	o, err := w.cl.Operation(ctx, t.ID, client.RawBody(&raw))
	if err != nil {
		return explain(err).Error()
	}
	t.Operation = o
	t.raw = raw
	t.tracker.Show(p, o, w.con.now())
	return view.Activity(o)
}

// operation shows an operation's steps until it finishes, and fails unless it succeeded.
func (w waiter) operation(ctx context.Context, id string) error {
	t := track(id)
	s := &waitTarget{"operation " + id, "check with: roundtable operations " + id, "roundtable operations cancel " + id}
	err := w.poll(ctx, s, func(ctx context.Context, p *term.Progress) (string, bool, error) {
		activity := w.refresh(ctx, p, t)
		s.name = t.Kind + " " + id
		return activity, t.Outcome != fsm.Running, nil
	})
	if err != nil {
		return err
	}
	if t.Outcome != fsm.Done {
		return cmp.Or(w.con.show(t.raw, func(*term.Printer) {}), view.Failure(t.Operation, ""))
	}
	return w.con.show(t.raw, func(out *term.Printer) { view.Done(out, t.Operation) })
}

// start sends a request that starts an operation, and with --wait follows the operation until it finishes.
func start(cmd *cobra.Command, con *console, cl *client.Client, send request[wire.Started]) error {
	w, ctx, stop := newWaiter(cmd, con, cl)
	defer stop()
	var raw []byte
	started, err := send(ctx, client.RawBody(&raw))
	if err != nil {
		return explainUnconfirmed(err, "roundtable operations")
	}
	if con.human() {
		view.Warning(con.err, started.Warning)
	}
	if !shouldWait(cmd) {
		return con.show(raw, func(out *term.Printer) {
			out.Line("operation %s started; follow it with: roundtable operations %[1]s --follow", started.Operation)
		})
	}
	if con.human() {
		con.out.Line("operation %s started", started.Operation)
	}
	return w.operation(ctx, started.Operation)
}
