package attach

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"roundtable/chain"
	"roundtable/internal/textutil"
	"roundtable/node/nodeapi"
)

const (
	pollInterval = 100 * time.Millisecond
	stateTimeout = 5 * time.Second  // for one response from the manager
	startTimeout = 2 * time.Minute  // for the manager to answer, or the cluster to commit a change
	readyTimeout = 15 * time.Minute // for a node to be ready
	exitTimeout  = 15 * time.Minute // for a node to exit after its stop command; extended while it is busy
)

// move holds the state of one run of attach or detach, including its observations so far.
type move struct {
	*Steps
	r       *Record
	command string // attach or detach
	host    host
	round   Round
	service map[string]string // the unit's drop-in and tmpfiles configuration, if not yet installed

	plan        *Plan        // nil unless this run began the attach
	writeConfig func() error // completes the home for that plan
	acted       stepSet      // the actions that have begun; a rollback undoes only these
	undone      stepSet      // the undos that have begun; a fallback redoes only these
	release     func()       // ends the reservation of the data; nil if there is none

	schedules *nodeapi.Schedules // as of the latest check that could read them
	notes     []string           // findings of the checks that are no reason to refuse
	planning  bool               // the notes are for the question, so they are not printed

	keep         bool // detach leaves production with the other members
	lastResort   bool // the old node has failed, so a ready node on any member is enough
	alone        bool // no other producer's blocks arrived before the move, so none are expected after it
	wrongCluster bool // the cluster is on another chain
	thirdMaySign bool // a node that belongs to neither side may be producing
	foundRunning bool // the old node was running when this detach began
	foundYielded bool // the cluster had yielded before this detach, so a fallback must not take over

	oldSigns          bool // the old node signs blocks when it runs, so the move affects production
	yielded           bool // the cluster confirmed a yield; no holder was seen or takeover requested since
	oldWorking        bool // the old node was confirmed working and has not been stopped since
	switchBegun       bool // the switch has begun, so aborting may leave neither side signing
	mustYieldNow      bool // the cluster must give up its lease without waiting for a gap between windows
	skipStrayCheck    bool // the start command has never run, so skip Record.isStray
	earlyTakeover     bool // the cluster may take over while the old node writes its state
	externalFinalizer bool // no member has our on-chain finalizer key (State.VotesOutside)
	starts            int  // number of times this run has started the manager
	restarts          int  // how many of those starts replaced a manager that had exited
	start             *job // the old node's start command, if launched by this run
}

func (s *Steps) newMove(r *Record, command string) *move {
	return &move{Steps: s, r: r, command: command, host: s.System.machine(), oldSigns: r.Produced}
}

// note reports a finding once, although the checks run several times.
func (m *move) note(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if slices.Contains(m.notes, text) {
		return
	}
	m.notes = append(m.notes, text)
	if !m.planning {
		m.Say("%s", text)
	}
}

func (s *Steps) since(t time.Time) time.Duration { return s.Now().Sub(t) }

func (s *Steps) slot() chain.Slot { return chain.SlotAt(s.Now().UnixMilli()) }

// recordStep saves a step in the Record. It ignores write failures once the switch has begun, because a full disk must
// not prevent a rollback.
func (m *move) recordStep(step Step) error {
	before := m.r.Step
	err := m.r.write(step)
	switch {
	case err != nil && !m.switchBegun:
		m.r.Step = before
		return err
	case err != nil:
		m.Say("continuing, although the step could not be recorded: %v", err)
	}
	m.switchBegun = true
	return nil
}

func (m *move) state(ctx context.Context) (State, error) {
	ctx, cancel := context.WithTimeout(ctx, stateTimeout)
	defer cancel()
	state, err := m.Cluster.State(ctx)
	if err != nil {
		return State{}, err
	}
	if len(state.Schedule) > 0 {
		m.round = state.Round
	}
	if state.holder() != "" {
		m.yielded = false
	}
	m.externalFinalizer = state.VotesOutside
	return state, nil
}

// pollUntil calls check until it returns "" and no error. A Problem aborts immediately; other errors are retried.
// During a long wait it prints what it is waiting for.
func (s *Steps) pollUntil(
	ctx context.Context, limit time.Duration, awaited string, check func(context.Context) (missing string, err error),
) error {
	const firstNotice, noticeInterval = 10 * time.Second, time.Minute
	pollCtx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	last := "no answer"
	nextNotice := s.Now().Add(firstNotice)
	for {
		missing, err := check(pollCtx)
		if _, final := errors.AsType[*Problem](err); final || (missing == "" && err == nil) {
			return err
		}
		if err != nil && pollCtx.Err() == nil {
			missing = err.Error()
		}
		if missing != "" {
			last = missing
		}
		if s.Now().After(nextNotice) {
			s.Say("waiting for %s: %s", awaited, last)
			nextNotice = s.Now().Add(noticeInterval)
		}
		select {
		case <-pollCtx.Done():
			if ctx.Err() != nil {
				return fmt.Errorf("interrupted while waiting for %s: %w", awaited, ctx.Err())
			}
			return fmt.Errorf("waited %s for %s: %s: %w", textutil.FormatDuration(limit), awaited, last, pollCtx.Err())
		case <-tick.C:
		}
	}
}

// noRollbackError is a failure that switching back would not fix.
type noRollbackError struct{ error }

func (s *noRollbackError) Unwrap() error { return s.error }

// Prefixes of Stopped.Now.
const (
	onlyOldNodeSigns     = "Only the old node can sign now"
	onlyClusterSigns     = "Only the cluster can sign now"
	bothCanSign          = "BOTH the old node and the cluster can sign now"
	nobodyCanSign        = "NOBODY can sign now"
	signerUnknown        = "It is unknown whether anybody signs now"
	productionUnaffected = "The old node is not a producer, so production stays where it was"
)

// wrapFailure wraps an error with a description of which side can sign. A Problem's own hint overrides the given one.
func (m *move) wrapFailure(ctx context.Context, err error, hint string) error {
	if p, ok := errors.AsType[*Problem](err); ok && p.Hint != "" {
		hint = p.Hint
	}
	return &Stopped{err, m.describeSigners(context.WithoutCancel(ctx)), hint}
}

// describeSigners inspects both sides and describes which of them can sign.
func (m *move) describeSigners(ctx context.Context) string {
	state, stateErr := m.state(ctx)
	old, err := m.oldNodes()
	holder := state.holder()
	switch isRunning := len(old) > 0; {
	case err != nil:
		return fmt.Sprintf("%s: cannot list this host's processes (%v).", signerUnknown, err)
	case m.r.Relay && isRunning:
		return "The old node runs as " + processList(old) + "."
	case m.r.Relay:
		return "The old node is stopped."
	case !m.oldSigns && isRunning:
		return fmt.Sprintf("%s. It runs as %s.", productionUnaffected, processList(old))
	case !m.oldSigns:
		return productionUnaffected + ". It is stopped."
	case isRunning && holder != "":
		return fmt.Sprintf("%s: stop %s immediately, or run roundtable yield.", bothCanSign, processList(old))
	case isRunning && m.oldWorking:
		return fmt.Sprintf("%s: it runs as %s.", onlyOldNodeSigns, processList(old))
	case isRunning:
		return fmt.Sprintf("%s: the old node runs as %s, but is not confirmed to be working.",
			signerUnknown, processList(old))
	case holder != "":
		return fmt.Sprintf("%s: %s holds the lease, and the old node is stopped.", onlyClusterSigns, holder)
	case !m.yielded && m.r.Step == Attached && state.yielded():
		return signerUnknown + ": the old node is stopped, and the cluster has yielded to a node outside it."
	case m.yielded || (stateErr == nil && state.Lease != nil):
		return nobodyCanSign + ": the old node is stopped, and no member holds the lease."
	}
	return signerUnknown + ": the old node is stopped, and this host's manager does not answer. Check on another member."
}

func slotTime(slot chain.Slot) string {
	return strings.TrimSuffix(time.UnixMilli(slot.UnixMilli()).UTC().Format("15:04:05.0"), ".0") + " UTC"
}
