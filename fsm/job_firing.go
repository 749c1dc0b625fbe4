package fsm

import "slices"

// TriggerKind says why a job fires. The values are stored.
type TriggerKind string

// The reasons for a firing.
const (
	TriggerSchedule TriggerKind = "schedule"
	TriggerEvent    TriggerKind = "event"
	TriggerManual   TriggerKind = "manual"
	TriggerRedo     TriggerKind = "redo"   // reprocess blocks behind the cursor
	TriggerRemoval  TriggerKind = "remove" // removes an expired item; such a firing has no number or result
)

// Trigger is the reason for one firing.
type Trigger struct {
	Kind    TriggerKind `json:"kind"`
	Index   uint64      `json:"index,omitempty"`   // log index of the entry that queued it
	At      int64       `json:"at"`                // Unix ms: when it was due or queued
	Block   uint32      `json:"block,omitempty"`   // the due block, or JobResult.Block of the job this one follows
	Subject string      `json:"subject,omitempty"` // the event's subject, the item's name, or the job this one follows
	First   uint32      `json:"first,omitempty"`   // the blocks to process
	Last    uint32      `json:"last,omitempty"`
	// MayRepeat is set if it may have fired in a lost part of the log [J6]. Since version 7.
	MayRepeat bool `json:"may_repeat,omitempty"`
}

// Firing is one run of a job, with all its attempts. A job has at most one at a time [J1].
type Firing struct {
	Trigger Trigger `json:"trigger"`
	Started int64   `json:"started"`
	// Pieces are the first unfinished parts of the block range, in order. A job without a range has one empty piece.
	Pieces   []Piece      `json:"pieces"`
	Attempts int          `json:"attempts,omitempty"` // started so far
	Text     string       `json:"text,omitempty"`     // the last message or error
	Failed   bool         `json:"failed,omitempty"`   // a piece is out of retries; the firing ends when Running is 0
	Tx       *Transaction `json:"tx,omitempty"`       // signed, but not yet irreversible or expired

	// Since version 7.
	Doubt   string `json:"doubt,omitempty"`   // why its action may have taken effect; nothing is signed while it is set
	Settled bool   `json:"settled,omitempty"` // the operator confirmed that the action had no effect

	// Marked is the index of the last entry that flagged this firing, while in progress, as a possible repeat of an
	// unrecorded action [J6]. Since version 9.
	Marked uint64 `json:"marked,omitempty"`
}

// Piece is the unit of work that is handed out and retried.
type Piece struct {
	First  uint32 `json:"first,omitempty"` // identifies the piece
	Last   uint32 `json:"last,omitempty"`
	Cursor uint32 `json:"cursor,omitempty"` // the last finished block; First-1 at the start
	Done   bool   `json:"done,omitempty"`

	Attempt  *Attempt `json:"attempt,omitempty"`  // the running one
	Failures int      `json:"failures,omitempty"` // failed or lost attempts
	Laters   int      `json:"laters,omitempty"`   // consecutive attempts that ended with EndLater
	Ended    int64    `json:"ended,omitempty"`    // Unix ms: when its last attempt, or the previous piece's, ended
	FailedOn string   `json:"failed_on,omitempty"`
}

// Waiting reports whether the piece needs an attempt.
func (p Piece) Waiting() bool { return !p.Done && p.Attempt == nil }

// Running returns the number of running attempts.
func (f *Firing) Running() int {
	n := 0
	if f != nil {
		for _, p := range f.Pieces {
			if p.Attempt != nil {
				n++
			}
		}
	}
	return n
}

// Item returns the name of the item that the firing removes; "" for other firings.
func (f *Firing) Item() string {
	if f.Trigger.Kind != TriggerRemoval {
		return ""
	}
	return f.Trigger.Subject
}

// JobOutcome is how a firing ended. The values are stored.
type JobOutcome string

// The outcomes of a firing.
const (
	JobDone     JobOutcome = "done"
	JobFailed   JobOutcome = "failed"
	JobSkipped  JobOutcome = "skipped"
	JobCanceled JobOutcome = "canceled"
	JobUnknown  JobOutcome = "unknown"  // abandoned while its transaction was unresolved
	JobUnneeded JobOutcome = "unneeded" // the program of an action found nothing to do. Since version 7
)

// JobResult is the record of a finished firing. Its keys are short because a snapshot holds up to 512 of them.
type JobResult struct {
	Firing   uint64      `json:"n"`
	Trigger  TriggerKind `json:"why"`
	Request  uint64      `json:"req,omitempty"` // Trigger.Index
	Outcome  JobOutcome  `json:"is"`
	Runner   string      `json:"on,omitempty"` // of the last attempt
	Attempt  uint64      `json:"id,omitempty"` // the attempt whose report ended it
	Attempts int         `json:"tries,omitempty"`
	Ended    int64       `json:"at"`
	Took     int64       `json:"ms,omitempty"`
	Block    uint32      `json:"block,omitempty"` // the transaction's block, or the last block of the range
	Text     string      `json:"text,omitempty"`  // a message, an error, or the id of the transaction
}

// QueueJob requests a firing. If First and Last are set, it reprocesses those blocks, which must be behind the cursor.
type QueueJob struct {
	ID    string `json:"id"`
	First uint32 `json:"first,omitempty"`
	Last  uint32 `json:"last,omitempty"`
}

// FireJob starts or skips a firing. Revision, Firing and the trigger must match the job's current values, so that only
// the first of several proposals takes effect [J2].
type FireJob struct {
	ID       string `json:"id"`
	Revision uint64 `json:"revision"`
	Firing   uint64 `json:"firing"` // Job.NextFiring

	// At most one of Queued and Item is set. With neither, it is a scheduled firing.
	Queued uint64 `json:"queued,omitempty"` // Trigger.Index of the first queued trigger
	Item   string `json:"item,omitempty"`   // the name of an expired item
	Due    int64  `json:"due,omitempty"`    // Job.Due
	Next   int64  `json:"next,omitempty"`   // the following due time or block, if the schedule is periodic

	LIB  uint32  `json:"lib,omitempty"`  // the last irreversible block, where a range ends
	Skip string  `json:"skip,omitempty"` // why nothing is started
	On   *Runner `json:"on,omitempty"`   // starts the first attempt immediately

	// Displaced counts the due times, starting at Due, that were skipped because the job had to wait. Since version 8.
	Displaced uint64 `json:"displaced,omitempty"`
}

// CancelFiring ends a firing that has no running attempt.
type CancelFiring struct {
	ID      string     `json:"id"`
	Firing  uint64     `json:"firing"`
	Item    string     `json:"item,omitempty"` // identifies a removal, which has no firing number
	Outcome JobOutcome `json:"outcome"`        // anything but done; unknown if and only if a transaction is unresolved
	Reason  string     `json:"reason"`
	// InDoubt skips a firing for which Job.DoubtExpires is true. An operator's decision takes precedence.
	// Since version 10.
	InDoubt bool `json:"in_doubt,omitempty"`
}

func (QueueJob) Kind() string { return "job.queue" }

func (FireJob) Kind() string { return "job.fire" }

func (c FireJob) minVersion() uint32 { return versionIf(8, c.Displaced != 0) }

func (CancelFiring) Kind() string { return "job.cancel" }

func (c CancelFiring) minVersion() uint32 { return versionIf(10, c.InDoubt) }

func (c FireJob) clipped() Command {
	c.Skip = clip(c.Skip)
	return c
}

func (c CancelFiring) clipped() Command {
	c.Reason = clip(c.Reason)
	return c
}

func (c QueueJob) apply(s *State, e Entry) error {
	j, err := s.job(c.ID)
	t := Trigger{Kind: TriggerManual, Index: e.Index, At: e.At, First: c.First, Last: c.Last}
	switch {
	case err != nil:
		return err
	case j.Disabled:
		return ErrJobDisabled.with("%q", c.ID)
	case len(j.Queue) >= maxJobQueue:
		return ErrJobBusy.with("%d firings of %q are already waiting", len(j.Queue), c.ID)
	case c.First == 0 && c.Last == 0:
	case !j.Spec.HasRange():
		return ErrJob.with("%q has no range to redo", c.ID)
	case c.First == 0 || c.Last < c.First || c.Last > j.Cursor:
		return ErrJob.with("cannot redo blocks %d to %d: %q is done up to block %d", c.First, c.Last, c.ID, j.Cursor)
	default:
		t.Kind = TriggerRedo
	}
	j.Queue = appendBounded(j.Queue, t, maxJobQueue)
	s.putJob(j)
	return nil
}

// queueEvent queues a firing of every job that this history event triggers. This happens in the same entry, so a leader
// change cannot lose or repeat it.
func (s *State) queueEvent(line Event) {
	t := Trigger{Kind: TriggerEvent, Index: line.Index, At: line.At, Subject: jobText(line.Subject, maxShortText)}
	s.queueAll(t, func(when JobSchedule) bool { return when.On == line.Kind })
}

// queueAll queues a trigger for every enabled job whose schedule matches.
func (s *State) queueAll(t Trigger, matches func(JobSchedule) bool) {
	for _, j := range s.Jobs {
		switch {
		case !matches(j.Spec.When) || j.Disabled:
			continue
		case len(j.Queue) >= maxJobQueue:
			j.Counts.Dropped++
			j.DroppedAt = t.At
			s.recordDisplaced(&j, t.At, t, 1)
		default:
			j.Queue = appendBounded(j.Queue, t, maxJobQueue)
		}
		s.putJob(j)
	}
}

func (c FireJob) apply(s *State, e Entry) error {
	j, err := s.job(c.ID)
	switch {
	case err != nil:
		return err
	case j.Firing != nil:
		return ErrJobBusy.with("%q is firing", c.ID)
	case c.Revision != j.Revision || c.Firing != j.NextFiring():
		return ErrJobStale.with("%q has revision %d, and its next firing is %d", c.ID, j.Revision, j.NextFiring())
	case j.Disabled:
		return ErrJobDisabled.with("%q", c.ID)
	}
	if err := s.checkTwins(&j, c); err != nil {
		return err
	}
	mayRepeat := c.MayRepeat(j)
	fired := j.Fired
	t, err := c.consumeTrigger(&j, e)
	if err != nil {
		return err
	}
	t.MayRepeat = mayRepeat
	if t.Kind == TriggerSchedule {
		j.Former = nil
	}
	j.Firing = &Firing{Trigger: t, Started: e.At, Text: c.Skip}
	s.recordDisplaced(&j, e.At, t, c.Displaced)
	canProve := j.NeedsProof() && s.useVersion(proofSince)
	// Until this firing is cleared to sign (clearMark), the next one also counts as a possible repeat [J6].
	if canProve && j.Spec.When.After != 0 {
		j.Fired = fired
	}
	if c.Skip == "" {
		j.initPieces(c.LIB)
	}
	switch {
	case c.Skip != "":
		s.endFiring(&j, e, JobResult{Outcome: JobSkipped})
	case len(j.Firing.Pieces) == 0:
		j.Firing.Text = "no new irreversible block"
		s.endFiring(&j, e, JobResult{Outcome: JobSkipped})
	case j.NeedsProof() && !canProve:
		s.markInDoubt(&j, e, lostLogReason)
	case c.On != nil:
		if err := s.startAttempt(&j, e, 0, *c.On); err != nil {
			return err
		}
	}
	s.putJob(j)
	return nil
}

// consumeTrigger returns the firing's trigger, and removes it from the job so that it cannot fire again.
func (c FireJob) consumeTrigger(j *Job, e Entry) (Trigger, error) {
	when := j.Spec.When
	switch {
	case c.Item != "":
		if i := j.itemIndex(c.Item); i < 0 || !j.Items[i].Expired(e.At) || c.Skip != "" {
			return Trigger{}, ErrJobStale.with("%q has no such expired item", c.ID)
		}
		return Trigger{Kind: TriggerRemoval, At: e.At, Subject: c.Item}, nil
	case c.Queued != 0:
		if len(j.Queue) == 0 || j.Queue[0].Index != c.Queued {
			return Trigger{}, ErrJobStale.with("request %d is not next in the queue of %q", c.Queued, c.ID)
		}
		t := j.Queue[0]
		j.Queue = append([]Trigger(nil), j.Queue[1:]...)
		return t, nil
	case when.After != 0 && (j.Succeeded == 0 || e.At >= j.Succeeded+when.After),
		when == JobSchedule{} && j.Spec.HasRange():
		if j.Lost.Until != 0 { // however this firing ends, the next is not a repeat
			j.Fired = e.At
		}
		return Trigger{Kind: TriggerSchedule, At: e.At}, nil
	case j.Due == 0 || c.Due != j.Due || (!when.ByBlock() && e.At < j.Due):
		return Trigger{}, ErrJobStale.with("%q is not due", c.ID)
	case when.Periodic() && c.Next <= j.Due, !when.Periodic() && c.Next != 0:
		return Trigger{}, ErrJob.with("%q is due at %d, so its next due time cannot be %d", c.ID, j.Due, c.Next)
	}
	t := Trigger{Kind: TriggerSchedule, At: j.Due}
	if when.ByBlock() {
		t.At = e.At
		t.Block = uint32(j.Due)
	}
	j.Fired = j.Due
	j.Due = c.Next
	return t, nil
}

// initPieces creates a new firing's first pieces. A range continues at the cursor, however much time has passed [J5].
func (j *Job) initPieces(lib uint32) {
	f := j.Firing
	r := j.Spec.Range
	if !j.Spec.HasRange() || f.Trigger.Kind == TriggerRemoval {
		f.Pieces = []Piece{{}}
		return
	}
	if f.Trigger.Kind != TriggerRedo {
		if r.From == 0 && j.Cursor == 0 && lib > 0 {
			j.Cursor = lib - 1
		}
		if r.To != 0 {
			lib = min(lib, r.To)
		}
		if lib <= j.Cursor {
			return
		}
		f.Trigger.First = j.Cursor + 1
		f.Trigger.Last = lib
	}
	f.addPieces(r, f.Trigger.First-1)
}

// addPieces appends the pieces after the given block, up to the parallelism limit.
func (f *Firing) addPieces(r RangeSpec, after uint32) {
	for len(f.Pieces) < r.Parallel && after < f.Trigger.Last {
		last := after + min(r.Piece, f.Trigger.Last-after)
		f.Pieces = append(f.Pieces, Piece{First: after + 1, Last: last, Cursor: after})
		after = last
	}
}

// advance drops the finished pieces at the front, and moves the cursor up to the lowest unfinished block [J5].
func (j *Job) advance() {
	f := j.Firing
	cursor := f.Pieces[0].Cursor
	end := f.Pieces[len(f.Pieces)-1].Last
	for len(f.Pieces) > 0 && f.Pieces[0].Done {
		cursor = f.Pieces[0].Last
		f.Pieces = f.Pieces[1:]
	}
	if len(f.Pieces) > 0 {
		cursor = f.Pieces[0].Cursor
	}
	if f.Trigger.Last == 0 {
		return
	}
	f.addPieces(j.Spec.Range, end)
	if f.Trigger.Kind != TriggerRedo {
		j.Cursor = cursor
	}
}

func (c CancelFiring) apply(s *State, e Entry) error {
	j, err := s.job(c.ID)
	switch {
	case err != nil:
		return err
	case j.Firing == nil || c.Firing != j.NextFiring() || c.Item != j.Firing.Item() || j.Firing.Running() > 0:
		return ErrJobStale.with("firing %d of %q is running or has ended", c.Firing, c.ID)
	case c.InDoubt && (!j.DoubtExpires() || c.Outcome != JobSkipped):
		return ErrJobStale.with("firing %d of %q has no doubt that can expire", c.Firing, c.ID)
	case j.InDoubt() && !c.InDoubt:
		return ErrJobInDoubt.with("%q", c.ID)
	case !slices.Contains([]JobOutcome{JobFailed, JobSkipped, JobCanceled, JobUnknown}, c.Outcome),
		(j.Firing.Tx != nil) != (c.Outcome == JobUnknown):
		return ErrJob.with("firing %d of %q cannot end as %q", c.Firing, c.ID, c.Outcome)
	}
	if c.Outcome == JobSkipped && j.Spec.Kind == JobAction {
		s.recordDisplaced(&j, e.At, j.Firing.Trigger, 1)
	}
	j.Firing.Text = c.Reason
	s.endFiring(&j, e, JobResult{Outcome: c.Outcome})
	s.putJob(j)
	return nil
}

// endFiring fills in r from the firing and records it. If a failed action may already have taken effect, the firing
// does not end: it is marked as in doubt and waits for the operator.
func (s *State) endFiring(j *Job, e Entry, r JobResult) {
	f := j.Firing
	// A "failed" outcome would tempt the operator to run it again.
	if r.Outcome == JobFailed && j.NeedsProof() {
		f.Failed = false
		f.Pieces = []Piece{{Ended: e.At}}
		s.markInDoubt(j, e, "the log has no record of that time, and its attempts have failed")
		return
	}
	j.Firing = nil
	if f.Trigger.Kind == TriggerRemoval {
		j.endRemoval(f, r.Outcome, e.At)
		return
	}
	r.Firing = j.NextFiring()
	r.Trigger = f.Trigger.Kind
	r.Request = f.Trigger.Index
	r.Attempts = f.Attempts
	r.Ended = e.At
	r.Took = max(e.At-f.Started, 0)
	r.Text = s.jobMessage(f.Text, maxJobText)
	if f.Attempts > 0 {
		r.Runner = j.Runner
	}
	j.Results = appendBounded(j.Results, r, maxJobResults)
	if n := len(j.Results); n > 1 {
		j.Results[n-2].Text = s.jobMessage(j.Results[n-2].Text, maxShortText)
	}
	mayRepeat := f.Trigger.MayRepeat || j.Unproven
	// With an After schedule, the next firing retries an unsuccessful one.
	retried := j.Spec.When.After != 0 && r.Outcome != JobDone && r.Outcome != JobUnneeded
	j.Unproven = mayRepeat && retried && s.useVersion(unprovenSince)
	switch r.Outcome {
	case JobDone:
		j.Counts.Done++
		j.Succeeded = e.At
		j.Failures = 0
		s.queueFollowers(j.Spec.ID, e, r.Block, mayRepeat)
	case JobUnneeded:
		j.Counts.Skipped++
		j.Succeeded = e.At
		j.Failures = 0
	case JobFailed, JobUnknown:
		j.Counts.Failed++
		j.Failures++
	case JobSkipped, JobCanceled:
		j.Counts.Skipped++
		return
	}
	s.recordJobHealth(j, e, r.Text)
}

// recordJobHealth adds a history event when a job starts failing or recovers, but not for each result.
func (s *State) recordJobHealth(j *Job, e Entry, reason string) {
	switch {
	case j.Failures == 0 && j.Announced:
		j.Announced = false
		s.addHistory(e, "job.recovered", j.Spec.ID, "")
	case j.Failures > 0 && !j.Announced && (j.Alarmed == 0 || e.At-j.Alarmed >= announceInterval):
		j.Announced = true
		j.Alarmed = e.At
		s.addHistory(e, "job.failing", j.Spec.ID, "%s", reason)
	}
}
