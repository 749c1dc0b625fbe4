package control

import (
	"context"
	"errors"
	"slices"
	"time"

	"roundtable/fsm"
	"roundtable/internal/backoff"
	"roundtable/internal/clock"
)

// Controller reconciles one concern.
type Controller interface {
	Name() string
	// Reconcile moves the actual state toward the desired state. It returns the time until the next run if nothing
	// changes; 0 selects the default. An error is logged and retried at the next run. So is a refusal by the state
	// machine, which means that the decision was based on outdated state.
	Reconcile(ctx context.Context, s *fsm.State) (requeueAfter time.Duration, err error)
}

// Controller timing.
const (
	resync = time.Second // the interval when nothing changes
	// RetryWait is the delay after an error or a refusal, so that a failing controller does not spin while the state
	// changes.
	RetryWait = 100 * time.Millisecond
	// maxQuietRefusals is how many consecutive refusals are normal while the state changes; the next is logged.
	maxQuietRefusals = 3
	// proposeTimeout bounds a controller's proposal, so that a hanging one does not delay the next decision.
	proposeTimeout = 2 * time.Second
)

// Loop runs a controller until ctx ends: on every state change, whenever a wake channel fires, and on a timer.
//
// A refused entry also changes the state's index, which would wake its proposer immediately. So the controller backs
// off after each refusal, up to resync, and cannot flood the log.
func (m *Manager) Loop(ctx context.Context, c Controller, wakes ...func() <-chan struct{}) {
	cl, log := m.cluster, m.log.With("controller", c.Name())
	defer m.heartbeats.end(c)
	timer := time.NewTimer(0)
	defer timer.Stop()
	last := ""
	refusals := 0
	for ctx.Err() == nil {
		m.heartbeats.beat(c)
		state, changed := cl.View()
		channels := [maxWakeChannels + 1]<-chan struct{}{changed}
		for i, w := range wakes {
			channels[i+1] = w() // fetched before Reconcile, so that no change is missed
		}
		requeueAfter, err := c.Reconcile(ctx, m.withAnswer(state))
		if ctx.Err() != nil {
			return
		}
		if requeueAfter <= 0 {
			requeueAfter = resync
		}
		if err == nil {
			last = ""
			refusals = 0
		} else {
			pause := RetryWait
			shouldLog := true
			if OnlyRefusals(err) {
				pause = backoff.Delay(RetryWait, resync, refusals)
				shouldLog = refusals == maxQuietRefusals
				refusals = min(refusals+1, maxQuietRefusals+1)
			}
			if msg := err.Error(); shouldLog && msg != last { // one line per problem, not per attempt
				log.Warn("reconcile failed", "err", err)
				last = msg
			}
			if !Sleep(ctx, pause) {
				return
			}
			requeueAfter = min(requeueAfter, resync)
		}
		if requeueAfter > resync { // a long wait must not look like a hang
			m.heartbeats.end(c)
		}
		timer.Reset(requeueAfter)
		wait(ctx, timer.C, channels)
	}
}

const maxWakeChannels = 2

// wait returns when ctx ends, the timer fires or a channel is closed; nil channels are ignored.
func wait(ctx context.Context, timer <-chan time.Time, channels [maxWakeChannels + 1]<-chan struct{}) {
	select {
	case <-ctx.Done():
	case <-timer:
	case <-channels[0]:
	case <-channels[1]:
	case <-channels[2]:
	}
}

// Sleep waits for d and reports whether ctx is still active.
func Sleep(ctx context.Context, d time.Duration) bool { return clock.Sleep(ctx, d) == nil }

// Propose proposes a controller's command and returns once it is applied here. Controllers return its error unchanged,
// refusals included.
func Propose(ctx context.Context, cl Cluster, c fsm.Command, key string) error {
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	_, err := cl.Propose(ctx, c, key)
	return err
}

// OnlyRefusals reports whether all errors in err are refusals by the state machine.
func OnlyRefusals(err error) bool {
	if joined, ok := err.(interface{ Unwrap() []error }); ok { // errors.As would find only the first one
		return !slices.ContainsFunc(joined.Unwrap(), func(e error) bool { return !OnlyRefusals(e) })
	}
	_, ok := errors.AsType[*fsm.Refusal](err)
	return ok
}
