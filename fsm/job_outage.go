package fsm

import (
	"maps"
	"slices"
)

// outageSince is the entry version that introduced State.Continuity.
const outageSince = 9

// Continuity is a leader's last confirmation that all job runs that may have been lost in a gap in the raft log are
// marked as possible repeats [J7].
type Continuity struct {
	At     int64             `json:"at"`     // Unix ms; 0 if never confirmed
	Voters map[string]string `json:"voters"` // by member: the manager process that held this log
}

// ConfirmLog renews State.Continuity. Since version 9.
type ConfirmLog struct {
	Previous int64             `json:"previous,omitempty"` // the Continuity.At that it replaces
	Voters   map[string]string `json:"voters"`
	// Outage is set if the cluster was down at some point after Previous. Its hosts may have been restored from VM
	// snapshots, so the jobs are marked as possible repeats.
	Outage bool `json:"outage,omitempty"`
}

func (ConfirmLog) Kind() string { return "job.confirm" }

func (c ConfirmLog) apply(s *State, e Entry) error {
	if c.Previous != s.Continuity.At {
		return ErrJobStale.with("the log was confirmed meanwhile")
	}
	if s.Continuity.At == 0 {
		s.markOverdueActions(e)
	}
	if c.Outage {
		s.markPossibleRepeats(e, LogGap{Since: min(s.completeUntil(), e.At), Until: e.At})
		if e.At < s.Continuity.At-inclusionWindow { // a clock was ahead; jobs must not wait until that time
			s.capGapEnds(e.At)
		}
	}
	s.Continuity = Continuity{At: e.At, Voters: maps.Clone(c.Voters)}
	return nil
}

// completeUntil returns the time up to which the log is complete: the last confirmation, or a later job run or executed
// action, since those need a confirmation. Other entries prove nothing: they may follow an outage that is not yet
// recorded.
func (s *State) completeUntil() int64 {
	at := s.Continuity.At
	for _, j := range s.Jobs {
		if j.Firing != nil {
			at = max(at, j.Firing.Started)
		}
		for _, r := range j.Results {
			if j.Spec.Kind == JobAction && r.Block != 0 {
				at = max(at, r.Ended)
			}
		}
	}
	if at > s.Continuity.At+2*inclusionWindow { // confirmations are more frequent, so the clock was wrong
		return s.Continuity.At
	}
	return at
}

func (s *State) capGapEnds(at int64) {
	s.Unrecorded.Until = min(s.Unrecorded.Until, at)
	for _, j := range s.Jobs {
		j.Lost.Until = min(j.Lost.Until, at)
		s.putJob(j)
	}
}

// MajorityStarted returns the time from which at least half of the voters' managers have been running, in Unix ms.
func (s *State) MajorityStarted() int64 {
	var starts []int64
	for _, m := range s.Members {
		if !m.Nonvoter {
			starts = append(starts, m.Started)
		}
	}
	if len(starts) == 0 {
		return 0
	}
	slices.Sort(starts)
	return starts[(len(starts)-1)/2]
}

// markOverdueActions marks as possible repeats the actions due before a majority of the managers started. If the log
// was never confirmed, that startup may have ended an outage.
func (s *State) markOverdueActions(e Entry) {
	restarted := min(s.MajorityStarted(), e.At)
	before := s.Jobs
	for id := range before {
		j, _ := s.job(id) // cannot fail
		if j.Spec.Kind != JobAction {
			continue
		}
		since := restarted
		if j.Due != 0 || (j.Spec.When.After != 0 && j.Succeeded != 0) {
			since = min(since, j.earliestDue(Trigger{Kind: TriggerSchedule, At: j.Due}))
		}
		mark := func(t *Trigger) {
			if due := j.earliestDue(*t); due < restarted {
				t.MayRepeat = true
				since = min(since, due)
			}
		}
		j.Queue = slices.Clone(j.Queue)
		for i := range j.Queue {
			mark(&j.Queue[i])
		}
		if j.Firing != nil && !j.Firing.Settled {
			mark(&j.Firing.Trigger)
		}
		if since == restarted {
			continue
		}
		if j.NeedsProof() {
			j.Firing.Marked = e.Index
		}
		j.LostSince = earliestGapStart(before, id, since)
		j.Lost = LostLog{Until: max(restarted, j.Lost.Until)}
		s.putJob(j)
	}
}

// earliestDue returns the earliest time at which a trigger could have fired; 0 if that depends on the chain.
func (j Job) earliestDue(t Trigger) int64 {
	switch when := j.Spec.When; {
	case t.Kind != TriggerSchedule:
	case when.ByBlock():
		return 0
	case when.After != 0 && j.Succeeded != 0:
		return j.Succeeded + when.After
	}
	return t.At
}
