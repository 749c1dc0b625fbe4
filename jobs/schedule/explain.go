package schedule

import (
	"time"

	"roundtable/cluster/health"
	"roundtable/fsm"
)

// Forecast describes what a job will do next.
type Forecast struct {
	At    time.Time // of the next run, with jitter; zero if no time is set; in the past if the run is overdue
	Block uint32    // of the next run, if the schedule is block-based
	Retry time.Time // when the current run gets its next attempt; zero unless it is backing off

	Waits string    // why a due run or attempt has not started; "" if none is due or nothing blocks it
	Stuck bool      // Waits describes a problem, such as having no fit member
	Since time.Time // when the stuck work was due; zero if unknown
}

// Explain predicts what the leader will do next with a job, assuming that the leader's clock is right.
func Explain(s *fsm.State, j fsm.Job, peers map[string]health.Peer, now time.Time) Forecast {
	if why := s.JobsWait(); why != "" && !j.Disabled {
		return Forecast{Waits: why}
	}
	l := newPlanner(s, peers, now)
	var d, next decision
	if j.Firing != nil {
		d = l.planFiring(j)
	} else if !j.Disabled {
		d = l.fire(j)
		next = d
	}
	o := Forecast{Waits: d.waitReason, Stuck: d.stuck}
	if j.Firing != nil && d.at > l.millis() {
		o.Retry = time.UnixMilli(d.at)
	}
	if j.Firing != nil && !j.Disabled && j.Due != 0 {
		next = upcoming(j)
	}
	o.Block = next.block
	if next.at > 0 && next.block == 0 {
		o.At = time.UnixMilli(next.at)
	} else if next.command != nil && j.Spec.When.After != 0 { // its first run is due immediately
		o.At = now
	}
	if d.stuck && d.at > 0 {
		o.Since = time.UnixMilli(stuckSince(j, d.at))
	}
	return o
}

// stuckSince backdates since to include the immediately preceding runs that were skipped without an attempt.
func stuckSince(j fsm.Job, since int64) int64 {
	if j.Firing != nil {
		return since
	}
	for i := len(j.Results) - 1; i >= 0; i-- {
		if r := j.Results[i]; r.Outcome != fsm.JobSkipped || r.Attempts > 0 {
			return since
		}
		since = min(since, j.Results[i].Ended)
	}
	if j.Succeeded != 0 && len(j.Results) > 0 { // the result history does not go back far enough
		return min(since, j.Succeeded)
	}
	return since
}

// Head returns the highest head block and irreversible block of the synced members; 0 if there is no such member.
func Head(s *fsm.State, peers map[string]health.Peer, now time.Time) (head, lib uint32) {
	l := newPlanner(s, peers, now)
	return l.head, l.lib
}
