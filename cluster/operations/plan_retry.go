package operations

import (
	"fmt"
	"slices"
	"time"

	"roundtable/fsm"
	"roundtable/internal/backoff"
)

const (
	// firstRetryDelay doubles with each further retry.
	firstRetryDelay = time.Minute
	// defaultRetryWindow is how long after a failure a retry may start if the plan sets no Tries, or has been
	// saved or enabled since. A later retry could stop a node at a time of day that the operator did not choose.
	defaultRetryWindow = time.Hour
	// avoidPeriod is how long a plan avoids a member that has failed.
	avoidPeriod = 7 * 24 * time.Hour
)

func (in fireInput) planRetry(last fsm.Operation) (*fsm.FirePlan, string) {
	p := in.plan
	tries := in.state.PlanRetries(p)
	ended := time.UnixMilli(last.Ended)
	if last.Outcome != fsm.Failed && last.Outcome != fsm.Expired {
		return nil, ""
	}
	byDefault := p.Tries == 0
	used, whole := in.retriesUsed()
	reset := in.wasResetAfter(last)
	switch {
	case used >= tries:
		return nil, ""
	case reset && !whole: // it is unknown whether any are left
		return nil, ""
	case (byDefault || reset) && in.at.Sub(ended) > defaultRetryWindow:
		return nil, ""
	case last.Kind == fsm.KindVerify && in.state.Backups[last.Task.Backup].Fault != "":
		return nil, "" // it found corruption, and another member would read the same bytes
	}
	in.retry = last.Task
	start, reason := in.startWithRoom()
	if byDefault && reason == "" {
		if why := in.defaultRetryBlocker(last, *start.Task); why != "" {
			return nil, fmt.Sprintf("%s %d failed on %s, and %s", last.Kind, last.ID, last.Task.Member, why)
		}
	}
	if at := ended.Add(backoff.Delay(firstRetryDelay, 64*firstRetryDelay, used)); in.at.Before(at) {
		return nil, fmt.Sprintf("%s %d failed: retry %d of %d starts at %s",
			last.Kind, last.ID, used+1, tries, at.UTC().Format(time.RFC3339))
	}
	if reason != "" {
		return nil, reason
	}
	return &fsm.FirePlan{ID: p.ID, Due: p.Due, DueBlock: p.DueBlock, Try: p.Try, Again: true, Start: start}, ""
}

// retriesUsed returns how many retries the plan's last run has had. Plan.Try may be too low, because the state resets
// it when the plan is saved, enabled or skipped. So the run's operations are counted too. whole reports whether the
// state still has the first of them.
func (in fireInput) retriesUsed() (used int, whole bool) {
	operations := 0
	for _, o := range in.state.KnownOperations() {
		if o.Task != nil && o.Task.Plan == in.plan.ID && o.Started >= in.plan.Fired {
			operations++
			whole = whole || o.Started == in.plan.Fired
		}
	}
	return max(in.plan.Try, operations-1), whole
}

// wasResetAfter reports whether the plan was saved, enabled or skipped since an operation began.
func (in fireInput) wasResetAfter(o fsm.Operation) bool {
	return slices.ContainsFunc(in.state.History, func(e fsm.Event) bool {
		resets := e.Kind == "plan.put" || e.Kind == "plan.set" || e.Kind == "plan.skipped"
		return resets && e.Subject == in.plan.ID && e.Index > o.ID
	})
}

// defaultRetryBlocker returns why a default retry (Tries is 0) must wait, or "". Such a retry never runs on the same
// member, and waits while the failed run has left a node unhealthy. A member that is not reporting does not block the
// retry, since its node's condition is unknown.
func (in fireInput) defaultRetryBlocker(last fsm.Operation, next fsm.Task) string {
	failed := last.Task.Member
	if id, _, _ := in.choose(in.plan.Name, next); id == failed {
		return "no other member can retry it"
	}
	halted := slices.ContainsFunc(last.Steps, func(s fsm.Step) bool { return fsm.TraitsOfStep(s.Name).Halts })
	if halted && in.absenceReason(failed) == "" && in.unhealthyReason(failed) != "" {
		return "the retry waits until that node is healthy again"
	}
	return ""
}

// membersToAvoid returns the members whose latest operation for the plan failed, if that was in the plan's last run or
// within avoidPeriod.
func (in fireInput) membersToAvoid() []string {
	if in.plan.Task.Member != "" {
		return nil
	}
	since := min(in.plan.Fired, in.at.Add(-avoidPeriod).UnixMilli())
	return failedMembers(in.state, func(o fsm.Operation) bool {
		return o.Task.Plan == in.plan.ID && o.Started >= since
	})
}

// failedSweepers returns the members whose latest sweep of a repository failed within avoidPeriod.
func failedSweepers(s *fsm.State, repository string, now time.Time) []string {
	return failedMembers(s, func(o fsm.Operation) bool {
		return o.Kind == fsm.KindSweep && o.Task.Repository == repository &&
			o.Ended >= now.Add(-avoidPeriod).UnixMilli()
	})
}

// failedMembers returns the members whose latest matching backup operation failed, the most recent failure last.
func failedMembers(s *fsm.State, matches func(fsm.Operation) bool) []string {
	var list []string
	for _, o := range s.KnownOperations() {
		if o.Task == nil || o.Outcome == fsm.Canceled || !matches(o) {
			continue
		}
		list = slices.DeleteFunc(list, func(id string) bool { return id == o.Task.Member })
		if _, ok := s.Members[o.Task.Member]; ok && o.Outcome != fsm.Done {
			list = append(list, o.Task.Member)
		}
	}
	return list
}
