package fsm

import "roundtable/chain"

// rescheduleSince is the entry version that introduced the commands that correct stored times.
const rescheduleSince = 12

// maxFormerSchedules bounds FormerSchedules.
const maxFormerSchedules = 4

// FormerSchedule is where a job or plan stood before the clock went back. Times are in Unix ms. Since version 12.
type FormerSchedule struct {
	Since     int64 `json:"since"` // a time that the former clock had reached
	Due       int64 `json:"due,omitempty"`
	Fired     int64 `json:"fired,omitempty"`
	Succeeded int64 `json:"succeeded,omitempty"`
}

// FormerSchedules are kept from a rescheduling until the next scheduled run, oldest first.
//
// When a clock goes back, it may be unknown which reading is wrong. If the new one is, its correction skips over the
// new due time, and a run would repeat the last one. The former schedule then applies again [J8].
type FormerSchedules []FormerSchedule

// Resumable returns the latest schedule whose time the clock has reached by skipping over due.
func (list FormerSchedules) Resumable(due, now int64) (latest FormerSchedule, ok bool) {
	for _, f := range list {
		if due < f.Since && f.Since <= now && f.Since > latest.Since {
			latest = f
		}
	}
	return latest, latest.Since != 0
}

// RescheduleJob moves a job's next run back to Next, because the clock went back. Without Next, it returns the job to
// a former schedule. Since version 12.
type RescheduleJob struct {
	ID    string `json:"id"`
	Due   int64  `json:"due"` // must equal Job.DueTime
	Next  int64  `json:"next,omitempty"`
	Since int64  `json:"since,omitempty"` // with Next: as in FormerSchedule
}

// ReschedulePlan is like RescheduleJob, for a plan. Since version 12.
type ReschedulePlan struct {
	ID    string `json:"id"`
	Due   int64  `json:"due"` // must equal Plan.Due
	Next  int64  `json:"next,omitempty"`
	Since int64  `json:"since,omitempty"`
}

func (RescheduleJob) Kind() string { return "job.reschedule" }

func (ReschedulePlan) Kind() string { return "plan.reschedule" }

// DueTime returns when the job is next due without jitter, in Unix ms; 0 if that does not depend on the clock.
func (j Job) DueTime() int64 {
	switch when := j.Spec.When; {
	case when.ByBlock():
		return 0
	case when.After != 0 && j.Succeeded != 0:
		return j.Succeeded + when.After
	}
	return j.Due
}

func (c RescheduleJob) apply(s *State, e Entry) error {
	j, err := s.job(c.ID)
	if err != nil {
		return err
	}
	former, resumable := j.Former.Resumable(c.Due, e.At)
	switch {
	case j.Firing != nil:
		return ErrJobBusy.with("%q is firing", c.ID)
	case c.Due == 0 || c.Due != j.DueTime():
		return ErrJobStale.with("%q is not due at %d", c.ID, c.Due)
	case c.Next == 0 && !resumable:
		return ErrJobStale.with("%q has no former schedule to return to", c.ID)
	case c.Next == 0:
		j.resume(former)
	case c.Next <= j.Spec.When.After || c.Next >= c.Due:
		return ErrJob.with("%q is due at %d, so it cannot move back to %d", c.ID, c.Due, c.Next)
	default:
		j.moveBack(c, e.At)
	}
	s.putJob(j)
	s.addHistory(e, "job.rescheduled", c.ID, "the clock was changed; due at %s", chain.UTC(j.DueTime()))
	return nil
}

func (j *Job) moveBack(c RescheduleJob, now int64) {
	j.Former = appendBounded(j.Former, FormerSchedule{c.Since, j.Due, j.Fired, j.Succeeded}, maxFormerSchedules)
	j.Fired = min(j.Fired, now, c.Next-1)
	if after := j.Spec.When.After; after != 0 {
		j.Succeeded = c.Next - after
		return
	}
	j.Succeeded = min(j.Succeeded, now)
	j.Due = c.Next
}

// resume never moves a time back, and allows for a schedule that was changed in the meantime.
func (j *Job) resume(f FormerSchedule) {
	j.Former = f.removeFrom(j.Former)
	j.Succeeded = max(j.Succeeded, f.Succeeded)
	j.Fired = max(j.Fired, f.Fired)
	if j.Due != 0 {
		j.Due = max(j.Due, f.Due, j.Fired+1)
	}
}

// removeFrom returns the schedules that are later than f; nil if there are none.
func (f FormerSchedule) removeFrom(list FormerSchedules) FormerSchedules {
	return withoutFunc(list, func(other FormerSchedule) bool { return other.Since <= f.Since })
}

func (c ReschedulePlan) apply(s *State, e Entry) error {
	p, ok := s.Plans[c.ID]
	former, resumable := p.Former.Resumable(c.Due, e.At)
	switch {
	case !ok:
		return ErrNoPlan.with("%q", clip(c.ID))
	case c.Due == 0 || c.Due != p.Due:
		return ErrPlan.with("%q is not due at %d", c.ID, c.Due)
	case c.Next == 0 && !resumable:
		return ErrPlan.with("%q has no former schedule to return to", c.ID)
	case c.Next == 0:
		p.Former = former.removeFrom(p.Former)
		p.Due = max(p.Due, former.Due)
		p.FiredAt = max(p.FiredAt, former.Fired)
	case c.Next < 0 || c.Next >= c.Due:
		return ErrPlan.with("%q is due at %d, so it cannot move back to %d", c.ID, c.Due, c.Next)
	default:
		p.Former = appendBounded(p.Former, FormerSchedule{Since: c.Since, Due: p.Due, Fired: p.FiredAt}, maxFormerSchedules)
		p.Due = c.Next
		p.FiredAt = min(p.FiredAt, e.At, c.Next-1)
	}
	s.Plans = withKey(s.Plans, p.ID, p)
	s.addHistory(e, "plan.rescheduled", c.ID, "the clock was changed; due at %s", chain.UTC(p.Due))
	return nil
}
