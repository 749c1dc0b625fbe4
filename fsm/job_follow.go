package fsm

import (
	"slices"
	"strings"
)

// followedJobs lists a job, the job that it follows, and so on. In a cycle, the last ID is a duplicate.
func followedJobs(jobs map[string]Job, id string) []string {
	ids := []string{id}
	for next := jobs[id].Spec.When.Follows; next != ""; next = jobs[next].Spec.When.Follows {
		if slices.Contains(ids, next) {
			return append(ids, next)
		}
		ids = append(ids, next)
	}
	return ids
}

// checkFollows refuses a job that would trigger itself. The followed job may be missing, since files arrive in any
// order.
func (s *State) checkFollows(spec JobSpec) error {
	ids := followedJobs(withKey(s.Jobs, spec.ID, Job{Spec: spec}), spec.ID)
	if slices.Contains(ids[1:], spec.ID) {
		return ErrJob.with("jobs cannot follow each other in a cycle: %s", strings.Join(ids, " follows "))
	}
	return nil
}

// queueFollowers queues a firing of each job that follows id, or a twin whose run it has had, in the entry that records
// its success.
func (s *State) queueFollowers(id string, e Entry, block uint32, mayRepeat bool) {
	t := Trigger{Kind: TriggerEvent, Index: e.Index, At: e.At, Block: block, Subject: id, MayRepeat: mayRepeat}
	s.queueAll(t, func(when JobSchedule) bool {
		return when.Follows != "" && (when.Follows == id || s.replacesRunOf(s.Jobs[id], when.Follows))
	})
}
