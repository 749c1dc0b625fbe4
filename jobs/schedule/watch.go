package schedule

import (
	"context"
	"fmt"
	"maps"
	"time"

	"roundtable/fsm"
)

// watch times the running attempts, by id. It uses this member's monotonic clock, and counts from when it first saw
// each change, since the state's times come from other clocks.
type watch map[uint64]observedAttempt

type observedAttempt struct {
	attempt                     fsm.Attempt
	started, reported, advanced time.Time
}

// Run times the attempts until ctx is canceled, so that their limits do not begin again when this member is elected.
func (sch *Scheduler) Run(ctx context.Context) {
	for {
		s, changed := sch.cfg.Cluster.View()
		sch.observe(s, sch.cfg.Now())
		select {
		case <-ctx.Done():
			return
		case <-changed:
		}
	}
}

// observe returns the times of the attempts that run in s.
func (sch *Scheduler) observe(s *fsm.State, now time.Time) watch {
	sch.mu.Lock()
	defer sch.mu.Unlock()
	sch.watch.update(s, now)
	return sch.watch.countedFrom(sch.cfg.QuorumSince())
}

// countedFrom returns a copy without any time before the quorum began, since no report could be committed then.
func (w watch) countedFrom(quorumSince time.Time) watch {
	counted := maps.Clone(w)
	for id, seen := range w {
		for _, at := range []*time.Time{&seen.started, &seen.reported, &seen.advanced} {
			if at.Before(quorumSince) {
				*at = quorumSince
			}
		}
		counted[id] = seen
	}
	return counted
}

func (w watch) update(s *fsm.State, now time.Time) {
	running := make(map[uint64]bool, len(w))
	for _, j := range s.Jobs {
		if j.Firing == nil {
			continue
		}
		for _, p := range j.Firing.Pieces {
			if p.Attempt != nil {
				running[p.Attempt.ID] = true
				w.observe(*p.Attempt, now)
			}
		}
	}
	maps.DeleteFunc(w, func(id uint64, _ observedAttempt) bool { return !running[id] })
}

func (w watch) observe(a fsm.Attempt, now time.Time) {
	seen, known := w[a.ID]
	if !known {
		seen.started = now
	}
	if !known || a.Order != seen.attempt.Order {
		seen.reported = now
	}
	if !known || a.Advanced != seen.attempt.Advanced {
		seen.advanced = now
	}
	seen.attempt = a
	w[a.ID] = seen
}

// abandon returns the command that ends a job's first lost attempt, or nil.
func (w watch) abandon(s *fsm.State, j fsm.Job, now time.Time) fsm.Command {
	if j.Firing == nil {
		return nil
	}
	for _, p := range j.Firing.Pieces {
		if a := p.Attempt; a != nil {
			if reason := w[a.ID].abandonReason(s, j.Spec, now); reason != "" {
				return fsm.AbandonAttempt{ID: j.Spec.ID, Attempt: a.ID, Order: a.Order, Reason: reason}
			}
		}
	}
	return nil
}

// abandonReason returns why an attempt must be abandoned, or "". Members enforce the time limits themselves: while a
// member keeps reporting, its work may be running, and another attempt would overlap it [J1].
func (seen observedAttempt) abandonReason(s *fsm.State, spec fsm.JobSpec, now time.Time) string {
	on := seen.attempt.On
	member, known := s.Members[on.Member]
	timeout := time.Duration(spec.Timeout) * time.Millisecond
	stall := time.Duration(spec.Stall) * time.Millisecond
	switch {
	case known && member.Incarnation != on.Incarnation:
		return fmt.Sprintf("the manager of %s was restarted", on.Member)
	case on.Worker == "" && now.Sub(seen.reported) >= Silence:
		return fmt.Sprintf("%s sent no report for %s", on.Member, Silence)
	case on.Worker == "":
	case now.Sub(seen.reported) >= WorkerSilence:
		return fmt.Sprintf("the worker %s sent no report for %s", on.Worker, WorkerSilence)
	case now.Sub(seen.started) >= timeout:
		return fmt.Sprintf("the worker %s did not finish within %s", on.Worker, timeout)
	case stall != 0 && now.Sub(seen.advanced) >= stall:
		return fmt.Sprintf("the worker %s made no progress for %s", on.Worker, stall)
	}
	return ""
}
