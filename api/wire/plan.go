package wire

import "roundtable/fsm"

// Plan is a recurring backup operation, or a one-time scheduled handoff.
type Plan struct {
	ID         string `json:"id"`
	Action     string `json:"action"`         // backup, verify, sweep, handoff
	Kind       string `json:"kind,omitempty"` // data or snapshot; omitted if a verify plan covers both
	Repository string `json:"repository"`
	Member     string `json:"member,omitempty"` // default: any fit member
	Keep       string `json:"keep,omitempty"`   // backup: retention
	Trial      bool   `json:"trial,omitempty"`
	Unknown    bool   `json:"unknown,omitempty"`
	Limit      string `json:"limit,omitempty"` // time limit per step
	Every      string `json:"every,omitempty"`
	Cron       string `json:"cron,omitempty"` // five fields, UTC
	Blocks     uint32 `json:"blocks,omitempty"`
	Jitter     string `json:"jitter,omitempty"`
	Blackout   string `json:"blackout,omitempty"` // never start this close to our windows, if the schedule allows
	Missed     string `json:"missed"`             // catch up, skip
	Late       string `json:"late,omitempty"`     // how late a run may start; default: until the next is due
	Tries      int    `json:"tries"`              // retries after a failure
	Disabled   bool   `json:"disabled"`

	Due       string      `json:"due,omitempty"` // time of the next run
	DueBlock  uint32      `json:"due_block,omitempty"`
	Fired     string      `json:"fired,omitempty"`     // time of the last run
	Operation string      `json:"operation,omitempty"` // of the last run
	Outcome   fsm.Outcome `json:"outcome,omitempty"`   // of that operation, while the cluster still stores it
	Reason    string      `json:"reason,omitempty"`
	Try       int         `json:"try,omitempty"` // retries of the last run so far
	Count     uint64      `json:"count"`         // number of runs
	Skipped   uint64      `json:"skipped"`
	Why       string      `json:"why,omitempty"`   // why the last run was skipped
	Waits     string      `json:"waits,omitempty"` // why a due run has not started, or when it will be retried
	Actor     string      `json:"actor,omitempty"`

	To   string `json:"to,omitempty"`   // handoff; default: the best standby at that time
	When string `json:"when,omitempty"` // handoff: safe or now

	AcceptDowntime bool `json:"accept_downtime,omitempty"` // allow stopping a node that has no substitute
}

// Values of Plan.Missed.
const (
	CatchUp  = "catch up"
	SkipLate = "skip"
)

// PlanRequest is the body of POST /cluster/plans.
type PlanRequest struct {
	ID         string `json:"id"`
	Action     string `json:"action,omitempty"` // default: backup
	Kind       string `json:"kind,omitempty"`
	Repository string `json:"repository,omitempty"`
	Member     string `json:"member,omitempty"`
	Keep       string `json:"keep,omitempty"`
	Trial      bool   `json:"trial,omitempty"`
	Unknown    bool   `json:"unknown,omitempty"` // requires the admin role
	Limit      string `json:"limit,omitempty"`
	Every      string `json:"every,omitempty"` // exactly one of Every, Cron and Blocks
	Cron       string `json:"cron,omitempty"`
	Blocks     uint32 `json:"blocks,omitempty"`
	Jitter     string `json:"jitter,omitempty"`
	Blackout   string `json:"blackout,omitempty"`
	Missed     string `json:"missed,omitempty"` // default: skip
	Late       string `json:"late,omitempty"`
	Tries      *int   `json:"tries,omitempty"` // retries after a failure; nil: one, on another member
	Disabled   bool   `json:"disabled,omitempty"`

	AcceptDowntime bool `json:"accept_downtime,omitempty"` // allow stopping a node that has no substitute
}

// PlanPatch is the body of PATCH /cluster/plans/:id.
type PlanPatch struct {
	Kind       *string `json:"kind,omitempty"`
	Repository *string `json:"repository,omitempty"`
	Member     *string `json:"member,omitempty"`
	Keep       *string `json:"keep,omitempty"`
	Trial      *bool   `json:"trial,omitempty"`
	Unknown    *bool   `json:"unknown,omitempty"`
	Limit      *string `json:"limit,omitempty"`
	Every      *string `json:"every,omitempty"`
	Cron       *string `json:"cron,omitempty"`
	Blocks     *uint32 `json:"blocks,omitempty"`
	Jitter     *string `json:"jitter,omitempty"`
	Blackout   *string `json:"blackout,omitempty"`
	Missed     *string `json:"missed,omitempty"`
	Late       *string `json:"late,omitempty"`
	Tries      *int    `json:"tries,omitempty"`
	Disabled   *bool   `json:"disabled,omitempty"`

	AcceptDowntime *bool `json:"accept_downtime,omitempty"`
}

// PlanSet is the response to a request that adds or changes a plan.
type PlanSet struct {
	Index uint64 `json:"index"`
	Plan  Plan   `json:"plan"`
	// MonthlyDownload is an estimate of the bytes that a verify plan reads in 30 days; omitted if unknown.
	MonthlyDownload int64 `json:"monthly_download,omitempty"`
	// Difference has a line for each setting that was dropped, changed or added, if a whole plan was replaced.
	Difference string `json:"difference,omitempty"`
}
