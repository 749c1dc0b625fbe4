package wire

import (
	"encoding/json"

	"roundtable/fsm"
)

// JobList is the response to GET /cluster/jobs.
type JobList struct {
	Jobs    []Job            `json:"jobs"`    // sorted by name
	Refused []RefusedJobFile `json:"refused"` // sorted by member
}

// RefusedJobFile is a file in a member's jobs.d that cannot be used.
type RefusedJobFile struct {
	Member  string `json:"member"`
	File    string `json:"file"`
	Problem string `json:"problem"`
}

// Values of Job.Status.
const (
	JobRunning  = "running"  // an attempt is running
	JobWaiting  = "waiting"  // a run is due, queued or has begun, but no attempt is running
	JobIdle     = "idle"     // its next run is not due yet
	JobFinished = "finished" // its range is done, or JobDefinition.AtBlock has passed
	JobDisabled = "disabled"
	JobOrphaned = "orphaned" // no member has its file any more
)

// Job is a job's definition and run state.
type Job struct {
	ID         string        `json:"id"`
	Kind       fsm.JobKind   `json:"kind"`
	Status     string        `json:"status"`
	Disabled   bool          `json:"disabled"` // true even if its last run is still in progress
	Schedule   string        `json:"schedule"` // in words, such as "every 1m"
	Definition JobDefinition `json:"definition"`
	Actor      string        `json:"actor,omitempty"` // who added it through the API

	FromFile   bool               `json:"from_file"`
	Members    []string           `json:"members,omitempty"`    // members with the job file's current version
	Outdated   []string           `json:"outdated,omitempty"`   // members that have another version
	Unconfined []UnconfinedMember `json:"unconfined,omitempty"` // members where its program can read the manager's keys
	Refused    []RefusedJobFile   `json:"refused,omitempty"`    // unusable files with this job's name

	Next      string `json:"next,omitempty"` // time of the next run, if known
	NextBlock uint32 `json:"next_block,omitempty"`
	Waits     string `json:"waits,omitempty"`  // why work that is due has not started
	Queued    int    `json:"queued,omitempty"` // events and requests waiting for a run

	Firing *JobFiring      `json:"firing,omitempty"` // the run in progress
	Cursor uint32          `json:"cursor,omitempty"` // every block of the range up to this one is done
	State  json.RawMessage `json:"state,omitempty"`  // the most recently reported state; omitted for the role read

	Counts    JobCounts   `json:"counts"`
	Failures  int         `json:"failures"`            // failed runs since the last success
	Succeeded string      `json:"succeeded,omitempty"` // the end of the last successful run
	Results   []JobResult `json:"results"`             // newest first
	Items     int         `json:"items"`
	ItemsSize uint64      `json:"items_size"` // bytes

	Dropped []DroppedFirings `json:"dropped,omitempty"` // newest first
}

// JobDefinition is the part of a job's definition that all members know, with defaults filled in. Only members that
// have the job file know its program and arguments.
type JobDefinition struct {
	Every       string `json:"every,omitempty"`
	Cron        string `json:"cron,omitempty"`
	Timezone    string `json:"timezone,omitempty"`
	After       string `json:"after,omitempty"`
	EveryBlocks uint32 `json:"every_blocks,omitempty"`
	AtBlock     uint32 `json:"at_block,omitempty"`
	On          string `json:"on,omitempty"`
	Follows     string `json:"follows,omitempty"`

	Jitter  string `json:"jitter,omitempty"`
	Late    string `json:"late,omitempty"`
	CatchUp bool   `json:"catch_up"`
	Member  string `json:"member,omitempty"`
	Holder  bool   `json:"holder"`
	Timeout string `json:"timeout"`
	Stall   string `json:"stall,omitempty"`
	Retries int    `json:"retries"`
	Backoff string `json:"backoff"`
	Space   uint64 `json:"space,omitempty"`

	Program bool            `json:"program"` // its file specifies a program
	Action  *JobAction      `json:"action,omitempty"`
	Needs   string          `json:"needs,omitempty"`  // the capability a worker must have
	Params  json.RawMessage `json:"params,omitempty"` // omitted for the role read
	Range   *JobRange       `json:"range,omitempty"`
	Keep    string          `json:"keep,omitempty"` // default lifetime of an item; omitted if unlimited
	Removes bool            `json:"removes,omitempty"`

	MoreActions []JobAction `json:"more_actions,omitempty"` // after Action, in the same transaction
}

// JobAction is a contract action that a job sends.
type JobAction struct {
	Account    string          `json:"account"`
	Name       string          `json:"name"`
	Permission string          `json:"permission"` // actor@permission
	KeyFile    string          `json:"key_file"`
	Data       json.RawMessage `json:"data,omitempty"` // omitted if a program supplies it
	NotYet     []string        `json:"not_yet,omitempty"`
	Cosigners  []JobSigner     `json:"cosigners,omitempty"`
}

// JobSigner is an additional permission that authorizes an action.
type JobSigner struct {
	Permission string `json:"permission"` // actor@permission
	KeyFile    string `json:"key_file"`
}

// JobRange is the range of blocks that a job processes.
type JobRange struct {
	From     uint32 `json:"from,omitempty"` // default: the last irreversible block at the first run
	To       uint32 `json:"to,omitempty"`   // if omitted, the job follows the chain
	Piece    uint32 `json:"piece"`
	Parallel int    `json:"parallel"`
}

// UnconfinedMember is a member whose kernel cannot keep a job's program from reading the manager's keys.
type UnconfinedMember struct {
	Member string `json:"member"`
	Reason string `json:"reason"`
}

// JobCounts counts a job's finished runs.
type JobCounts struct {
	Done    uint64 `json:"done"`
	Failed  uint64 `json:"failed"`  // includes unknown outcomes
	Skipped uint64 `json:"skipped"` // includes canceled and unneeded runs
	Dropped uint64 `json:"dropped"` // events dropped because the queue was full
}

// JobFiring is a run in progress.
type JobFiring struct {
	Number      uint64          `json:"number"` // 0 for the removal of an item
	Trigger     fsm.TriggerKind `json:"trigger"`
	Subject     string          `json:"subject,omitempty"` // the event's subject, or the item's name (read: ***)
	Due         string          `json:"due,omitempty"`     // when it was due or requested
	Started     string          `json:"started"`
	From        uint32          `json:"from,omitempty"`
	To          uint32          `json:"to,omitempty"`
	Attempts    int             `json:"attempts"` // started so far
	Running     []JobAttempt    `json:"running"`
	Retry       string          `json:"retry,omitempty"`       // time of the next attempt, during backoff
	Message     string          `json:"message,omitempty"`     // the last message or error
	Later       bool            `json:"later,omitempty"`       // every attempt so far has asked to be retried later
	Transaction string          `json:"transaction,omitempty"` // id of the signed transaction, until it is irreversible
	Expires     string          `json:"expires,omitempty"`     // when that transaction expires
	Doubt       string          `json:"doubt,omitempty"`       // why the outcome is unknown and needs a SettleRequest
	Span        JobSpan         `json:"span,omitzero"`         // where to look for its action, if its outcome is unknown
}

// JobSpan is the time and block range in which an action may have taken effect. An unknown bound is omitted.
type JobSpan struct {
	Since string `json:"since,omitempty"`
	Until string `json:"until"`
	From  uint32 `json:"from,omitempty"`
	To    uint32 `json:"to,omitempty"`
}

// DroppedFirings are one or more runs that never started, because the queue was full or the job had to wait.
type DroppedFirings struct {
	Due   string `json:"due"`             // when the first was due
	Block uint32 `json:"block,omitempty"` // block it was due at, or JobResult.Block of the job it follows
	Count uint64 `json:"count"`
}

// JobAttempt is a running attempt. It has either a member or a worker.
type JobAttempt struct {
	ID       uint64 `json:"id"`
	Member   string `json:"member,omitempty"`
	Worker   string `json:"worker,omitempty"`
	Started  string `json:"started"`
	Advanced string `json:"advanced"` // time of the last reported progress, or of the start
	Progress uint64 `json:"progress,omitempty"`
	From     uint32 `json:"from,omitempty"` // the part of the range that it processes
	To       uint32 `json:"to,omitempty"`
	Cursor   uint32 `json:"cursor,omitempty"`
}

// JobResult is a finished run.
type JobResult struct {
	Firing   uint64          `json:"firing"`
	Trigger  fsm.TriggerKind `json:"trigger"`
	Request  uint64          `json:"request,omitempty"` // JobRun.Request, or the index of the event
	Outcome  fsm.JobOutcome  `json:"outcome"`
	Runner   string          `json:"runner,omitempty"` // the member or worker of the last attempt
	Attempts int             `json:"attempts"`
	Ended    string          `json:"ended"`
	Took     int64           `json:"took_ms"`
	Block    uint32          `json:"block,omitempty"`   // the transaction's block, or the last one of the range
	Message  string          `json:"message,omitempty"` // a message, an error, or an action's transaction id
}

// JobRequest is the body of POST /cluster/jobs.
type JobRequest struct {
	ID   string `json:"id"`
	TOML string `json:"toml"` // the text of a job file
}

// JobPatch is the body of PATCH /cluster/jobs/:id.
type JobPatch struct {
	Disabled *bool `json:"disabled,omitempty"`
}

// JobSet is the response to a request that adds or changes a job.
type JobSet struct {
	Index uint64 `json:"index"`
	Job   Job    `json:"job"`
	// Warning is set if the chain currently rejects the job's action for a reason that may be temporary.
	Warning string `json:"warning,omitempty"`
	// Difference has a line for each setting that was dropped, changed or added, if a job was replaced.
	Difference string `json:"difference,omitempty"`
}

// SettleRequest is the body of POST /cluster/jobs/:id/settle.
type SettleRequest struct {
	Firing uint64 `json:"firing"`
	Done   *bool  `json:"done"` // whether its action took effect; if not, the run continues
}

// RedoRequest is the body of POST /cluster/jobs/:id/redo. The range is inclusive.
type RedoRequest struct {
	From uint32 `json:"from"`
	To   uint32 `json:"to"`
}

// JobRun is the response to a request for a run.
type JobRun struct {
	Job     string     `json:"job"`
	Request uint64     `json:"request"`          // identifies the run: see JobResult.Request
	Result  *JobResult `json:"result,omitempty"` // set once the run is known to have finished, even if it failed
}

// JobItem is an element of GET /cluster/jobs/:id/items. For the role read, Place is ***.
type JobItem struct {
	Place    string `json:"place"`            // a path in the job's folder on Member, or any string, such as a URL
	Member   string `json:"member,omitempty"` // omitted if it is not a file on a member
	Size     uint64 `json:"size"`
	From     uint32 `json:"from,omitempty"`
	To       uint32 `json:"to,omitempty"`
	Created  string `json:"created"`
	Expires  string `json:"expires,omitempty"`  // omitted if it never expires
	Failures int    `json:"failures,omitempty"` // failed removals
	Problem  string `json:"problem,omitempty"`
}

// JobLog is an element of GET /cluster/jobs/:id/logs: the output of one member's newest matching attempt.
type JobLog struct {
	Member  string `json:"member"`
	Firing  uint64 `json:"firing"`            // 0 for the removal of an item
	Attempt uint64 `json:"attempt"`           // 0 if Problem is set
	Text    string `json:"text"`              // as the program wrote it, so it may contain control characters
	Problem string `json:"problem,omitempty"` // why this member's output is unknown
}

// Values of Error.Code for jobs, besides the rules of package fsm.
const (
	CodeJobCheck     = "job.check"     // an action's key, permission or data is wrong
	CodeJobUnchecked = "job.unchecked" // this member cannot verify the action, or has no head block
)
