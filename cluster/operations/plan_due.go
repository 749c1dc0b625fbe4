package operations

import (
	"math"
	"time"

	"roundtable/chain"
	"roundtable/cluster/control"
	"roundtable/fsm"
	"roundtable/internal/due"
)

// scheduleOf returns the schedule by which a plan is due.
func scheduleOf(p fsm.Plan) due.Schedule {
	if p.Blocks != 0 {
		return due.Schedule{Period: int64(p.Blocks), BlockMillis: chain.SlotMillis}
	}
	return due.Schedule{Period: p.Every, Cron: p.Cron}
}

// NextDue returns a time-based plan's next due time after the given time, without jitter (see FiresAt). An interval
// plan advances by whole intervals from its last due time; a new one is first due after one interval. Cron expressions
// are in UTC. NextDue has no side effects.
func NextDue(p fsm.Plan, after time.Time) (time.Time, error) {
	switch {
	case p.Every > 0 && p.Due == 0:
		return after.Add(time.Duration(p.Every) * time.Millisecond), nil
	case p.Every <= 0 && p.Cron == "":
		return time.Time{}, newPlanError("the plan is scheduled by blocks, not by time")
	}
	next, err := scheduleOf(p).Next(p.Due, after.UnixMilli())
	if err != nil {
		return time.Time{}, newPlanError(err.Error())
	}
	return time.UnixMilli(next).UTC(), nil
}

// ShortestCronGap returns the shortest gap between two due times of a cron expression, capped at a day. least is the shortest
// gap allowed.
func ShortestCronGap(cron string, after time.Time, least time.Duration) (time.Duration, error) {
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
func FiresAt(p fsm.Plan) time.Time { return time.UnixMilli(addJitter(p, p.Due)) }

// addJitter returns the time or block at which a plan fires, given the one at which it is due.
func addJitter(p fsm.Plan, dueAt int64) int64 {
	s := scheduleOf(p)
	return s.FiresAt(p.ID, dueAt, s.FitJitter(dueAt, p.Jitter))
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
	s := scheduleOf(p)
	dueAt, at := p.Due, now.UnixMilli()
	if p.Blocks != 0 {
		dueAt, at = int64(p.DueBlock), int64(head)
	}
	following, err := s.Next(dueAt, dueAt)
	if err != nil {
		return planStatus{}, newPlanError(err.Error())
	}
	fires := addJitter(p, dueAt)
	d := planStatus{due: at != 0 && at >= fires, overtaken: at >= following, dueText: s.Text(dueAt)}
	if p.Late > 0 {
		d.missed = at-fires > s.Units(p.Late)
		d.missedFor = s.Duration(at-fires) - time.Duration(p.Late)*time.Millisecond
	} else {
		d.missed = d.overtaken
		d.missedFor = s.Duration(at - following)
	}

	next, err := s.Next(dueAt, max(at, dueAt))
	if err != nil {
		return planStatus{}, newPlanError(err.Error())
	}
	latest := next
	if d.overtaken {
		latest, err = s.Latest(following, at)
		if err != nil {
			return planStatus{}, newPlanError(err.Error())
		}
	}
	if p.Blocks == 0 {
		d.next = next
		d.latest = latest
		return d, nil
	}
	if next > math.MaxUint32 {
		return d, newPlanError("its next block would exceed the highest block number")
	}
	d.nextBlock = uint32(next)
	d.latestBlock = uint32(latest)
	return d, nil
}
