package fsm

import (
	"cmp"
	"encoding/json"
	"slices"
)

// Job is a job's definition and its bounded run history. The rules are in docs/design/jobs.md. Since version 6, like
// all of the job types.
type Job struct {
	Spec     JobSpec `json:"spec"`
	Revision uint64  `json:"revision"` // index of the entry that last changed Spec
	Actor    string  `json:"actor,omitempty"`
	Disabled bool    `json:"disabled,omitempty"`

	File  *JobFile          `json:"file,omitempty"`  // the file that Spec comes from; nil: added through the API
	Files map[string]string `json:"files,omitempty"` // by member: the digest of its own file
	// Program is a digest of the command that supplies an action's data; "": none or unknown. Since version 13.
	Program string `json:"program,omitempty"`

	Due   int64     `json:"due,omitempty"`   // Unix ms, or a block if Spec.ByBlock; 0: no due time is stored
	Fired int64     `json:"fired,omitempty"` // the Due of the last scheduled firing (run)
	Queue []Trigger `json:"queue,omitempty"` // events and requests waiting for a firing, oldest first
	// DroppedAt is when a firing was last dropped, in Unix ms.
	DroppedAt int64 `json:"dropped_at,omitempty"`

	Former FormerSchedules `json:"former,omitempty"` // since version 12

	// Displaced lists the dropped firings, oldest first. Since version 8.
	Displaced []DroppedFirings `json:"displaced,omitempty"`

	Lost      LostLog `json:"lost,omitzero"`        // end of a gap in the log. Since version 7
	LostSince int64   `json:"lost_since,omitempty"` // Unix ms: start of that gap; 0: unknown. Since version 8
	// Unproven is set if the job continues without on-chain proof that it did not run during the gap. When it succeeds,
	// the jobs that it triggers are marked as possible repeats [J6]. Since version 10.
	Unproven bool `json:"unproven,omitempty"`

	Firing *Firing `json:"firing,omitempty"` // the run in progress
	Runner string  `json:"runner,omitempty"` // the member or worker that got the last attempt
	Cursor uint32  `json:"cursor,omitempty"` // every block of the range up to this one is done
	State  string  `json:"state,omitempty"`  // JSON from the last report, passed to the next attempt

	Counts    JobCounts   `json:"counts,omitzero"`
	Results   []JobResult `json:"results,omitempty"`   // oldest first
	Succeeded int64       `json:"succeeded,omitempty"` // Unix ms: the last successful or unneeded firing
	Failures  int         `json:"failures,omitempty"`  // failed firings since then, or since ReportAttempt.Works
	Announced bool        `json:"announced,omitempty"` // the history shows the job as failing
	Alarmed   int64       `json:"alarmed,omitempty"`   // Unix ms of the last job.failing event

	Items []Item `json:"items,omitempty"` // oldest first
	Swept int64  `json:"swept,omitempty"` // Unix ms: when the last item removal ended
}

// JobFile identifies one version of a file in jobs.d.
type JobFile struct {
	Digest   string `json:"digest"`
	Modified int64  `json:"modified"` // Unix ms
}

// JobCounts counts a job's finished firings by outcome. Item removals are not counted.
type JobCounts struct {
	Done    uint64 `json:"done,omitempty"`
	Failed  uint64 `json:"failed,omitempty"`  // includes unknown outcomes
	Skipped uint64 `json:"skipped,omitempty"` // includes canceled and unneeded ones
	Dropped uint64 `json:"dropped,omitempty"` // events that never fired because the queue was full
}

// NextFiring returns the number of the job's next firing, or of the one in progress. The first is 1.
func (j Job) NextFiring() uint64 { return j.Counts.Done + j.Counts.Failed + j.Counts.Skipped + 1 }

// HasFile reports whether a member has the version of the job's file that is in effect.
func (j Job) HasFile(member string) bool { return j.File != nil && j.Files[member] == j.File.Digest }

// Orphaned reports whether the job comes from a file that no member has anymore. It keeps its history, but cannot fire.
func (j Job) Orphaned() bool {
	for member := range j.Files {
		if j.HasFile(member) {
			return false
		}
	}
	return j.File != nil
}

// PutJob adds or changes a job. A changed job keeps its run history.
type PutJob struct {
	Spec JobSpec `json:"spec"`
	// Due is the first due time or block. It is ignored if the job exists with the same schedule.
	Due int64 `json:"due,omitempty"`
	// File is set if the proposer read Spec from its own jobs.d. The newest version of a file wins.
	File *JobFile `json:"file,omitempty"`
	// Program becomes Job.Program. Since version 13.
	Program string `json:"program,omitempty"`
}

// WithdrawJobFile records that the proposer no longer has a usable file for a job.
type WithdrawJobFile struct {
	ID string `json:"id"`
}

// SetJob enables or disables a job. Disabling empties its queue; running attempts continue.
type SetJob struct {
	ID       string `json:"id"`
	Disabled bool   `json:"disabled"`
	Due      int64  `json:"due,omitempty"` // when enabling: the next due time or block
}

// RemoveJob removes a job and its history, apart from its Payment. Without Force, it is refused while the job has items
// or an unknown outcome.
type RemoveJob struct {
	ID    string `json:"id"`
	Force bool   `json:"force,omitempty"`
}

func (PutJob) Kind() string { return "job.put" }

func (c PutJob) minVersion() uint32 {
	if c.Program != "" {
		return paymentsSince
	}
	return versionIf(7, c.Spec.When.Follows != "" || len(c.Spec.MoreActions)+len(c.Spec.Action.Cosigners) > 0)
}

func (WithdrawJobFile) Kind() string { return "job.withdraw" }

func (SetJob) Kind() string { return "job.set" }

func (RemoveJob) Kind() string { return "job.remove" }

func (s *State) job(id string) (Job, error) {
	j, ok := s.Jobs[id]
	if !ok {
		return j, ErrNoJob.with("%q", id)
	}
	if j.Firing != nil { // callers may change the firing
		f := *j.Firing
		f.Pieces = slices.Clone(f.Pieces)
		j.Firing = &f
	}
	return j, nil
}

func (s *State) putJob(j Job) { s.Jobs = withKey(s.Jobs, j.Spec.ID, j) }

func (c PutJob) apply(s *State, e Entry) error {
	if err := c.check(s, e); err != nil {
		return err
	}
	j, known := s.Jobs[c.Spec.ID]
	old := j
	if c.File != nil {
		j.Files = withKey(j.Files, e.By, c.File.Digest)
		if j.File != nil && !j.Orphaned() && (j.HasFile(e.By) || c.File.Modified <= j.File.Modified) {
			if j.HasFile(e.By) { // the file may date from before version 13
				j.Program = cmp.Or(c.Program, j.Program)
			}
			s.putJob(j)
			return nil
		}
	}
	if err := s.checkJobLimits(c.Spec); err != nil {
		return err
	}
	if err := s.checkFollows(c.Spec); err != nil {
		return err
	}
	work := c.Spec
	if s.VersionInUse() >= 7 { // pieces are created on demand, so their size may change mid-firing
		work.Range.Piece = j.Spec.Range.Piece
	}
	if j.Firing != nil && !j.Spec.sameWork(work) {
		return ErrJobBusy.with("the kind or range of %q cannot change during a firing", c.Spec.ID)
	}
	if !known || j.Spec.When != c.Spec.When {
		if j.Spec.When.ByBlock() != c.Spec.When.ByBlock() {
			j.Fired = 0
		}
		if err := j.setDue(c.Spec.When, c.Due); err != nil {
			return err
		}
	}
	if from := c.Spec.Range.From; from != 0 && from != j.Spec.Range.From {
		j.Cursor = from - 1
	}
	if c.Spec.Keep != j.Spec.Keep && len(j.Items) > 0 && s.useVersion(liveKeepSince) {
		j.changeKeep(c.Spec.Keep)
	}
	j.Spec = c.Spec
	j.File = c.File
	j.Program = c.Program
	j.Revision = e.Index
	j.Actor = clip(e.Actor)
	if !known && c.File != nil {
		s.markPreexistingJob(&j, e)
	}
	s.followPayment(old, &j, e)
	s.putJob(j)
	s.addHistory(e, "job.put", j.Spec.ID, "%s", j.Spec.Kind)
	return nil
}

func (c PutJob) check(s *State, e Entry) error {
	if err := c.Spec.Check(); err != nil {
		return err
	}
	_, member := s.Members[e.By]
	fromMember := member && e.Actor == ""
	switch old := s.Jobs[c.Spec.ID]; {
	case c.File != nil && (!fromMember || c.File.Digest == "" || len(c.File.Digest) > maxJobDigest):
		return ErrJob.with("only a member can offer a job file, and the digest can have at most %d bytes", maxJobDigest)
	case len(c.Program) > maxJobDigest:
		return ErrJob.with("the digest of a program can have at most %d bytes", maxJobDigest)
	case c.File == nil && c.Spec.HasProgram:
		return ErrJobProgram.with("%q", c.Spec.ID)
	case c.File == nil && len(old.Files) > 0:
		return ErrJobFile.with("%q", c.Spec.ID)
	}
	return nil
}

// setDue sets the next due time. A time that has already fired is refused, or cleared for a one-time schedule.
func (j *Job) setDue(when JobSchedule, due int64) error {
	switch {
	case when.AtBlock != 0:
		j.Due = int64(when.AtBlock)
		if j.Due == j.Fired {
			j.Due = 0
		}
	case !when.Periodic():
		j.Due = 0
	case due <= j.Fired:
		return ErrJob.with("its next due time must be after the last one, %d, but is %d", j.Fired, due)
	default:
		j.Due = due
	}
	return nil
}

// checkJobLimits checks the limits that all jobs share, as if spec replaced the job with the same name.
func (s *State) checkJobLimits(spec JobSpec) error {
	jobs := withKey(s.Jobs, spec.ID, Job{Spec: spec})
	size := 0
	rate := int64(0)
	for id, j := range jobs {
		followed := followedJobs(jobs, id) // a follower fires as often as the job that starts its chain
		size, rate = size+encodedSize(j.Spec), rate+jobs[followed[len(followed)-1]].Spec.hourlyFirings()
	}
	switch {
	case len(jobs) > MaxJobs:
		return ErrJobLimit.with("%d jobs", MaxJobs).withHint("remove a job")
	case size > maxTotalSpecSize:
		return ErrJobLimit.with("all definitions together would take %d bytes; the limit is %d", size, maxTotalSpecSize).
			withHint("remove a job, or shorten the data or parameters of one")
	case rate > MaxHourlyFirings:
		return ErrJobLimit.with("all jobs together would fire %d times an hour; the limit is %d", rate, MaxHourlyFirings)
	}
	return nil
}

func encodedSize(v any) int {
	b, _ := json.Marshal(v) //nolint:errchkjson // the state's types always encode
	return len(b)
}

func (c WithdrawJobFile) apply(s *State, e Entry) error {
	j, err := s.job(c.ID)
	if err != nil {
		return err
	}
	j.Files = without(j.Files, e.By)
	s.putJob(j)
	return nil
}

func (c SetJob) apply(s *State, e Entry) error {
	j, err := s.job(c.ID)
	switch {
	case err != nil:
		return err
	case j.Disabled == c.Disabled:
		return nil
	case c.Disabled:
		for _, t := range j.Queue {
			s.recordDisplaced(&j, e.At, t, 1)
		}
		j.Queue = nil
	default:
		if err := j.setDue(j.Spec.When, c.Due); err != nil {
			return err
		}
	}
	j.Disabled = c.Disabled
	s.putJob(j)
	if c.Disabled {
		s.addHistory(e, "job.disabled", c.ID, "")
	} else {
		s.addHistory(e, "job.enabled", c.ID, "")
	}
	return nil
}

func (c RemoveJob) apply(s *State, e Entry) error {
	j, err := s.job(c.ID)
	switch {
	case err != nil:
		return err
	case len(j.Files) > 0: // members with the file would immediately add it again
		return ErrJobFile.with("%q", c.ID)
	case c.Force:
	case j.Firing != nil && j.Firing.Tx != nil:
		return ErrJobInUse.with("transaction %s of %q may still take effect", j.Firing.Tx.ID, c.ID)
	case j.InDoubt():
		return ErrJobInUse.with("firing %d of %q may have taken effect", j.NextFiring(), c.ID)
	case len(j.Items) > 0:
		return ErrJobInUse.with("%q has %d items that would never be cleaned up", c.ID, len(j.Items))
	}
	s.rememberPayment(j, e)
	s.Jobs = without(s.Jobs, c.ID)
	s.addHistory(e, "job.removed", c.ID, "")
	return nil
}
