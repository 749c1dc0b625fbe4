package trial

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"roundtable/chain"
	"roundtable/chain/k1"
	"roundtable/internal/clock"
	"roundtable/node"
	"roundtable/node/gate"
	"roundtable/node/keeper"
	"roundtable/node/nodelog"
)

// The errors of CheckProgram.
var (
	// ErrGateUnsupported means that the gate could not parse the test node's log.
	ErrGateUnsupported = errors.New("the signing gate cannot read the log of this nodeos")
	// ErrGateUnchecked means that the check was inconclusive.
	ErrGateUnchecked = errors.New("cannot tell whether this nodeos works with the signing gate")
	// ErrCannotRun accompanies ErrGateUnchecked if the binary does not even print its version.
	ErrCannotRun = errors.New("the program does not run")
)

// cannotRunError is both ErrCannotRun and ErrGateUnchecked.
type cannotRunError struct{ error }

func (cannotRunError) Is(target error) bool {
	return target == ErrCannotRun || target == ErrGateUnchecked
}

func (e cannotRunError) Unwrap() error { return e.error }

const (
	checkTimeout      = time.Minute // a check takes about two seconds on an idle machine
	checkStopTimeout  = 10 * time.Second
	checkPollInterval = 20 * time.Millisecond
	maxCheckBlocks    = 12 // the standby must log the expected lines within this many blocks
)

// CheckProgram tests whether Roundtable works with a nodeos binary. It runs a producer and a paused standby on a new
// chain in temporary folders, signs some blocks, refuses one, and stops the producer. The nodes listen only on
// loopback, and no process or file is left behind. The program's arguments and sidecars are meant for the real chain
// and are omitted.
//
// The error wraps ErrGateUnsupported or ErrGateUnchecked. As long as signing works, any other problems
// are only warnings.
func CheckProgram(ctx context.Context, p node.Program) (warnings []string, err error) {
	checkCtx, cancel := context.WithTimeoutCause(ctx, checkTimeout,
		fmt.Errorf("it did not finish within %s; try again when the machine is less busy", checkTimeout))
	defer cancel()
	version, versionErr := node.RunWithFlag(checkCtx, p.Path, "--full-version", p.Env)
	if errors.Is(versionErr, context.DeadlineExceeded) && ctx.Err() == nil {
		return nil, cannotRunError{fmt.Errorf(`%s does not answer --full-version; a wrapper must pass on "$@"`, p.Path)}
	}
	if errors.Is(versionErr, node.ErrNoAnswer) { // Leap would get Spring's logging, and fail the check
		return nil, fmt.Errorf("%w: %w", ErrGateUnchecked, versionErr)
	}
	c := programCheck{checkChain: checkChain{program: p, leap5: node.IsLeap5Version(version)}}
	switch err = c.run(checkCtx); {
	case err == nil || errors.Is(err, ErrGateUnsupported):
		return c.warnings, err
	case ctx.Err() == nil && c.hasSigned():
		return append(c.warnings, "it produces blocks, but the other checks were inconclusive: "+err.Error()), nil
	case ctx.Err() == nil && errors.Is(versionErr, node.ErrCannotLoad):
		return nil, cannotRunError{versionErr}
	case ctx.Err() == nil && versionErr != nil:
		return nil, cannotRunError{fmt.Errorf("%s does not run: %w", p.Path, err)}
	}
	return nil, fmt.Errorf("%w: trial run of %s: %w", ErrGateUnchecked, p.Path, err)
}

// programCheck is one run of CheckProgram.
type programCheck struct {
	checkChain
	producer, standby *checkNode
	warnings          []string
}

func (c *programCheck) run(ctx context.Context) (err error) {
	c.genesis = time.Now().UTC().Truncate(time.Second)
	c.key, err = k1.Generate(rand.Reader)
	if err != nil {
		return err
	}
	c.producer = new(checkNode)
	defer c.producer.close()
	// Wait for the producer first, since a wrapper may allow only one nodeos at a time.
	err = c.start(ctx, c.producer, nil, func() error {
		return c.await(ctx, func(s gate.Status) bool { return s.Block.Num > 0 })
	})
	if err != nil {
		return err
	}
	// A wrapper around the nodeos simulator may set its own schedule. Then only "Starting block" lines can be checked.
	produces := c.producer.gate.Brief().Block.Producer == gateCheckProducer
	c.standby = new(checkNode)
	defer c.standby.close()
	err = c.start(ctx, c.standby, c.producer, func() error {
		if !produces {
			return nil
		}
		return c.await(ctx, c.standbyIsDone)
	})
	if err != nil {
		return err
	}
	return c.exercise(ctx, produces)
}

// hasSigned reports whether the producer has signed a block.
func (c *programCheck) hasSigned() bool {
	return c.producer != nil && c.producer.gate != nil && c.producer.gate.Brief().Signatures > 0
}

func (c *programCheck) warn(format string, args ...any) {
	c.warnings = append(c.warnings, fmt.Sprintf(format, args...))
}

// await returns once the producer's gate meets a condition, or the producer exits after signing a block.
func (c *programCheck) await(ctx context.Context, met func(gate.Status) bool) error {
	for clock.Sleep(ctx, checkPollInterval) == nil {
		exited, status := !c.producer.child.Running(), c.producer.gate.Brief()
		switch {
		case c.producer.gate.LogProblem() != "":
			return c.unsupportedError(ctx)
		case exited && status.Signatures == 0:
			return fmt.Errorf("it exited before its first block (%s); it must start on an empty data directory, and a "+
				"wrapper script must pass on its arguments and exec it", c.producer.exitSummary())
		case exited || met(status):
			return nil
		}
	}
	return context.Cause(ctx)
}

// unsupportedError says why the gate cannot parse the log. It first waits for a signing request, which reveals whether
// a log filter is the cause.
func (c *programCheck) unsupportedError(ctx context.Context) error {
	problem := c.producer.gate.LogProblem()
	_ = clock.Sleep(ctx, 2*chain.SlotMillis*time.Millisecond)
	return fmt.Errorf("%w (%s): %s; use a tested version, and do not redirect its output",
		ErrGateUnsupported, c.program.Path, cmp.Or(c.producer.gate.LogProblem(), problem))
}

// exercise takes the producer through a refused signature and shutdown, and checks what both nodes have logged.
func (c *programCheck) exercise(ctx context.Context, produces bool) error {
	if produces {
		c.producer.gate.Close(1)
		refused := func(gate.Status) bool { return c.producer.gate.Status().Refused[gate.ReasonClosed] > 0 }
		if err := c.await(ctx, refused); err != nil {
			return err
		}
	}
	pid := keeper.FindWrappedNode(c.producer.child.PID())
	survived := c.producer.child.Running()
	if problem := node.WrapperProblem(c.producer.child.PID(), pid); problem != "" && survived {
		c.warn("it %s", problem)
	}
	if c.leap5 && survived {
		c.checkForkLines(pid)
	}
	if problem := c.producer.stop(ctx); problem != "" {
		c.warn("%s", problem)
	}
	if produces && survived {
		c.checkLines()
	}
	return context.Cause(ctx)
}

func (c *programCheck) standbyIsDone(producer gate.Status) bool {
	complete := c.standby.loggedEvent(nodelog.EventReceived) && c.standby.loggedEvent(nodelog.EventNotProducing) && c.standbyFollows()
	return producer.Signatures >= maxCheckBlocks || (producer.Signatures > 0 && (complete || !c.standby.child.Running()))
}

// standbyFollows reports whether the standby has started a block on top of one that it received (fact 57).
func (c *programCheck) standbyFollows() bool { return c.standby.gate.Brief().Block.Num > 2 }

func (c *programCheck) require(seen bool, line, purpose string) {
	if !seen {
		c.warn("its log has no readable %q line, which is needed %s", strings.TrimSpace(line), purpose)
	}
}

// checkLines checks for the required log lines whose presence a successful signature does not prove.
func (c *programCheck) checkLines() {
	if c.producer.Output() == "" {
		c.warn("it writes nothing to stderr, where the manager expects its log; remove any redirection")
	}
	c.require(c.producer.loggedEvent(nodelog.EventProduced), gate.LogProduced, "to compare blocks with signatures")
	c.require(c.producer.gateSaw(gate.LogReturned), gate.LogReturned, "to know that a block is finished")
	c.require(c.producer.gateSaw(gate.LogAborting), gate.LogAborting, "to know that a block was dropped")
	received := c.standby.loggedEvent(nodelog.EventReceived)
	if !received && !c.standbyFollows() {
		why := "received no block"
		if !c.standby.child.Running() {
			why = "exited (" + c.standby.exitSummary() + ")"
		}
		c.warn("it is unknown whether it works as a standby: a second node %s", why)
		return
	}
	c.require(received, gate.LogReceived, "to follow other nodes' blocks")
	c.require(c.standby.loggedEvent(nodelog.EventNotProducing), gate.LogNotProducing, "to know why a slot is missed")
	c.require(c.standbyFollows(), gate.LogStarting, "from a paused node too")
}

// checkForkLines searches Leap's executable for the lines that are logged only on a fork [S13].
func (c *programCheck) checkForkLines(pid int) {
	for _, line := range []string{gate.LogForkSwitch, gate.LogNotApplied} {
		if has, err := exeContains(pid, line); err != nil {
			c.warn("it is unknown whether it logs %q: %v", strings.TrimSpace(line), err)
		} else {
			c.require(has, line, "to determine a block's slot after a fork")
		}
	}
}
