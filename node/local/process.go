package local

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"roundtable/cluster/health"
	"roundtable/internal/clock"
	"roundtable/internal/hint"
	"roundtable/internal/logkey"
	"roundtable/node"
)

// StartNode starts the node and waits until its HTTP API responds or the start fails. The request stays in effect after
// ctx is done, because a caller that gives up must not leave the node down.
func (n *Node) StartNode(ctx context.Context) error {
	err := n.Supervisor.Start(ctx)
	if err == nil {
		return nil
	}
	text := "the node did not start"
	st := n.Supervisor.Status()
	failed := errors.Is(err, node.ErrExited) || errors.Is(err, node.ErrFailed) ||
		(errors.Is(err, node.ErrOvertaken) && waitsForData(st))
	if exit := st.LastExit; exit != nil && !exit.Asked && failed {
		return newExitError(text, exit, err)
	}
	return fmt.Errorf("%s: %w", text, err)
}

// OrderStart asks the node to start, without waiting for the result.
func (n *Node) OrderStart(args ...string) {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	_ = n.Supervisor.Start(ctx, args...) // the request stays in effect
}

// Answers blocks until the node's HTTP API responds. The node may still be starting after a manager restart.
func (n *Node) Answers(ctx context.Context) error {
	for {
		st, changed := n.Supervisor.Watch()
		switch st.State {
		case node.StateRunning:
			return nil
		case node.StateFailed, node.StateStopped:
			return fmt.Errorf("the node is %s: %s", st.State, st.Reason)
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("the node is %s: %w", StateText(st.State), ctx.Err())
		}
	}
}

// Ended blocks until the node exits unexpectedly or fails to start, and returns node.ErrExited with the reason. If ctx
// is done first, it returns ctx's error.
func (n *Node) Ended(ctx context.Context) error {
	ran := false
	before := (*node.Exit)(nil)
	for {
		st, changed := n.Supervisor.Watch()
		switch {
		case !ran && (waitsForRestart(st) || waitsForData(st)):
			return newExitError("the node did not start", st.LastExit, node.ErrExited)
		case !ran:
			ran = st.State == node.StateRunning
			before = st.LastExit
		case st.LastExit != before && !st.LastExit.Asked:
			return newExitError("the node started, and then exited", st.LastExit, node.ErrExited)
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func waitsForRestart(st node.Status) bool {
	return st.State == node.StateBackoff || st.State == node.StateFailed
}

// waitsForData reports whether a node is down until its data is replaced. Its status is stopped, rather than failed, if
// a restore is faster than a local rebuild.
func waitsForData(st node.Status) bool {
	return (st.State == node.StateFailed || st.State == node.StateStopped) && st.LastExit != nil && st.LastExit.Damaged()
}

// Outlast rides out a host fault, such as a killed process or a full disk. If such a fault caused err (from StartNode
// or Ended), it waits for the node to recover and returns nil. The timeout runs only while there is no nodeos process,
// so rebuilding the state does not count. Outlast gives up at the next crash, since each crash may cost another
// rebuild.
func (n *Node) Outlast(ctx context.Context, err error, timeout time.Duration) error {
	const interval = 100 * time.Millisecond
	first, ok := errors.AsType[*exitError](err)
	if !ok || !first.exit.External() {
		return err
	}
	crashes := n.Supervisor.Status().Crashes
	for timeout > 0 && clock.Sleep(ctx, interval) == nil {
		switch st := n.Supervisor.Status(); {
		case st.Crashes > crashes && st.LastCrash.Suspect:
			return newExitError("the node exited again", st.LastCrash, node.ErrExited)
		case st.State == node.StateRunning:
			return nil
		case st.State == node.StateStopped:
			return err
		case !waitsForRestart(st):
		case st.LastExit.External(), st.LastExit.Damaged() && st.State == node.StateBackoff: // the rebuild needs space
			timeout -= interval
		default:
			return newExitError("the node did not start", st.LastExit, node.ErrExited)
		}
	}
	return err
}

// LockSnapshots waits until nodeos is not creating another chain snapshot, and locks Shooting.
func (n *Node) LockSnapshots(ctx context.Context) error {
	for !n.Shooting.TryLock() {
		if clock.Sleep(ctx, 100*time.Millisecond) != nil {
			return fmt.Errorf("nodeos is busy with another chain snapshot: %w", context.Cause(ctx))
		}
	}
	return nil
}

// adopt is the counterpart of prepare for a node inherited from an earlier manager.
func (n *Node) adopt(ctx context.Context, k node.Kept) {
	if n.start.Adopt != nil {
		n.untrustedReason.Store(n.start.Adopt(ctx, k))
	}
	n.program.Store(&k.Program)
}

// Problems returns the problems that keep the node out of service until it is restarted or repaired. It does not block.
func (n *Node) Problems() health.Problems {
	return health.NodeOutdated.If(n.untrustedReason.Load() != "") |
		health.NodeDamaged.If(waitsForData(n.Supervisor.Status()))
}

// flushTimeout is how long the gate may take to forward the last lines after nodeos exits. It expires only if another
// process keeps nodeos' stdout open.
const flushTimeout = 2 * time.Second

// onExit runs after each exit. It drains that run's stdout, which would otherwise count as the next run's output.
func (n *Node) onExit() {
	n.untrustedReason.Store("")
	if n.start.Ended != nil {
		n.start.Ended()
	}
	if n.Gate == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), flushTimeout)
	defer cancel()
	if err := n.Gate.Flush(ctx); err != nil {
		n.log.Warn("reading the node's output", logkey.Part, "node", "err", err)
	}
}

// maxTailLines is how many of a node's last lines are shown to an operator, and maxLineBytes the length of each.
const (
	maxTailLines = 3
	maxLineBytes = 160
)

// tailLines returns a node's last log lines, except those that repeat the exit's detail.
func tailLines(exit *node.Exit) (lines []string) {
	for _, line := range exit.Lines {
		if exit.Detail == "" || !strings.Contains(line, exit.Detail) {
			lines = append(lines, strings.ToValidUTF8(line[:min(len(line), maxLineBytes)], ""))
		}
	}
	return lines[max(0, len(lines)-maxTailLines):]
}

// newExitError returns an error that appends the node's exit status and last lines to text.
func newExitError(text string, exit *node.Exit, err error) error {
	text += ": " + exit.String()
	summary := text
	text = hint.Format(text, exit.Hint())
	if lines := tailLines(exit); len(lines) > 0 {
		text += "; its last lines: " + strings.Join(lines, " | ")
	}
	return &exitError{text, summary, exit, err}
}

// exitError describes an unexpected node exit.
type exitError struct {
	text, summary string
	exit          *node.Exit
	err           error
}

// Error returns the full message.
func (e *exitError) Error() string { return e.text }

// Summary returns the message without the hint and the node's output.
func (e *exitError) Summary() string { return e.summary }

// Rejected reports whether nodeos itself refused to start, with its configuration as the only known cause. A rejection
// stops automatic rollouts, but a new config.ini overlay is discarded only if the previous one does not fail the same
// way.
func (e *exitError) Rejected() bool {
	causes := []node.Cause{
		node.CauseConfig, node.CauseBadSigner, node.CauseStopBlock, node.CauseNoMemory, node.CauseGenesis, node.CauseUnknown,
	}
	return e.exit.AtStart() && slices.Contains(causes, e.exit.Cause) && !e.exit.External()
}

// Damaged reports whether nodeos cannot load its data.
func (e *exitError) Damaged() bool { return e.exit.Damaged() }

// Unwrap returns the underlying error.
func (e *exitError) Unwrap() error { return e.err }
