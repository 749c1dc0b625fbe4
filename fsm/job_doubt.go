package fsm

import (
	"maps"
	"slices"
)

// LostLog is the end of a gap in the raft log that a recovery or an outage may have left. The job may have fired (run)
// during the gap without a record [J6].
type LostLog struct {
	Until int64  `json:"until"`          // Unix ms
	Head  uint32 `json:"head,omitempty"` // a block after Until, for a block-based schedule; 0 if none was seen yet
}

const (
	lostLogReason = "it was due in the part of the log that was lost with the majority"
	// inclusionWindow is how long a signed transaction can still get into a block, in ms.
	inclusionWindow = 30_000
)

// InDoubt reports whether the job's action may have taken effect through a transaction that was never recorded.
func (j Job) InDoubt() bool { return j.Firing != nil && j.Firing.Doubt != "" }

// OutcomeUnknown reports whether the outcome of the job's firing (current run) is unknown. Such a firing does not fail.
func (j Job) OutcomeUnknown() bool { return j.InDoubt() || (j.Firing != nil && j.Firing.Tx != nil) }

// DoubtExpires reports whether the job's firing is in doubt but may be skipped once it is late. That is the case if it
// has no transaction and the schedule will fire again.
func (j Job) DoubtExpires() bool {
	if !j.InDoubt() || j.Firing.Tx != nil {
		return false
	}
	return j.Firing.Trigger.Kind == TriggerSchedule && j.Spec.When.Periodic() && !j.Spec.CatchUp
}

// MayHaveFired reports whether the job may have fired in the lost part of the log.
func (j Job) MayHaveFired() bool {
	mayRepeat := func(t Trigger) bool { return t.MayRepeat }
	firingMayRepeat := j.Firing != nil && mayRepeat(j.Firing.Trigger)
	if firingMayRepeat || slices.ContainsFunc(j.Queue, mayRepeat) {
		return true
	}
	return j.Unproven || (!j.Disabled && j.dueInLostLog())
}

// dueInLostLog reports whether the next scheduled firing may have been due in the lost part of the log.
func (j Job) dueInLostLog() bool {
	switch when := j.Spec.When; {
	case j.Lost.Until == 0:
		return false
	case when.After != 0:
		return max(j.Succeeded+when.After, j.Fired) <= j.Lost.Until
	case when.ByBlock():
		return j.Due != 0 && (j.Lost.Head == 0 || j.Due <= int64(j.Lost.Head))
	}
	return j.Due != 0 && j.Due <= j.Lost.Until
}

// MayRepeat reports whether the firing may have happened in the lost part of the log.
func (c FireJob) MayRepeat(j Job) bool {
	if c.Queued != 0 {
		return len(j.Queue) > 0 && j.Queue[0].MayRepeat
	}
	return c.Item == "" && j.dueInLostLog()
}

// markInDoubt makes a firing wait for the operator.
func (s *State) markInDoubt(j *Job, e Entry, reason string) {
	j.Firing.Doubt = jobText(reason, maxJobText)
	j.Firing.Trigger.MayRepeat = true
	s.addHistory(e, "job.in_doubt", j.Spec.ID, "firing %d: %s", j.NextFiring(), reason)
}

// markPossibleRepeats marks every firing that may have run in the lost part of the log, even if it has a running
// attempt. Command and worker jobs simply run again, but are marked because an action job that they trigger must not be
// repeated. If an earlier mark is unresolved, its period is extended.
//
// A cluster still at entry version 6 cannot store the marks, so it disables the affected actions instead.
func (s *State) markPossibleRepeats(e Entry, lost LogGap) {
	canProve := s.useVersion(proofSince)
	live := s.useVersion(outageSince)
	before := s.Jobs
	if live {
		s.Unrecorded = s.Unrecorded.mergeIfClose(lost)
	} else if canProve {
		s.Unrecorded = lost
	}
	for _, id := range slices.Sorted(maps.Keys(s.Jobs)) {
		unmarked, _ := s.job(id) // cannot fail
		j, _ := s.job(id)
		if live {
			j.LostSince = earliestGapStart(before, id, lost.Since)
		} else if canProve {
			j.LostSince = s.gapStartV8(j)
		}
		j.Lost = LostLog{Until: max(lost.Until, j.Lost.Until)}
		j.Queue = slices.Clone(j.Queue)
		for i := range j.Queue {
			j.Queue[i].MayRepeat = true
		}
		if j.Firing != nil {
			j.Firing.Trigger.MayRepeat = true
		}
		if live && j.NeedsProof() {
			// Search the chain immediately, while the log still holds the other jobs' transactions from that period.
			j.Firing.Marked = e.Index
			j.Firing.Pieces[0].Laters = 0
		}
		switch isAction := j.Spec.Kind == JobAction; {
		case s.useVersion(7):
			if j.NeedsProof() && !j.InDoubt() && !canProve {
				s.markInDoubt(&j, e, lostLogReason)
			}
			s.putJob(j)
		case isAction && j.MayHaveFired() && !j.Disabled:
			unmarked.Disabled = true
			unmarked.Queue = nil
			s.putJob(unmarked)
			s.addHistory(e, "job.disabled", id, "%s", lostLogReason)
		}
	}
}

// BoundLostLog sets LostLog.Head, a block newer than the lost log, for a job with a block-based schedule.
// Since version 7.
type BoundLostLog struct {
	ID   string  `json:"id"`
	Lost LostLog `json:"lost"`
}

func (BoundLostLog) Kind() string { return "job.bound" }

func (c BoundLostLog) apply(s *State, _ Entry) error {
	j, err := s.job(c.ID)
	switch {
	case err != nil:
		return err
	case c.Lost.Until == 0 || j.Lost != LostLog{Until: c.Lost.Until}:
		return ErrJobStale.with("%q is not waiting for a block after this recovery", c.ID)
	}
	j.Lost = c.Lost
	s.putJob(j)
	return nil
}

// SettleFiring is the operator's decision on a firing whose outcome is unknown. Unless Done is set, the firing
// continues and may sign its action again. Since version 7.
type SettleFiring struct {
	ID     string `json:"id"`
	Firing uint64 `json:"firing"`
	Done   bool   `json:"done,omitempty"`
}

func (SettleFiring) Kind() string { return "job.settle" }

func (c SettleFiring) apply(s *State, e Entry) error {
	j, err := s.job(c.ID)
	switch {
	case err != nil:
		return err
	case !j.OutcomeUnknown() || c.Firing != j.NextFiring():
		return ErrJobSettle.with("the outcome of firing %d of %q is not in doubt", c.Firing, c.ID)
	}
	f := j.Firing
	open := j.Lost.Until + inclusionWindow
	if f.Tx != nil {
		open = max(open, f.Tx.Expires)
	}
	if !c.Done && e.At <= open {
		return ErrJobSettle.with("its transaction can still take effect; look again in %d s", (open-e.At)/1000+1)
	}
	f.Pieces = []Piece{{Ended: e.At}}
	f.Text = "settled by the operator"
	if c.Done {
		s.endFiring(&j, e, JobResult{Outcome: JobDone})
		s.addHistory(e, "job.settled", c.ID, "firing %d is done", c.Firing)
	} else {
		s.clearMark(&j, e, true)
		f.Tx = nil
		f.Doubt = ""
		f.Settled = true
		s.addHistory(e, "job.settled", c.ID, "firing %d is not done", c.Firing)
	}
	s.putJob(j)
	return nil
}
