package node

import (
	"context"
	"syscall"
	"time"

	"roundtable/internal/backoff"
	"roundtable/internal/clock"
	"roundtable/internal/logkey"
	"roundtable/internal/stuck"
)

// runOutcome is what the supervisor did and saw while a nodeos ran.
type runOutcome struct {
	forced Cause // why the supervisor ended the node by itself; "" if it did not
	asked  bool  // a stop was requested
	up     bool  // the node's API came up
}

// supervision is the state of supervise. Only Run's goroutine uses it.
//
// A requested stop takes these steps, each of which waits for the one before:
//
//  1. beginStop lets the node run on for Config.StopDelay.
//  2. stopSidecars ends the sidecars.
//  3. terminate sends SIGTERM, which is then repeated.
//  4. checkProgress sends SIGKILL if the node hangs.
//
// A node that hangs before it is up goes straight to the third step.
type supervision struct {
	runOutcome
	s           *Supervisor
	node        runningNode
	restart     uint64 // order.restart when the node was started
	terminating bool   // SIGTERM has been sent

	stopPolling context.CancelFunc  // ends pollUntilReady
	detector    *stuck.HangDetector // detects a hang during startup or, after SIGTERM, during shutdown
	checkTick   *time.Ticker        // runs while the detector is in use
	termTick    *time.Ticker        // runs after the first SIGTERM

	// The events that may come next. Each is nil while it is not awaited.
	ready          <-chan struct{}
	delayOver      <-chan time.Time
	sidecarsExited <-chan struct{}
	shutdown       <-chan struct{}
}

// supervise watches a node until it exits or is left to the keeper, and runs its sidecars while it is up. httpUps is
// the pipeline's count from before the start.
func (s *Supervisor) supervise(ctx context.Context, c runningNode, o order, httpUps uint64) runOutcome {
	limits := s.startLimits(c)
	pollCtx, stopPolling := context.WithCancel(context.Background())
	ready := make(chan struct{})
	pollEnded := make(chan struct{})
	go func() {
		defer close(pollEnded)
		s.pollUntilReady(pollCtx, httpUps, ready)
	}()
	defer func() {
		stopPolling()
		<-pollEnded
	}()

	v := &supervision{
		s:           s,
		node:        c,
		restart:     o.restart,
		stopPolling: stopPolling,
		detector:    stuck.NewHangDetector(limits, c.PID(), time.Now()),
		checkTick:   time.NewTicker(pollInterval(limits.Still)),
		termTick:    time.NewTicker(s.cfg.TermEvery),
		ready:       ready,
		shutdown:    ctx.Done(),
	}
	v.termTick.Stop()
	defer v.release()
	if c.mustStop {
		v.beginStop()
	}
	v.handleEvents()
	return v.runOutcome
}

// handleEvents returns when the node has exited, or is left to the keeper.
func (v *supervision) handleEvents() {
	for {
		select {
		case <-v.node.Done():
			return
		case <-v.ready:
			v.markUp()
		case <-v.s.wake:
			v.followOrder()
		case <-v.shutdown:
			if v.s.cfg.Keeper.KeepsNode() {
				return
			}
			v.stopWithoutDelay()
		case <-v.delayOver:
			v.stopSidecars()
		case <-v.sidecarsExited:
			v.sidecarsExited = nil
			v.terminate()
		case <-v.termTick.C:
			_ = v.node.Signal(syscall.SIGTERM)
		case <-v.checkTick.C:
			v.checkProgress()
		}
	}
}

// markUp records that the API responds, and starts the sidecars unless the node is about to stop.
func (v *supervision) markUp() {
	v.ready = nil
	if v.terminating {
		return
	}
	s := v.s
	v.up = true
	wrapper := WrapperProblem(v.node.PID(), s.locate(v.node))
	v.checkTick.Stop()
	if !v.asked {
		s.sidecars = s.startSidecars(s.sidecars)
	}
	s.set(func(st *Status) {
		st.Wrapper = wrapper
		if st.State == StateStarting {
			st.State = StateRunning
		}
	})
	s.log.Info("node is up", "pid", v.node.PID())
}

// followOrder stops the node if the latest order asks for a stop or a restart. Any other order is already fulfilled.
func (v *supervision) followOrder() {
	latest := v.s.currentOrder()
	if !latest.up || latest.restart != v.restart {
		v.beginStop()
		return
	}
	v.s.set(func(st *Status) { st.servedSeq = latest.seq })
}

// beginStop begins a requested stop, unless one is under way.
func (v *supervision) beginStop() {
	if v.asked {
		return
	}
	s := v.s
	v.asked = true
	v.stopPolling()
	if !v.terminating {
		v.checkTick.Stop()
	}
	latest := s.currentOrder()
	var delay time.Duration
	if s.cfg.StopDelay != nil && v.up {
		delay = s.cfg.StopDelay()
	}
	s.set(func(st *Status) {
		st.State = StateStopping
		st.servedSeq = latest.seq
	})
	if delay <= 0 {
		v.stopSidecars()
		return
	}
	s.log.Info("the node will stop after a delay", "delay", delay)
	v.delayOver = time.After(delay)
}

// stopWithoutDelay stops the node because the supervisor is shutting down. It cuts short a delay that has begun.
func (v *supervision) stopWithoutDelay() {
	v.shutdown = nil
	v.beginStop()
	if v.delayOver != nil {
		v.stopSidecars()
	}
}

// stopSidecars ends the delay and tells the sidecars to stop.
func (v *supervision) stopSidecars() {
	v.delayOver = nil
	v.s.sidecars.stop()
	v.sidecarsExited = v.s.sidecars.ended
}

// terminate sends the first SIGTERM, and from then on applies the limits for a stop. A second call does nothing.
func (v *supervision) terminate() {
	if v.terminating {
		return
	}
	v.terminating = true
	t := v.s.currentTuning()
	v.s.log.Info("stopping the node", "pid", v.node.PID(), "timeout", t.StopTimeout, "limit", t.StopLimit)
	_ = v.node.Signal(syscall.SIGTERM)
	v.termTick.Reset(v.s.cfg.TermEvery)
	v.detector = stuck.NewHangDetector(t.stopLimits(), v.node.PID(), time.Now())
	v.checkTick.Reset(pollInterval(t.StopTimeout))
}

// checkProgress terminates a node that hangs while it starts, and kills one that hangs while it stops.
func (v *supervision) checkProgress() {
	s := v.s
	s.locate(v.node)
	why := v.detector.Check(s.cfg.Pipeline.LastActivity())
	if why == "" {
		return
	}
	after := v.detector.Elapsed().Round(time.Millisecond)
	if !v.terminating {
		s.log.Error("node does not come up, ending it", "pid", v.node.PID(), "after", after, logkey.Reason, why)
		v.forced = CauseStartTimeout
		v.terminate()
		return
	}
	s.log.Error("node does not stop, killing it", "pid", v.node.PID(), "after", after, logkey.Reason, why)
	if v.forced == "" {
		v.forced = CauseStopTimeout
	}
	v.node.Kill()
}

// release stops the sidecars and the tickers.
func (v *supervision) release() {
	v.s.sidecars.stop()
	v.termTick.Stop()
	v.checkTick.Stop()
}

// startLimits returns the limits after which a starting node counts as hung.
func (s *Supervisor) startLimits(c runningNode) stuck.HangLimits {
	t := s.currentTuning()
	limits := stuck.HangLimits{Still: t.StartTimeout, Busy: maxBusyFactor * t.StartTimeout, Silent: t.StartLimit}
	if c.rebuilds() {
		limits.Still = max(limits.Still, s.cfg.ReplayTimeout)
	}
	return limits
}

// maxBusyFactor limits how long a starting node may use CPU without other progress, in multiples of StartTimeout.
const maxBusyFactor = 5

func pollInterval(idleTimeout time.Duration) time.Duration {
	return min(time.Second, max(idleTimeout/4, 10*time.Millisecond))
}

// pollUntilReady closes ready once the API responds. The response may come from another process on the same port, in
// which case nodeos is about to exit with 254. So a response only counts once nodeos logs `start listening on ... for
// API categories` or, if an operator disabled that line, after two seconds of responses.
func (s *Supervisor) pollUntilReady(ctx context.Context, ups uint64, ready chan struct{}) {
	var first time.Time
	delays := backoff.Backoff{First: 25 * time.Millisecond, Max: 200 * time.Millisecond}
	for {
		attempt, cancel := context.WithTimeout(ctx, 2*time.Second)
		err := s.cfg.Ready(attempt)
		cancel()
		switch {
		case err != nil:
			first = time.Time{}
		case first.IsZero():
			first = time.Now()
		}
		if err == nil && (s.cfg.Pipeline.HTTPUps() != ups || time.Since(first) > 2*time.Second) {
			close(ready)
			return
		}
		if clock.Sleep(ctx, delays.Next()) != nil {
			return
		}
	}
}
