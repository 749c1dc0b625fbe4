package schedule

import (
	"errors"
	"time"

	"roundtable/chain"
	"roundtable/fsm"
	"roundtable/internal/due"
)

// ErrNoHead means that a block-based schedule cannot start yet.
var ErrNoHead = errors.New("no synced node has reported its head block yet")

// FirstDue returns the Due field for fsm.PutJob and fsm.SetJob: a time in Unix ms, a block, or 0 if the schedule has
// neither. Intervals start now. head comes from Head; 0 means unknown. Any error but ErrNoHead means an invalid
// schedule.
func FirstDue(spec fsm.JobSpec, now time.Time, head uint32) (int64, error) {
	switch when := spec.When; {
	case when.Every != 0:
		return now.UnixMilli() + when.Every, nil
	case when.Cron != "":
		return scheduleOf(when).Next(0, now.UnixMilli())
	case when.Blocks != 0 && head == 0:
		return 0, ErrNoHead
	case when.Blocks != 0:
		return int64(head) + int64(when.Blocks), nil
	default:
		return int64(when.AtBlock), nil
	}
}

// scheduleOf returns the schedule by which a job is due.
func scheduleOf(when fsm.JobSchedule) due.Schedule {
	s := due.Schedule{Period: max(when.Every, int64(when.Blocks)), Cron: when.Cron, Zone: when.Zone}
	if when.ByBlock() {
		s.BlockMillis = chain.SlotMillis
	}
	return s
}

// firesAt returns Job.Due plus its jitter, which is the same on every leader.
func firesAt(j fsm.Job) int64 {
	s := scheduleOf(j.Spec.When)
	jitter := j.Spec.Jitter
	// A stored job with an interval keeps even a jitter that is too long, so that all releases agree on when it fires.
	if s.Cron != "" {
		jitter = s.FitJitter(j.Due, jitter)
	}
	return s.FiresAt(j.Spec.ID, j.Due, jitter)
}

// lateness returns whether a due job is too late to fire, and its next Due. now is a time or the head block.
func lateness(j fsm.Job, now int64) (skip bool, next int64, err error) {
	s := scheduleOf(j.Spec.When)
	late := s.Units(j.Spec.Late)
	now -= firesAt(j) - j.Due // jitter does not count as lateness
	skip = !j.Spec.CatchUp && j.Spec.Late != 0 && now-j.Due > late
	switch {
	case !j.Spec.When.Periodic():
		return skip, 0, nil
	case skip: // later due times that are not yet too late still fire
		next, err = s.Next(j.Due, now-late-1)
		return true, next, err
	case !j.Spec.CatchUp && j.Spec.Late == 0:
		if next, err = s.Latest(j.Due, now); err != nil || next != j.Due {
			return true, next, err
		}
	}
	next, err = s.Next(j.Due, now)
	return false, next, err
}

// countMissedRuns counts an action's missed runs in [Job.Due, next). since is when the first was due. Runs missed while
// an earlier run was succeeding on its first attempt do not count: such overlap is normal without Savanna.
func (l *planner) countMissedRuns(j fsm.Job, since, next int64, skip bool) (count uint64) {
	const maxCronTimes = 10_000
	when := j.Spec.When
	last := lastAttempted(j) // one wait can cause several skips
	overlap := last.Ended > since && l.millis()-last.Ended < maxLaterPause && last.Attempts == 1 && last.Block != 0
	switch {
	case j.Spec.Kind != fsm.JobAction, overlap:
		return 0
	case !when.Periodic():
		count = 1
	case when.Cron == "":
		count = uint64((next - j.Due) / scheduleOf(when).Period)
	default:
		for at, err := j.Due, error(nil); at < next && err == nil && count < maxCronTimes; count++ {
			at, err = scheduleOf(when).Next(j.Due, at)
		}
	}
	if !skip {
		count -= min(count, 1)
	}
	return count
}

func dueText(j fsm.Job) string { return scheduleOf(j.Spec.When).Text(j.Due) }

// Pauses, in ms.
const (
	minPause      = 100    // between two attempts, whatever the job's back-off
	firingPause   = 1000   // between the starts of two runs that have no due time
	maxLaterPause = 30_000 // after fsm.EndLater, and while a transaction is unresolved
	removalPause  = 10_000 // base back-off between attempts to remove an item
)

// backoffHalves lists the pause after each consecutive failure, in units of half the back-off.
var backoffHalves = [...]int64{1, 2, 2, 3, 4, 8, 8, 16, 16, 32, 32, 64}

// backoff returns the pause after the nth failure in a row, with ±25% jitter. ended is the time of that failure.
func backoff(id string, unit int64, n int, ended int64) int64 {
	pause := unit * backoffHalves[min(max(n, 1), len(backoffHalves))-1] / 2
	return max(pause-pause/4+due.Jitter(id, ended, pause/2), minPause)
}
