package operations

import (
	"fmt"
	"time"

	"roundtable/chain"
	"roundtable/clock/due"
	"roundtable/cluster/control"
	"roundtable/fsm"
	"roundtable/internal/feature/jitter"
)

// NextDue returns a time-based plan's next due time after the given time, without jitter (see FiresAt). An interval
// plan advances by whole intervals from its last due time; a new one is first due after one interval. Cron expressions
// are in UTC. NextDue has no side effects.
func NextDue(p fsm.Plan, after time.Time) (time.Time, error) {
	switch {
	case p.Every > 0 && p.Due == 0:
		return after.Add(time.Duration(p.Every) * time.Millisecond), nil
	case p.Every > 0:
		return time.UnixMilli(due.Step(p.Due, p.Every, after.UnixMilli())), nil
	case p.Cron == "":
		return time.Time{}, newPlanError("the plan is scheduled by blocks, not by time")
	}
	next, err := due.Cron(p.Cron, time.UTC, after)
	if err != nil {
		return time.Time{}, newPlanError(err.Error())
	}
	return next, nil
}

// Closest returns the shortest gap between two due times of a cron expression, capped at a day. least is the shortest
// gap allowed.
func Closest(cron string, after time.Time, least time.Duration) (time.Duration, error) {
	closest, err := due.ShortestGap(cron, after, least)
	if err != nil {
		return 0, newPlanError(err.Error())
	}
	return min(closest, 24*time.Hour), nil
}

// PlanError reports why a plan can never be due. It wraps an fsm.Refusal with the Rule of fsm.ErrPlan.
type PlanError struct{ Problem string }

func (e *PlanError) Error() string { return e.Unwrap().Error() }

// Unwrap returns the refusal.
func (e *PlanError) Unwrap() error { return control.Refuse(fsm.ErrPlan, e.Problem, fsm.ErrPlan.Hint) }

func newPlanError(problem string) error { return &PlanError{problem} }

// FiresAt returns the earliest time at which a time-based plan fires: its due time plus its jitter. It is the same on
// every leader.
func FiresAt(p fsm.Plan) time.Time {
	return time.UnixMilli(p.Due).Add(time.Duration(due.Jitter(p.ID, p.Due, longestDelay(p))) * time.Millisecond)
}

// longestDelay returns the jitter of a plan's next run, in ms.
func longestDelay(p fsm.Plan) int64 {
	interval := max(p.Every, int64(p.Blocks)*chain.SlotMillis)
	if p.Cron != "" && p.Jitter > 0 {
		following, err := NextDue(p, time.UnixMilli(p.Due))
		if err != nil {
			return p.Jitter // there is no later run
		}
		interval = following.UnixMilli() - p.Due
	}
	return jitter.Within(p.Jitter, interval)
}

type planStatus struct {
	due       bool
	overtaken bool // the next due time has passed, too
	missed    bool // too late to fire
	dueText   string
	next      int64 // next due time, in Unix ms
	nextBlock uint32

	missedFor time.Duration // since when it has been too late

	// If the run is overtaken, latest or latestBlock is the newest due time that has passed. Otherwise they equal next
	// and nextBlock.
	latest      int64
	latestBlock uint32
}

// statusOfPlan returns a plan's status. head is needed for plans scheduled by blocks; 0 if unknown.
func statusOfPlan(p fsm.Plan, now time.Time, head uint32) (planStatus, error) {
	if p.Blocks != 0 {
		fires := uint64(p.DueBlock) + uint64(due.Jitter(p.ID, int64(p.DueBlock), longestDelay(p)/chain.SlotMillis))
		h := uint64(head)
		next := uint64(p.DueBlock) + uint64(p.Blocks)
		d := planStatus{due: h >= fires && head != 0, overtaken: h >= next, dueText: fmt.Sprintf("block %d", p.DueBlock)}
		d.missed = isTooLate(d, p, int64(h)-int64(fires), chain.SlotMillis)
		const blockTime = chain.SlotMillis * time.Millisecond
		sinceFires := time.Duration(int64(h)-int64(fires)) * blockTime
		d.missedFor = missedFor(p, sinceFires, time.Duration(int64(h)-int64(next))*blockTime)
		if h >= next {
			next += (h - next + uint64(p.Blocks)) / uint64(p.Blocks) * uint64(p.Blocks)
		}
		if next > 1<<32-1 {
			return d, newPlanError("its next block would exceed the highest block number")
		}
		d.nextBlock = uint32(next)
		d.latestBlock = d.nextBlock
		if d.overtaken {
			d.latestBlock -= p.Blocks
		}
		return d, nil
	}
	due := time.UnixMilli(p.Due)
	following, err := NextDue(p, due)
	if err != nil {
		return planStatus{}, err
	}
	fires := FiresAt(p)
	d := planStatus{due: !now.Before(fires), overtaken: !now.Before(following), dueText: due.UTC().Format(time.RFC3339)}
	d.missed = isTooLate(d, p, now.Sub(fires).Milliseconds(), 1)
	d.missedFor = missedFor(p, now.Sub(fires), now.Sub(following))
	d.latest = following.UnixMilli()
	if d.overtaken {
		d.latest = latestDue(p, following, now).UnixMilli()
		if following, err = NextDue(p, now); err != nil {
			return planStatus{}, err
		}
	}
	d.next = following.UnixMilli()
	return d, nil
}

// latestDue returns a time-based plan's last due time that is not after now. passed is any such due time.
func latestDue(p fsm.Plan, passed, now time.Time) time.Time {
	// A cron expression can only be searched forward, so bisect. Nothing is due after end, up to now.
	for end := now; passed.Before(end); {
		middle := passed.Add(end.Sub(passed) / 2)
		if next, err := NextDue(p, middle); err == nil && !next.After(now) {
			passed = next
		} else {
			end = middle
		}
	}
	return passed
}

// missedFor returns for how long it has been too late for a run, given the times since it should have fired and since
// the next one was due.
func missedFor(p fsm.Plan, sinceFires, sinceNext time.Duration) time.Duration {
	if p.Late > 0 {
		return sinceFires - time.Duration(p.Late)*time.Millisecond
	}
	return sinceNext
}

// isTooLate reports whether it is too late to fire a plan. The delay is given in multiples of unit ms.
func isTooLate(d planStatus, p fsm.Plan, delay, unit int64) bool {
	if p.Late > 0 {
		return delay > p.Late/unit
	}
	return d.overtaken
}
