package fsm

import (
	"cmp"
	"encoding/json"
	"slices"
)

// Runner identifies the member's process or remote worker that runs an attempt.
type Runner struct {
	Member      string `json:"member,omitempty"`
	Incarnation string `json:"incarnation,omitempty"` // the member's incarnation, or the id of the worker's claim
	Worker      string `json:"worker,omitempty"`
}

// Name returns the member's or the worker's name.
func (r Runner) Name() string { return cmp.Or(r.Worker, r.Member) }

// Attempt is one execution of a Piece, the unit of work of a job's firing (run). Only the running attempt's reports are
// accepted [J3].
type Attempt struct {
	ID      uint64 `json:"id"` // index of the entry that started it; never reused
	On      Runner `json:"on"`
	Started int64  `json:"started"`

	Order    uint32 `json:"order,omitempty"`    // sequence number of the last report
	Progress uint64 `json:"progress,omitempty"` // the runner's own measure, such as bytes
	Advanced int64  `json:"advanced"`           // Unix ms: the last report that showed progress, or the start
}

// AttemptEnd says how a report ends its attempt. The values are stored.
type AttemptEnd string

// The endings of an attempt.
const (
	EndFinal AttemptEnd = "final"
	EndLater AttemptEnd = "later" // try again later, without an alarm or using up a retry
	EndError AttemptEnd = "error"

	// For action jobs only. Since version 7.
	EndUnneeded AttemptEnd = "unneeded" // the job's program found nothing to do
	EndInDoubt  AttemptEnd = "in_doubt" // the chain cannot rule out that the firing is a repeat
)

// StartAttempt hands a waiting piece to a runner. Attempts must equal Firing.Attempts.
type StartAttempt struct {
	ID       string `json:"id"`
	Firing   uint64 `json:"firing"`
	Attempts int    `json:"attempts"`
	Piece    uint32 `json:"piece,omitempty"` // identified by Piece.First
	On       Runner `json:"on"`
}

// ReportAttempt is a runner's next report. An empty one is a heartbeat.
type ReportAttempt struct {
	ID      string `json:"id"`
	Attempt uint64 `json:"attempt"`
	Order   uint32 `json:"order"` // 1 for the first report

	Cursor   uint32     `json:"cursor,omitempty"` // the last finished block
	State    string     `json:"state,omitempty"`  // JSON; replaces Job.State
	Progress uint64     `json:"progress,omitempty"`
	Items    []Item     `json:"items,omitempty"`
	Text     string     `json:"text,omitempty"`
	End      AttemptEnd `json:"end,omitempty"`

	Block uint32 `json:"block,omitempty"` // with an action's EndFinal: the irreversible block that has it
	// BlockTime is that block's timestamp in Unix ms. JobSchedule.After counts from this time, not from finality.
	BlockTime int64 `json:"block_time,omitempty"`
	// Works is set with EndLater if the chain or the program itself asked for the retry. That shows the job works, and
	// clears earlier failures. Since version 7.
	Works bool `json:"works,omitempty"`
}

// AbandonAttempt fails an attempt that is silent, overdue or stalled. It is refused if a newer report has arrived.
type AbandonAttempt struct {
	ID      string `json:"id"`
	Attempt uint64 `json:"attempt"`
	Order   uint32 `json:"order"` // sequence number of the last report
	Reason  string `json:"reason"`
}

func (StartAttempt) Kind() string { return "job.start" }

func (ReportAttempt) Kind() string { return "job.report" }

func (c ReportAttempt) minVersion() uint32 {
	hasVerbatimItem := slices.ContainsFunc(c.Items, func(i Item) bool { return i.Verbatim })
	return max(versionIf(7, c.Works || c.End.withoutTransaction()), versionIf(13, hasVerbatimItem))
}

// withoutTransaction reports whether the ending is valid only for an action that has no transaction.
func (e AttemptEnd) withoutTransaction() bool { return e == EndUnneeded || e == EndInDoubt }

func (AbandonAttempt) Kind() string { return "job.abandon" }

func (c ReportAttempt) clipped() Command {
	c.Text = clip(c.Text)
	return c
}

func (c AbandonAttempt) clipped() Command {
	c.Reason = clip(c.Reason)
	return c
}

// PieceOf returns the piece that an attempt is running.
func (j Job) PieceOf(attempt uint64) (Piece, bool) {
	if p := j.piece(attempt); p != nil {
		return *p, true
	}
	return Piece{}, false
}

func (j Job) piece(attempt uint64) *Piece {
	if j.Firing != nil {
		for i, p := range j.Firing.Pieces {
			if p.Attempt != nil && p.Attempt.ID == attempt {
				return &j.Firing.Pieces[i]
			}
		}
	}
	return nil
}

// attempt returns mutable copies of a job and its piece, or refuses an attempt that is not running [J3].
func (s *State) attempt(id string, attempt uint64) (Job, *Piece, error) {
	j, err := s.job(id)
	if err != nil {
		return j, nil, err
	}
	p := j.piece(attempt)
	if p == nil {
		return j, nil, ErrAttempt.with("attempt %d of %q", attempt, id)
	}
	return j, p, nil
}

// RunningAttempts counts the running attempts in the cluster.
func (s *State) RunningAttempts() int {
	n := 0
	for _, j := range s.Jobs {
		n += j.Firing.Running()
	}
	return n
}

func (c StartAttempt) apply(s *State, e Entry) error {
	j, err := s.job(c.ID)
	if err != nil {
		return err
	}
	f := j.Firing
	if f == nil || f.Failed || c.Firing != j.NextFiring() || c.Attempts != f.Attempts {
		return ErrJobStale.with("firing %d of %q has had another attempt, or has ended", c.Firing, c.ID)
	}
	if j.Disabled && f.Tx == nil {
		return ErrJobDisabled.with("%q", c.ID)
	}
	if j.InDoubt() && f.Tx == nil {
		return ErrJobInDoubt.with("%q", c.ID)
	}
	i := slices.IndexFunc(f.Pieces, func(p Piece) bool { return p.First == c.Piece && p.Waiting() })
	if i < 0 {
		return ErrJobStale.with("piece %d of %q is not waiting", c.Piece, c.ID)
	}
	if err := s.startAttempt(&j, e, i, c.On); err != nil {
		return err
	}
	s.putJob(j)
	return nil
}

func (s *State) startAttempt(j *Job, e Entry, piece int, on Runner) error {
	_, isMember := s.Members[on.Member]
	w, isWorker := s.Workers[on.Worker]
	switch {
	case j.Spec.Kind == JobWorker && (!isWorker || on.Member != "" || len(on.Incarnation) > maxIncarnation):
		return ErrJobStale.with("%q needs a registered worker, which %q is not", j.Spec.ID, on.Worker)
	case j.Spec.Kind != JobWorker && (!isMember || on.Worker != "" || len(on.Incarnation) > maxIncarnation):
		return ErrMember.with("%q", on.Member)
	case s.workerBusy(on.Worker):
		return ErrJobStale.with("worker %q is already running an attempt", on.Worker)
	case s.RunningAttempts() >= MaxAttempts:
		return ErrJobLimit.with("%d attempts are running", MaxAttempts).withHint("wait until an attempt has ended")
	case isWorker:
		w.Served = e.Index
		s.Workers = withKey(s.Workers, on.Worker, w)
	}
	j.Firing.Pieces[piece].Attempt = &Attempt{ID: e.Index, On: on, Started: e.At, Advanced: e.At}
	j.Firing.Attempts, j.Runner = j.Firing.Attempts+1, on.Name()
	return nil
}

func (c ReportAttempt) apply(s *State, e Entry) error {
	j, p, err := s.attempt(c.ID, c.Attempt)
	if err != nil {
		return err
	}
	if err := c.check(j, *p); err != nil {
		return err
	}
	if err := s.addItems(&j, c.Items, e); err != nil {
		return err
	}
	a := *p.Attempt
	stateChanged := c.State != "" && c.State != j.State
	if c.Cursor > p.Cursor || c.Progress > a.Progress || len(c.Items) > 0 || stateChanged {
		a.Advanced = e.At
	}
	a.Order = c.Order
	a.Progress = max(a.Progress, c.Progress)
	p.Attempt = &a
	p.Cursor = max(p.Cursor, c.Cursor)
	if kind := j.Firing.Trigger.Kind; c.State != "" && kind != TriggerRedo && kind != TriggerRemoval {
		j.State = c.State
	}
	if c.End == "" {
		s.setFiringText(j.Firing, c.Text)
		j.advance()
	} else {
		if w, ok := s.Workers[a.On.Worker]; ok {
			w.Ended = LastReport{Attempt: c.Attempt, Order: c.Order, End: c.End}
			s.Workers = withKey(s.Workers, a.On.Worker, w)
		}
		s.endAttempt(&j, p, e, c)
	}
	s.putJob(j)
	return nil
}

func (c ReportAttempt) check(j Job, p Piece) error {
	switch tx := j.Firing.Tx; {
	case c.Order != p.Attempt.Order+1:
		return ErrReportOrder.with("got %d, expected %d", c.Order, p.Attempt.Order+1)
	case !slices.Contains([]AttemptEnd{"", EndFinal, EndLater, EndError, EndUnneeded, EndInDoubt}, c.End),
		c.End.withoutTransaction() && (j.Spec.Kind != JobAction || tx != nil):
		return ErrReport.with("it cannot end with %q", c.End)
	case c.State != "" && (j.Spec.Kind == JobAction || j.Spec.Range.Parallel > 1):
		return ErrReport.with("an action, or a range with parallel pieces, cannot keep a state")
	case c.State != "" && (encodedSize(c.State) > MaxJobState || !json.Valid([]byte(c.State))):
		return ErrReport.with("the state must be JSON of up to %d bytes", MaxJobState)
	case slices.ContainsFunc(c.Items, func(i Item) bool { return i.Member != "" && i.Member != p.Attempt.On.Member }):
		return ErrReport.with("an attempt cannot list a file on another member")
	case c.Cursor != 0 && p.Last == 0:
		return ErrReport.with("it has a cursor, but the work has no blocks")
	case c.Cursor != 0 && (c.Cursor < p.Cursor || c.Cursor > p.Last):
		return ErrReport.with("the cursor must be from %d to %d, not %d", p.Cursor, p.Last, c.Cursor)
	case c.End == EndFinal && max(c.Cursor, p.Cursor) != p.Last:
		return ErrGap.with("it ended at block %d instead of %d", max(c.Cursor, p.Cursor), p.Last)
	case c.End == EndFinal && j.Spec.Kind == JobAction && (tx == nil || c.Block <= tx.LIB):
		return ErrReport.with("an action succeeds only with its transaction in an irreversible block")
	}
	return nil
}

// setFiringText stores a message, unless it would hide why the firing failed.
func (s *State) setFiringText(f *Firing, text string) {
	if text != "" && !f.Failed {
		f.Text = s.jobMessage(text, maxJobText)
	}
}

func (c AbandonAttempt) apply(s *State, e Entry) error {
	j, p, err := s.attempt(c.ID, c.Attempt)
	if err != nil {
		return err
	}
	if c.Order != p.Attempt.Order {
		return ErrJobStale.with("attempt %d of %q has reported since", c.Attempt, c.ID)
	}
	s.endAttempt(&j, p, e, ReportAttempt{End: EndError, Text: c.Reason})
	s.putJob(j)
	return nil
}

// endAttempt ends p's attempt, and the firing too if no work is left.
func (s *State) endAttempt(j *Job, p *Piece, e Entry, last ReportAttempt) {
	f := j.Firing
	interrupted := p.Attempt.ID <= f.Marked
	j.Runner = p.Attempt.On.Name()
	p.Attempt = nil
	p.Ended = e.At
	if !f.Failed && (last.Text != "" || p.Failures+p.Laters > 0) { // a retry that succeeds clears the error
		f.Text = s.jobMessage(last.Text, maxJobText)
	}
	switch last.End {
	case EndFinal:
		p.Done = true
	case EndUnneeded:
		s.endFiring(j, e, JobResult{Outcome: JobUnneeded, Attempt: last.Attempt})
		return
	case EndInDoubt:
		s.markInDoubt(j, e, last.Text)
	case EndLater:
		p.Laters++
		if last.Works {
			p.Failures = 0
			p.FailedOn = ""
			j.Failures = 0
			s.recordJobHealth(j, e, "")
		}
	case EndError:
		if interrupted { // not counted as a retry, so another attempt can search the chain for proof
			break
		}
		p.Failures++
		p.Laters = 0
		p.FailedOn = j.Runner
		// An action whose outcome is unknown has not failed yet [J4]. Items have their own retries.
		f.Failed = f.Failed || (p.Failures > j.Spec.Retries && !j.OutcomeUnknown()) || f.Trigger.Kind == TriggerRemoval
	}
	j.advance()
	for i, next := range f.Pieces { // record when a piece became available, for scheduling workers
		if next.Waiting() && next.Ended == 0 {
			f.Pieces[i].Ended = e.At
		}
	}
	switch {
	case len(f.Pieces) == 0:
		if f.Tx != nil {
			f.Text = f.Tx.ID
		}
		s.endFiring(j, e, JobResult{Outcome: JobDone, Attempt: last.Attempt, Block: cmp.Or(f.Trigger.Last, last.Block)})
		if f.Tx != nil && last.BlockTime > 0 {
			j.Succeeded = min(max(last.BlockTime, f.Started), e.At)
		}
	case f.Failed && f.Running() == 0:
		s.endFiring(j, e, JobResult{Outcome: JobFailed, Attempt: last.Attempt})
	}
}
