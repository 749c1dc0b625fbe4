package wire

import "roundtable/fsm"

// Operation is the response to GET /cluster/operations/:id. Fields that do not apply to its kind are omitted.
type Operation struct {
	ID       string      `json:"id"`
	Kind     string      `json:"kind"`
	Parent   string      `json:"parent,omitempty"` // handoff: the rolling operation that started it
	From     string      `json:"from,omitempty"`   // handoff
	To       string      `json:"to,omitempty"`
	When     string      `json:"when,omitempty"`
	By       string      `json:"by"`              // the member that received the request
	Actor    string      `json:"actor,omitempty"` // the requester
	Outcome  fsm.Outcome `json:"outcome"`
	Reason   string      `json:"reason,omitempty"` // how it ended or, while running, why it is blocked
	Step     string      `json:"step,omitempty"`   // the current step, while it runs
	Steps    []Step      `json:"steps"`
	Percent  int         `json:"percent"`             // overall progress, 0 to 100; a failure keeps the last value
	Message  string      `json:"message"`             // one line on the current activity or the outcome
	WaitsFor string      `json:"waits_for,omitempty"` // another operation, a block, a feature or a table row
	Started  string      `json:"started"`
	Ended    string      `json:"ended,omitempty"`
	Deadline string      `json:"deadline,omitempty"` // of the current step
	Seconds  float64     `json:"seconds"`            // elapsed time

	// Parameters of a rolling operation.
	Members  []string  `json:"members,omitempty"`
	Limit    string    `json:"limit,omitempty"` // time limit per member, or per step of a backup operation
	TakeOver bool      `json:"take_over,omitempty"`
	Tag      string    `json:"tag,omitempty"` // Tag to Snapshot: upgrades only
	SHA256   string    `json:"sha256,omitempty"`
	AtBlock  uint32    `json:"at_block,omitempty"`
	Feature  string    `json:"feature,omitempty"`
	Row      *TableRow `json:"row,omitempty"`
	HardFork bool      `json:"hard_fork,omitempty"`
	Undo     string    `json:"undo,omitempty"` // member, all
	Snapshot bool      `json:"snapshot,omitempty"`

	// Parameters of a backup operation.
	Repository string   `json:"repository,omitempty"`
	Copies     string   `json:"copies,omitempty"`  // backup: the kind, data or snapshot
	Backup     string   `json:"backup,omitempty"`  // id of the backup being made, restored or verified
	Member     string   `json:"member,omitempty"`  // the assigned member, once known; restore: the target
	Keep       string   `json:"keep,omitempty"`    // backup: retention, such as 30d
	Trial      bool     `json:"trial,omitempty"`   // verify: start a node on the backup
	Unknown    bool     `json:"unknown,omitempty"` // sweep: also remove what is not in the catalog
	Auto       bool     `json:"auto,omitempty"`    // restore: started by the member itself
	Plan       string   `json:"plan,omitempty"`    // the plan that started it
	Avoid      []string `json:"avoid,omitempty"`   // members to try last, because they failed before
	Why        string   `json:"why,omitempty"`     // why Member was chosen

	// Progress.
	Done      []string `json:"done,omitempty"`      // finished members, in order
	Undone    []string `json:"undone,omitempty"`    // members that were rolled back
	Fault     string   `json:"fault,omitempty"`     // why it will not proceed to the next member
	Canceling bool     `json:"canceling,omitempty"` // it will end after the current member, or once the node is back up
	WayBack   string   `json:"way_back,omitempty"`  // failed upgrade: command to roll back the upgraded nodes
}

// Values of Operation.Undo and UpgradeRequest.Undo.
const (
	UndoMember = "member" // roll back only the member that failed
	UndoAll    = "all"
)

// Step is an operation's finished or current step.
type Step struct {
	Name     string  `json:"name"`
	Assignee string  `json:"assignee"` // empty if the leader or the members in Parts run the step
	Since    string  `json:"since"`
	Seconds  float64 `json:"seconds"`
	Parts    []Part  `json:"parts,omitempty"` // by member
}

// Part is one member's share of a step.
type Part struct {
	Member  string `json:"member"`
	Percent int    `json:"percent"`
	Text    string `json:"text,omitempty"` // progress or result
	Fault   string `json:"fault,omitempty"`
	Ended   string `json:"ended,omitempty"`
}

// TableRow is a condition on a contract's table: Field of the first row at Key equals Value.
type TableRow struct {
	Code  string `json:"code"`
	Scope string `json:"scope"`
	Table string `json:"table"`
	Key   string `json:"key"` // empty for the first row
	Field string `json:"field"`
	Value string `json:"value"`
}

// Started is the response to a request that starts an operation. The status is 202, or 200 if the request waited and
// the operation succeeded.
type Started struct {
	Operation string     `json:"operation"` // empty if it is scheduled for later
	Details   *Operation `json:"details,omitempty"`
	Plan      string     `json:"plan,omitempty"`    // the plan that will start it
	Warning   string     `json:"warning,omitempty"` // set if it restarts a relay whose peer slots are full
}

// RestartRequest is the body of POST /cluster/restart. It needs either Member or Rolling.
type RestartRequest struct {
	Member  string `json:"member,omitempty"`
	Rolling bool   `json:"rolling,omitempty"` // restart all nodes, one at a time
	Limit   string `json:"limit,omitempty"`   // time limit per member; default: as configured
	Queue   string `json:"queue,omitempty"`   // how long to wait for another operation; default: fail if one is running

	AcceptDowntime bool `json:"accept_downtime,omitempty"` // allow stopping a node that has no substitute
}

// UpgradeRequest is the body of POST /cluster/upgrade. Limit and Queue are as in RestartRequest.
type UpgradeRequest struct {
	Tag      string    `json:"tag"`
	SHA256   string    `json:"sha256,omitempty"`
	AtBlock  uint32    `json:"at_block,omitempty"`
	Feature  string    `json:"feature,omitempty"`
	Row      *TableRow `json:"row,omitempty"`
	HardFork bool      `json:"hard_fork,omitempty"`
	Undo     string    `json:"undo,omitempty"` // member (default) or all
	Snapshot bool      `json:"snapshot,omitempty"`
	Members  []string  `json:"members,omitempty"` // default: all members with a node
	Limit    string    `json:"limit,omitempty"`
	Queue    string    `json:"queue,omitempty"`

	AcceptDowntime bool `json:"accept_downtime,omitempty"` // allow stopping a node that has no substitute
}

// RolloutRequest is the body of POST /cluster/rollout. Limit and Queue are as in RestartRequest.
type RolloutRequest struct {
	Limit string `json:"limit,omitempty"`
	Queue string `json:"queue,omitempty"`

	AcceptDowntime bool `json:"accept_downtime,omitempty"` // allow stopping a node that has no substitute
}
