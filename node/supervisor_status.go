package node

import (
	"encoding/json"
	"time"
)

// State is the state of the supervised process.
type State string

// The states of a Supervisor.
const (
	StateStopped  State = "stopped"  // stopped on request
	StateStarting State = "starting" // the process is running, but HTTP is not up yet (replay can take hours)
	StateRunning  State = "running"  // the API responds
	StateStopping State = "stopping" // SIGTERM was sent
	StateBackoff  State = "backoff"  // exited unexpectedly; the next start is at Next
	StateFailed   State = "failed"   // exited too often, or cannot be repaired; retried at Next or, if that is zero, by Start
)

// Status is a snapshot of a Supervisor. It is immutable; do not change what LastExit points to.
type Status struct {
	State     State     `json:"state"`
	Since     time.Time `json:"since"`         // when the node entered State
	PID       int       `json:"pid,omitempty"` // 0 without a process
	Tag       string    `json:"tag,omitempty"` // tag of the current or last Program
	Path      string    `json:"path,omitempty"`
	StartedAt time.Time `json:"started_at"` // start of the current or last process
	Starts    int       `json:"starts"`     // total number of started processes
	Restarts  int       `json:"restarts"`   // starts that followed an unexpected exit
	Replaying bool      `json:"replaying"`  // recovery started this run with --replay-blockchain
	LastExit  *Exit     `json:"last_exit,omitempty"`
	Reason    string    `json:"reason,omitempty"` // why it is down or in backoff
	Hint      string    `json:"hint,omitempty"`
	Next      time.Time `json:"next"` // time of the next start attempt

	Wrapper string `json:"-"` // problem caused by a wrapper script at Path; "" if none

	Crashes   int   `json:"-"` // number of crashes, as defined by isCrash
	LastCrash *Exit `json:"-"`

	Sidecars []SidecarStatus `json:"sidecars,omitempty"` // for the current or last run

	servedSeq   uint64 // sequence number of the last start, stop or restart request handled
	restart     uint64 // number of restart requests when this process started
	runReturned bool
}

// isCrash reports whether a node crashed. A refusal to start (as with a dirty database) does not count, nor does a
// requested stop, or an exit caused by a full disk or a stop block.
func isCrash(e Exit) bool {
	unexplained := e.Cause == CauseUnknown && !e.AtStart()
	unloadable := e.Cause == CauseCannotLoad
	leftDataSuspect := e.Suspect && !e.Damaged()
	died := e.up || e.Signal != 0 || unexplained || unloadable || leftDataSuspect
	return died && !e.Asked && e.Cause != CauseStopBlock && !e.causedByFullDisk()
}

// String returns the status as JSON, for logs and tests.
func (s Status) String() string {
	b, _ := json.Marshal(s)
	return string(b)
}
