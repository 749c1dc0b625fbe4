package node

import (
	"context"
	"errors"
	"slices"
	"strings"
	"syscall"
	"time"

	"roundtable/chain/nodeargs"
	"roundtable/internal/redact"
)

// This file follows one nodeos process from its start to the Exit that describes its end. supervisor_spawn.go creates
// the process, and supervisor_supervise.go watches and stops it.

// runningNode is a nodeos that was just started or adopted.
type runningNode struct {
	Process
	args     []string
	drained  chan struct{} // closed when everything it wrote to our pipes has been read
	mustStop bool          // it was adopted only to be stopped
}

// rebuilds reports whether this run rebuilds the state.
func (r runningNode) rebuilds() bool {
	return nodeargs.Parse(r.args).Has("snapshot", replayOption, hardReplayOption)
}

// launch adopts the keeper's running node, or else starts one.
func (s *Supervisor) launch(ctx context.Context, o order, p plan) (runningNode, error) {
	if kept := s.kept; kept != nil {
		s.kept = nil
		return s.adopt(ctx, kept, o), nil
	}
	c, drained, err := s.spawn(ctx, p)
	if err != nil {
		return runningNode{}, err
	}
	s.log.Info("node started, paused", "pid", c.PID(), "start", s.Status().Starts, "program", s.program.Path,
		"tag", s.program.Tag, "extra", strings.Join(p.args, " "))
	return runningNode{Process: c, args: s.args(p), drained: drained}, nil
}

// run supervises one nodeos process until it has exited, or is left to the keeper.
func (s *Supervisor) run(ctx context.Context, o order, p plan) Exit {
	mark := s.cfg.Pipeline.Mark()
	httpUps := s.cfg.Pipeline.HTTPUps()
	begun := time.Now()
	s.publishStart(o, p)
	c, err := s.launch(ctx, o, p)
	if err != nil {
		return s.publishExit(s.failedStart(ctx, err))
	}
	c.Process = BypassWrapper(c.Process)
	s.mu.Lock()
	s.child = c
	s.mu.Unlock()
	s.recordPID(c.PID())

	seen := s.supervise(ctx, c, o, httpUps)
	select {
	case <-c.Done():
	default:
		s.log.Info("the node is left to the keeper", "pid", c.PID())
		return Exit{Asked: true}
	}

	select { // wait for its last lines; helper processes were killed with its group
	case <-c.drained:
	case <-time.After(2 * time.Second):
	}
	if err := s.lock.SetChild(0); err != nil {
		s.log.Warn("lock file", "err", err)
	}
	lines := s.cfg.Pipeline.LinesSince(mark) // read before Ended, so that late stdout lines cannot evict the error on stderr
	if s.cfg.Ended != nil {
		s.cfg.Ended()
	}
	exit := s.concludeExit(c, seen, begun, lines)
	var held *HeldError
	if exit.Dirty() {
		held = s.Layout().inUseError()
	}
	if held != nil {
		exit.Cause = CauseInUse
		exit.Detail = held.Text
		exit.Suspect = false
	}
	exit = s.publishExit(exit)
	exit.held = held // set last: publishExit takes it to mean that there was no process
	return exit
}

// publishStart shows in the status that a node is starting.
func (s *Supervisor) publishStart(o order, p plan) {
	lastExit := s.Status().LastExit
	s.set(func(st *Status) {
		st.State = StateStarting
		st.servedSeq = o.seq
		st.restart = o.restart
		st.Reason = ""
		st.Hint = ""
		st.Starts++
		st.StartedAt = s.cfg.Now()
		st.Next = time.Time{}
		st.Sidecars = nil
		st.Replaying = slices.Contains(p.args, replayFlag)
		if lastExit != nil && !lastExit.Asked {
			st.Restarts++
		}
	})
}

// failedStart describes a start that created no process.
func (s *Supervisor) failedStart(ctx context.Context, err error) Exit {
	if ctx.Err() != nil {
		err = ctx.Err()
	}
	exit := Exit{Cause: CauseCannotStart, Code: -1, Detail: err.Error(), At: s.cfg.Now(), Asked: ctx.Err() != nil}
	if errors.As(err, &exit.held) {
		exit.Cause = exit.held.Cause
		exit.Detail = exit.held.Error()
	}
	return exit
}

// concludeExit syncs the data after a clean stop, and describes how the process ended. lines are its last output.
func (s *Supervisor) concludeExit(c runningNode, seen runOutcome, begun time.Time, lines []string) Exit {
	code, signal := decodeShellExit(c.Exit())
	if seen.asked && code == 0 {
		s.syncStoppedData()
	}
	exit := Exit{Code: code, Signal: signal, At: s.cfg.Now(), Ran: time.Since(begun), Asked: seen.asked, up: seen.up}
	if st := s.Status(); st.State == StateRunning {
		exit.upFor = exit.At.Sub(st.Since)
	}
	if c.rebuilds() {
		exit.rebuildTime = max(exit.Ran-exit.upFor, time.Millisecond)
	}
	exit.Cause, exit.Detail, exit.Suspect = classify(code, signal, lines)
	exit.Detail = redact.Text(redact.NodeSettings(exit.Detail))
	if seen.forced != "" { // the data is intact unless SIGKILL was needed
		exit.Cause = seen.forced
		exit.Suspect = signal == syscall.SIGKILL
	}
	for _, line := range lines[max(0, len(lines)-20):] {
		exit.Lines = append(exit.Lines, redact.Text(redact.NodeSettings(line)))
	}
	return exit
}

// publishExit logs an exit and shows it in the status. It returns the exit with its corrected cause.
func (s *Supervisor) publishExit(exit Exit) Exit {
	exit = exit.withCorrectedCause()
	s.mu.Lock()
	s.child = nil
	s.countRebuild(exit)
	s.mu.Unlock()
	log := s.log.Warn
	if (exit.Asked || exit.Cause == CauseStopBlock) && !exit.Suspect {
		log = s.log.Info
	}
	if exit.held == nil { // otherwise there was no process
		log("node ended", "cause", exit.Cause, "code", exit.Code, "signal", int(exit.Signal), "detail", exit.Detail,
			"ran", exit.Ran.Round(time.Millisecond), "suspect", exit.Suspect, "asked", exit.Asked)
	}
	s.set(func(st *Status) {
		st.PID = 0
		st.LastExit = &exit
		st.Replaying = false
		st.Wrapper = ""
		if isCrash(exit) {
			st.Crashes++
			st.LastCrash = &exit
		}
		if st.State == StateRunning { // a dead node never shows as running
			st.State = StateStopping
		}
	})
	return exit
}
