package fsm

import (
	"slices"
	"strings"
)

// followedJobs lists a job, the job that it follows, and so on. In a cycle, the last ID is a duplicate.
func followedJobs(jobs map[string]Job, id string) []string {
	line := []string{id}
	for next := jobs[id].Spec.When.Follows; next != ""; next = jobs[next].Spec.When.Follows {
		if slices.Contains(line, next) {
			return append(line, next)
		}
		line = append(line, next)
	}
	return line
}

// checkFollows refuses a job that would trigger itself. The followed job may be missing, since files arrive in any
// order.
func (s *State) checkFollows(spec JobSpec) error {
	line := followedJobs(withKey(s.Jobs, spec.ID, Job{Spec: spec}), spec.ID)
	if slices.Contains(line[1:], spec.ID) {
		return ErrJob.with("jobs cannot follow each other in a cycle: %s", strings.Join(line, " follows "))
	}
	return nil
}

// queueFollowers queues a firing of each job that follows id, in the entry that records its success.
func (s *State) queueFollowers(id string, e Entry, block uint32, mayRepeat bool) {
	t := Trigger{Kind: TriggerEvent, Index: e.Index, At: e.At, Block: block, Subject: id, MayRepeat: mayRepeat}
	s.queueAll(t, func(when JobSchedule) bool { return when.Follows == id })
}
