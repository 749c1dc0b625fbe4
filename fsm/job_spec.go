package fsm

import (
	"encoding/json"
	"slices"
	"strings"

	"roundtable/chain"
)

// JobKind says who does a job's work.
type JobKind string

// The kinds of jobs.
const (
	JobAction  JobKind = "action"  // a member signs and sends a transaction
	JobCommand JobKind = "command" // a member runs a program
	JobWorker  JobKind = "worker"  // a remote worker claims the work
)

// JobSpec is the replicated part of a job's definition, with all defaults filled in. Programs and their arguments stay
// in the members' files and never enter the log. Durations are in ms.
type JobSpec struct {
	ID   string      `json:"id"`
	Kind JobKind     `json:"kind"`
	When JobSchedule `json:"when,omitzero"`

	Jitter  int64 `json:"jitter,omitempty"`   // largest random delay of a scheduled firing (run)
	Late    int64 `json:"late,omitempty"`     // delay after which a firing counts as missed; 0: the next due time
	CatchUp bool  `json:"catch_up,omitempty"` // run a missed firing once, later; otherwise skip it

	Member string `json:"member,omitempty"` // the only member that may run it; "" rotates among fit standbys
	Holder bool   `json:"holder,omitempty"` // the holder may run it if no standby can

	Timeout int64  `json:"timeout"`           // per attempt
	Stall   int64  `json:"stall,omitempty"`   // an attempt without progress is aborted after this time; 0 means never
	Retries int    `json:"retries,omitempty"` // further attempts after a failed one
	Backoff int64  `json:"backoff"`           // base delay between attempts
	Space   uint64 `json:"space,omitempty"`   // free bytes that an attempt needs

	HasProgram bool       `json:"program,omitempty"` // its file names a program, so only members with that file run it
	Action     ActionSpec `json:"action,omitzero"`
	Needs      string     `json:"needs,omitempty"`  // the capability that a worker must have
	Params     string     `json:"params,omitempty"` // JSON, passed to each attempt
	Range      RangeSpec  `json:"range,omitzero"`

	MoreActions []ActionSpec `json:"more_actions,omitempty"` // after Action, in the same transaction. Since version 7

	Keep    int64 `json:"keep,omitempty"`    // default lifetime of an Item; 0: forever
	Removes bool  `json:"removes,omitempty"` // the job itself removes expired items that are not files on a member
}

// JobSchedule says when a job fires. At most one kind of schedule is set. If none is set, a range job fires whenever it
// has blocks left, and any other job only on request.
type JobSchedule struct {
	Every   int64  `json:"every,omitempty"`
	Cron    string `json:"cron,omitempty"`
	Zone    string `json:"zone,omitempty"`  // time zone for Cron; "": UTC
	After   int64  `json:"after,omitempty"` // counted from the last success
	Blocks  uint32 `json:"blocks,omitempty"`
	AtBlock uint32 `json:"at_block,omitempty"`
	On      string `json:"on,omitempty"`      // a kind of Event
	Follows string `json:"follows,omitempty"` // the job whose successes trigger this one. Since version 7
}

// Periodic reports whether each firing has a next due time or block.
func (w JobSchedule) Periodic() bool { return w.Every != 0 || w.Cron != "" || w.Blocks != 0 }

// ByBlock reports whether Job.Due is a block number.
func (w JobSchedule) ByBlock() bool { return w.Blocks != 0 || w.AtBlock != 0 }

// ActionSpec is an action of an action job.
type ActionSpec struct {
	Account    string   `json:"account"` // the contract's account
	Name       string   `json:"name"`
	Actor      string   `json:"actor"`
	Permission string   `json:"permission"`
	KeyFile    string   `json:"key_file"`
	Data       string   `json:"data,omitempty"`    // JSON; "" if a program supplies it
	NotYet     []string `json:"not_yet,omitempty"` // error substrings that mean "retry later"

	Cosigners []Signer `json:"cosigners,omitempty"` // additional permissions that authorize it. Since version 7
}

// Signer is a permission that authorizes an action, and the file with its key.
type Signer struct {
	Actor      string `json:"actor"`
	Permission string `json:"permission"`
	KeyFile    string `json:"key_file"`
}

// Signers returns all permissions that authorize the action, in order.
func (a ActionSpec) Signers() []Signer {
	return append([]Signer{{a.Actor, a.Permission, a.KeyFile}}, a.Cosigners...)
}

// Actions returns the actions of the job's transaction, in order; none unless it is an action job.
func (j JobSpec) Actions() []ActionSpec {
	if j.Kind != JobAction {
		return nil
	}
	return append([]ActionSpec{j.Action}, j.MoreActions...)
}

// RangeSpec makes a job process irreversible blocks. The zero value means no range.
type RangeSpec struct {
	From     uint32 `json:"from,omitempty"` // 0 means the last irreversible block at the first firing
	To       uint32 `json:"to,omitempty"`   // 0 means follow the chain
	Piece    uint32 `json:"piece"`          // maximum blocks per attempt
	Parallel int    `json:"parallel"`       // concurrent pieces; 1 processes blocks in order
}

// HasRange reports whether the job processes a block range.
func (j JobSpec) HasRange() bool { return j.Range != RangeSpec{} }

func (j JobSpec) sameWork(other JobSpec) bool { return j.Kind == other.Kind && j.Range == other.Range }

// hourlyFirings returns the schedule's maximum firings per hour.
func (j JobSpec) hourlyFirings() int64 {
	const second, minute, hour = 1000, 60_000, 3_600_000
	period := max(j.When.Every, j.When.After, int64(j.When.Blocks)*chain.SlotMillis)
	switch {
	case j.When.Cron != "":
		period = minute
	case j.When == JobSchedule{} && j.HasRange():
		period = second
	case period == 0:
		return 0
	}
	return (hour + period - 1) / period
}

// IsValidJobName reports whether text can name a job, a worker or a capability: lowercase letters, digits, '-' and '_'.
func IsValidJobName(text string) bool {
	const alphabet = "abcdefghijklmnopqrstuvwxyz0123456789-_"
	return text != "" && len(text) <= MaxJobID && text[0] != '-' && strings.Trim(text, alphabet) == ""
}

// Check refuses a definition that the state cannot hold or run. The job file parser checks more, and names the
// offending key.
func (j JobSpec) Check() error {
	const tenYears = 3650 * 24 * 3_600_000
	durations := []int64{j.When.Every, j.When.After, j.Jitter, j.Late, j.Timeout, j.Stall, j.Backoff, j.Keep}
	switch size := encodedSize(j); {
	case !IsValidJobName(j.ID):
		return ErrJob.with("the name %q must have 1 to %d lowercase letters, digits, '-' or '_'", j.ID, MaxJobID)
	case size > MaxJobSpec:
		return ErrJob.with("its definition takes %d bytes; the limit is %d", size, MaxJobSpec)
	case slices.Min(durations) < 0 || slices.Max(durations) > tenYears:
		return ErrJob.with("a duration is negative, or longer than ten years")
	case j.Timeout == 0 || j.Backoff == 0:
		return ErrJob.with("it needs a timeout and a back-off")
	case j.Retries < 0 || j.Retries > MaxJobRetries:
		return ErrJob.with("%d retries; the limit is %d", j.Retries, MaxJobRetries)
	case j.Params != "" && !json.Valid([]byte(j.Params)):
		return ErrJob.with("its parameters are not JSON")
	}
	if err := j.When.check(); err != nil {
		return err
	}
	if err := j.checkKind(); err != nil {
		return err
	}
	if err := j.checkActions(); err != nil {
		return err
	}
	return j.checkRange()
}

func (w JobSchedule) check() error {
	schedules := 0
	for _, set := range []bool{
		w.Every != 0, w.Cron != "", w.After != 0, w.Blocks != 0, w.AtBlock != 0, w.On != "", w.Follows != "",
	} {
		if set {
			schedules++
		}
	}
	switch {
	case schedules > 1:
		return ErrJob.with("it has %d schedules, but can have only one", schedules)
	case w.Every != 0 && w.Every < 1000, w.After != 0 && w.After < 1000, w.Blocks == 1:
		return ErrJob.with("a job can fire at most once a second")
	case w.Zone != "" && w.Cron == "":
		return ErrJob.with("a time zone needs a cron expression")
	case strings.HasPrefix(w.On, "job."):
		return ErrJob.with("a job cannot be triggered by another job's event")
	case w.Follows != "" && !IsValidJobName(w.Follows):
		return ErrJob.with("it cannot follow %.64q, which is not the name of a job", w.Follows)
	}
	return nil
}

func (j JobSpec) checkKind() error {
	a := j.Action
	switch {
	case j.Kind != JobAction && j.Kind != JobCommand && j.Kind != JobWorker:
		return ErrJob.with("the kind %q is not action, command or worker", j.Kind)
	case (j.Kind == JobAction) != (a.Account != "" && a.Name != "" && a.Actor != "" && a.Permission != ""):
		return ErrJob.with("an action job needs an account, a name and a permission; other kinds cannot have them")
	case j.Kind != JobAction && len(j.MoreActions)+len(a.Cosigners) > 0:
		return ErrJob.with("only an action job can have actions")
	case j.Kind == JobCommand && !j.HasProgram:
		return ErrJob.with("a command job needs a program")
	case (j.Kind == JobWorker) != IsValidJobName(j.Needs), j.Kind == JobWorker && (j.HasProgram || j.Member != ""):
		return ErrJob.with(
			"a worker job needs an ability and cannot have a program or member; other kinds cannot have an ability")
	}
	return nil
}

func (j JobSpec) checkActions() error {
	supplied := false
	signers := map[Signer]bool{}
	for _, a := range j.Actions() {
		supplied = supplied || a.Data == ""
		for _, s := range a.Signers() {
			signers[s] = true
			switch {
			case a.Account == "" || a.Name == "" || s.Actor == "" || s.Permission == "":
				return ErrJob.with("each action needs an account, a name and a permission")
			case s.Permission == "owner" || s.Permission == "active":
				return ErrJob.with("a job must not sign with the permission %s", s.Permission)
			case a.Data != "" && !json.Valid([]byte(a.Data)):
				return ErrJob.with("the data of an action must be JSON")
			}
		}
	}
	switch {
	case j.Kind == JobAction && supplied != j.HasProgram:
		return ErrJob.with("an action needs either data as JSON, or a program that supplies it")
	case len(j.MoreActions) >= MaxJobActions || len(signers) > maxSigners:
		return ErrJob.with("a transaction can have up to %d actions and %d permissions", MaxJobActions, maxSigners)
	}
	return nil
}

func (j JobSpec) checkRange() error {
	switch r := j.Range; {
	case !j.HasRange():
	case j.Kind == JobAction:
		return ErrJob.with("an action job cannot have a range")
	case r.Piece == 0 || r.Parallel < 1 || r.Parallel > MaxParallel:
		return ErrJob.with("a range needs a piece size, and 1 to %d pieces at a time", MaxParallel)
	case r.To != 0 && (r.From == 0 || r.To < r.From):
		return ErrJob.with("the range from %d to %d is empty", r.From, r.To)
	}
	return nil
}
