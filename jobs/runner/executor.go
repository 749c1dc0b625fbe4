// Package runner runs the attempts that the state assigns to this member's process, and reports their progress. An
// Executor does the work of one kind of job. The output of attempts stays on the member.
package runner

import (
	"context"
	"time"

	"roundtable/api/wire"
	"roundtable/fsm"
	"roundtable/internal/private"
)

// Executor does the work of one kind of job. The runner sends the heartbeats and enforces the time limits.
type Executor interface {
	// Execute returns once all work has stopped, which must be soon after ctx is canceled. After cancellation, the
	// runner replaces any result other than EndFinal with its own. Unless the manager is stopping, it appends Text to
	// the reason for the cancellation.
	Execute(ctx context.Context, a Attempt) Result
}

// Attempt is one attempt as its executor sees it.
type Attempt struct {
	Job    fsm.Job   // as it was when the attempt began
	Work   wire.Work // Work.Attempt is the attempt's id
	Member string    // the member running it
	Dir    string    // the job's folder on this member; it exists if the job has a program

	// Log appends to the attempt's output, which stays on this member. It is safe for concurrent use.
	Log func(private.Output)
	// Report forwards progress without waiting for the cluster. It ignores Final, Later and Error: only Execute's
	// result ends the attempt. If Report fails, the executor must stop and return that error, which quotes no text
	// of the report.
	Report func(wire.WorkReport) error
	// Until returns the deadline for stopping the work, after which the leader may reassign it. Each committed report
	// extends the deadline. ctx is also canceled at the deadline; Until is for work that keeps running while this
	// process is frozen.
	Until func() time.Time
}

// SeeLogs ends the reason of a failure whose details are in the attempt's output.
const SeeLogs = "; see job logs"

// Result is how an attempt ended. Its Text is public, so it never quotes a program's output.
type Result struct {
	End   fsm.AttemptEnd
	Text  string // a message, or the reason for EndLater and EndError
	Block uint32 // with an action's EndFinal: the irreversible block containing its transaction
	// BlockTime is the time of Block in Unix ms.
	BlockTime int64
	Works     bool // with EndLater: the job is healthy; the chain or the program itself asked for the retry
}

// Failed returns the result of an attempt that ended with an error.
func Failed(err error) Result { return Result{End: fsm.EndError, Text: err.Error()} }
