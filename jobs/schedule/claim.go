package schedule

import (
	"cmp"
	"slices"
	"time"

	"roundtable/cluster/control"
	"roundtable/fsm"
)

// Worker timing, in ms.
const (
	workerTimeout = 150_000 // a worker is gone after this long without a renewal; it renews about once a minute
	turnDelay     = 100     // a worker waits this long for each worker ahead of it
	maxTurnWait   = 500     // cap on that wait, since those workers may be gone
)

// Claimable returns the attempt that a registered worker may start now. If there is none, retryAfter is the delay
// before the next call; 0 means wait until the state changes.
//
// The leader starts runs, and workers claim them. Workers may be connected to different members, so their claims are
// staggered: the one that least recently got work may claim immediately, and each of the others a little later.
func Claimable(s *fsm.State, worker string, now time.Time) (claim *fsm.StartAttempt, retryAfter time.Duration) {
	l := &planner{state: s, at: now, attempts: s.RunningAttempts()}
	if l.isWorking(worker) || s.JobsWait() != "" {
		return nil, 0
	}
	for _, j := range jobsInFairOrder(s) {
		if j.Spec.Kind != fsm.JobWorker || !slices.Contains(s.Workers[worker].Can, j.Spec.Needs) {
			continue
		}
		p, at, ok := l.nextPiece(j)
		if !ok || l.limitBlocker(j) != "" {
			continue
		}
		wait := time.Duration(at+l.claimDelay(j, p, worker)-l.millis()) * time.Millisecond
		if wait <= 0 {
			start := newStart(j, p, fsm.Runner{Worker: worker})
			return &start, 0
		}
		retryAfter = min(cmp.Or(retryAfter, wait), wait)
	}
	return nil, retryAfter
}

// claimDelay returns how long a worker must wait for the idle workers ahead of it to claim a piece.
func (l *planner) claimDelay(j fsm.Job, p fsm.Piece, worker string) int64 {
	var wait int64
	for _, other := range l.workers(j) {
		before := cmp.Or(
			control.CompareBool(other == p.FailedOn, worker == p.FailedOn),
			cmp.Compare(l.state.Workers[other].Served, l.state.Workers[worker].Served),
			cmp.Compare(other, worker),
		) < 0
		switch {
		case !before || l.isWorking(other):
		case worker == p.FailedOn:
			return maxTurnWait
		default:
			wait += turnDelay
		}
	}
	return min(wait, maxTurnWait)
}

// workers returns the workers that can do a job and were seen recently, in no particular order.
func (l *planner) workers(j fsm.Job) []string {
	var names []string
	for name, w := range l.state.Workers {
		if slices.Contains(w.Can, j.Spec.Needs) && (l.millis()-w.Seen < workerTimeout || l.isWorking(name)) {
			names = append(names, name)
		}
	}
	return names
}

func (l *planner) isWorking(worker string) bool {
	_, _, busy := l.state.WorkOf(worker)
	return busy
}
