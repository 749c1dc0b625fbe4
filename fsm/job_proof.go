package fsm

import (
	"slices"
)

// proofSince is the first entry version in which an action marked as a possible repeat may be cleared by proof that it
// never ran. In older versions, it waits for the operator.
const proofSince = 8

// unprovenSince is the entry version that added Job.Unproven.
const unprovenSince = 10

// foundingSince is the first entry version to assume that an earlier cluster may have run jobs right up to this one's
// creation.
const foundingSince = 11

// LogGap is a gap in the raft log, as a period in Unix ms. Since is 0 if its start is unknown.
type LogGap struct {
	Since int64 `json:"since,omitempty"`
	Until int64 `json:"until"`
}

// mergeIfClose returns next, merged with u if the members had no time to submit their job files between the two.
func (u LogGap) mergeIfClose(next LogGap) LogGap {
	if next.Since > u.Until+inclusionWindow {
		return next
	}
	return u.joined(next)
}

// joined returns the shortest period that covers both. u may be empty.
func (u LogGap) joined(other LogGap) LogGap {
	if u.Until == 0 {
		return other
	}
	return LogGap{Since: min(u.Since, other.Since), Until: max(u.Until, other.Until)}
}

// NeedsProof reports whether the job's firing (run) must not sign, because it may repeat an action that is missing from
// the log [J6].
func (j Job) NeedsProof() bool {
	return j.Spec.Kind == JobAction && j.Firing != nil && j.Firing.Trigger.MayRepeat
}

// earliestJoin returns when the longest-standing member joined. The log is at least that old.
func (s *State) earliestJoin() (at int64) {
	for i, id := range s.MemberIDs() {
		if joined := s.Members[id].Joined; i == 0 || joined < at {
			at = joined
		}
	}
	return at
}

// lastRecorded returns a time up to which the log is known to be complete, ignoring the recovery in progress.
func (s *State) lastRecorded() int64 {
	if s.Continuity.At != 0 {
		return s.completeUntil()
	}
	for _, line := range slices.Backward(s.History) {
		if line.At > s.Unrecorded.Until {
			return line.At
		}
	}
	return s.Unrecorded.Since
}

// earliestGapStart returns the earliest time at which a job may have fired without a record, considering both earlier
// unresolved gaps and a new gap that starts at since.
func earliestGapStart(jobs map[string]Job, id string, since int64) int64 {
	inherited := false // a job in the trigger chain may have fired, but has no gap of its own
	for _, name := range followedJobs(jobs, id) {
		j := jobs[name]
		open := inherited || j.MayHaveFired() || j.dueInLostLog()
		inherited = open && j.Lost.Until == 0
		if open && !inherited {
			since = min(since, j.LostSince)
		}
	}
	if inherited {
		return 0
	}
	return since
}

// gapStartV8 replaces earliestGapStart at entry version 8.
func (s *State) gapStartV8(j Job) int64 {
	since := s.Unrecorded.Since
	if j.Firing != nil {
		since = min(since, j.Firing.Started)
	}
	for _, id := range followedJobs(s.Jobs, j.Spec.ID) { // an earlier gap may still be unresolved
		if other := s.Jobs[id]; other.Lost.Until != 0 && (other.MayHaveFired() || j.MayHaveFired()) {
			since = min(since, other.LostSince)
		}
	}
	return since
}

// markPreexistingJob marks a new job as a possible repeat if its file predates the period that the log covers. An
// earlier cluster, or members lost in a recovery, may have fired it [J6]. Only After and AtBlock schedules can be due
// immediately.
func (s *State) markPreexistingJob(j *Job, e Entry) {
	when := j.Spec.When
	if when.After == 0 && when.AtBlock == 0 {
		return
	}
	var lost LogGap
	switch modified := j.File.Modified; {
	case modified < s.Members[e.By].Joined && s.useVersion(foundingSince):
		lost.Until = max(s.earliestJoin(), s.Unrecorded.Until)
	case modified < s.Members[e.By].Joined:
		lost.Until = max(s.earliestJoin()-inclusionWindow, s.Unrecorded.Until)
	case modified < s.Unrecorded.Until:
		lost = s.Unrecorded
	}
	if when.After != 0 { // a success before that would not delay this firing
		lost.Since = max(lost.Since, e.At-when.After)
	}
	if lost.Until > 0 && lost.Since < lost.Until+inclusionWindow && s.useVersion(proofSince) {
		j.Lost = LostLog{Until: lost.Until}
		j.LostSince = lost.Since
	}
}

// LogGapOf returns the period in which the job's current firing may have taken effect without being recorded.
func (s *State) LogGapOf(j Job) LogGap {
	// clockMargin is how far a block's timestamp may precede the firing's due time, in ms.
	const clockMargin = 2000
	f := j.Firing
	when := j.Spec.When
	span := LogGap{Since: f.Started - clockMargin}
	if f.Trigger.MayRepeat {
		span = LogGap{Until: f.Started + inclusionWindow}
		jobs := withKey(s.Jobs, j.Spec.ID, j)
		lost := LogGap{}
		for _, id := range followedJobs(jobs, j.Spec.ID) { // a triggering job's gap may be wider than j's
			if marked := jobs[id]; marked.Lost.Until != 0 {
				lost = lost.joined(LogGap{Since: marked.LostSince, Until: marked.Lost.Until})
				span = LogGap{Since: max(lost.Since-clockMargin, 0), Until: lost.Until + inclusionWindow}
			}
		}
	}
	if j.InDoubt() && s.VersionInUse() < outageSince { // the cause may be an outage that is later than the stored mark
		span.Until = max(span.Until, max(f.Started, s.MajorityStarted())+inclusionWindow)
	}
	dueByTime := when.Every != 0 || when.Cron != "" || (when.After != 0 && j.Succeeded != 0)
	if f.Trigger.Kind == TriggerSchedule && dueByTime {
		span.Since = max(span.Since, j.earliestDue(f.Trigger)-clockMargin)
	}
	if f.Tx != nil {
		span = LogGap{Since: min(span.Since, f.Started-clockMargin), Until: max(span.Until, f.Tx.Expires)}
	}
	span.Since = max(span.Since, s.afterLastTransaction(j))
	return span
}

// afterLastTransaction returns the moment after the job's last recorded transaction; 0 if it is unknown.
func (s *State) afterLastTransaction(j Job) int64 {
	for _, r := range slices.Backward(j.Results) {
		if r.Outcome == JobDone || r.Outcome == JobUnneeded {
			// A transaction after the gap, or one resolved by the operator, says nothing about the gap.
			betweenGaps := s.Continuity.At != 0 && r.Ended > j.LostSince
			if r.Block != 0 && j.Succeeded <= j.Lost.Until && !betweenGaps {
				return j.Succeeded + 1
			}
			break
		}
	}
	return 0
}

// AllowSigning lets a firing sign, after an attempt has proved from the chain that it is not a repeat. Since version 8.
type AllowSigning struct {
	ID      string `json:"id"`
	Attempt uint64 `json:"attempt"`
	// Unproven is set if the contract shows only that a repeat is harmless, not that the action never ran.
	// Since version 10.
	Unproven bool `json:"unproven,omitempty"`
}

func (AllowSigning) Kind() string { return "job.clear" }

func (c AllowSigning) minVersion() uint32 { return versionIf(unprovenSince, c.Unproven) }

func (c AllowSigning) apply(s *State, e Entry) error {
	j, _, err := s.attempt(c.ID, c.Attempt)
	switch {
	case err != nil:
		return err
	case j.InDoubt():
		return ErrJobInDoubt.with("%q", c.ID)
	case c.Attempt <= j.Firing.Marked:
		return ErrJobStale.with("the time that %q must search has changed during attempt %d", c.ID, c.Attempt)
	}
	s.clearMark(&j, e, c.Unproven)
	s.putJob(j)
	return nil
}

// clearMark lets the job's firing sign. unproven is true unless a search of the blocks has shown that it never ran.
func (s *State) clearMark(j *Job, e Entry, unproven bool) {
	if j.NeedsProof() {
		j.Unproven = unproven && s.useVersion(unprovenSince)
	}
	scheduled := j.Firing.Trigger.Kind == TriggerSchedule
	if j.NeedsProof() && scheduled && j.Spec.When.After != 0 && s.useVersion(proofSince) {
		j.Fired = max(e.At, j.Lost.Until+1) // the next firing is not a repeat either
	}
	j.Firing.Trigger.MayRepeat = false
}
