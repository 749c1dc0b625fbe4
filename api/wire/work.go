package wire

import "encoding/json"

// Work describes one attempt to run a job. A command reads it from stdin, and a worker gets it when it claims work.
type Work struct {
	Job     string `json:"job"`
	Firing  uint64 `json:"firing"`  // the run's number, shared by its attempts; 0 if Remove is set
	Attempt uint64 `json:"attempt"` // never reused; a higher number supersedes a lower one
	Trigger string `json:"trigger"` // schedule, event, manual, redo or remove
	Due     string `json:"due"`
	Timeout int64  `json:"timeout_ms"`
	Silence int64  `json:"silence_ms,omitempty"` // a worker that sends no report for this long is replaced

	Block  uint32     `json:"block,omitempty"` // the block at which the run is due, if any
	Event  *WorkEvent `json:"event,omitempty"`
	From   uint32     `json:"from,omitempty"` // the blocks to process, inclusive
	To     uint32     `json:"to,omitempty"`
	Remove *WorkItem  `json:"remove,omitempty"` // the expired item

	Params json.RawMessage `json:"params,omitempty"` // from the job's definition
	State  json.RawMessage `json:"state,omitempty"`  // from the last report that included a state
	Space  uint64          `json:"space,omitempty"`  // free bytes that the work needs
	Node   string          `json:"node,omitempty"`   // for a command: the URL of its member's chain API
}

// WorkEvent is the history event that triggered a job.
type WorkEvent struct {
	Kind    string `json:"kind"`
	Subject string `json:"subject"`
}

// WorkItem is an output of an attempt. Either Path or Place is set.
type WorkItem struct {
	Path    string `json:"path,omitempty"`  // a command's file, relative to its working directory
	Place   string `json:"place,omitempty"` // anything else, such as a URL
	Size    uint64 `json:"size,omitempty"`
	From    uint32 `json:"from,omitempty"`
	To      uint32 `json:"to,omitempty"`
	Expires string `json:"expires,omitempty"` // RFC 3339; default: after the job's "keep" duration
}

// WorkReport is one line of a command's output, or one report from a worker. At most one of Final, Later and Error is
// set; each ends the attempt.
type WorkReport struct {
	Cursor   uint32          `json:"cursor,omitempty"`   // the last finished block
	State    json.RawMessage `json:"state,omitempty"`    // up to 1 KiB, passed to the next attempt
	Progress uint64          `json:"progress,omitempty"` // any number that grows while the work advances
	Items    []WorkItem      `json:"items,omitempty"`
	Message  string          `json:"message,omitempty"`

	Final bool   `json:"final,omitempty"`
	Later bool   `json:"later,omitempty"`
	Error string `json:"error,omitempty"`
}
