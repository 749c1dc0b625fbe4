package operations

import (
	"context"
	"errors"
	"sync"
	"time"

	"roundtable/fsm"
)

// stepRun is this member's work on one step of an operation.
type stepRun struct {
	op        uint64
	number    int
	step      string
	part      fsm.Assignment
	roll      *fsm.Roll // set for a rolling operation
	task      *fsm.Task // set for a backup operation
	kind      string
	cancel    context.CancelFunc
	done      chan struct{}
	timeLimit time.Duration
	extraTime time.Duration // the part of timeLimit that this member's own configuration adds
	until     time.Time     // the step's initial deadline

	began      time.Time
	canceled   bool      // the controller canceled the run; used only by Reconcile
	extends    bool      // progress extends the time limit
	maxPercent int       // used only by observe
	workedAt   time.Time // used only by observe

	resultCause fsm.Cause // reported on success; used only by the worker goroutine
	// mayDamage means that this step is blamed if the data is damaged when it ends. Used only by the worker goroutine.
	mayDamage bool

	mu      sync.Mutex
	current progress
	stop    context.CancelCauseFunc // cancels the cancelable part of the work; nil until there is one
	wake    func()

	advanced time.Time // when the run last made progress that extends the time limit
}

// progress is the reported state of a stepRun.
type progress struct {
	percent int
	text    string
	cause   fsm.Cause
	ended   bool
	fault   string
	summary string              // the fault without its hint and node output; "" if it has neither
	stored  *fsm.BackupContents // what the backup contains; set after its last step
	damaged bool                // the fault is that the backup is damaged

	deadline  int64 // an extended deadline for the step; 0: none
	remaining int64 // bytes in the repository, at the end of a sweep
}

func (j *stepRun) progress() progress {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.current
}

// report updates the run's progress; it never blocks.
func (j *stepRun) report(percent int, text string) {
	j.mu.Lock()
	changed := j.current.text != text
	j.current.percent = min(max(percent, 0), 100)
	j.current.text = text
	j.current.cause = ""
	if text == holdsReason {
		j.current.cause = fsm.CauseHoldsLease
	}
	j.mu.Unlock()
	if changed {
		j.wake()
	}
}

// reportFirstHalf maps progress to 0-50%. The second half is the health check.
func (j *stepRun) reportFirstHalf(percent int, text string)  { j.report(percent/2, text) }
func (j *stepRun) reportSecondHalf(percent int, text string) { j.report(50+percent/2, text) }

// cancelable returns a child context that interrupt can cancel without ending the run.
func (j *stepRun) cancelable(ctx context.Context) context.Context {
	ctx, stop := context.WithCancelCause(ctx)
	j.mu.Lock()
	defer j.mu.Unlock()
	j.stop = stop
	return ctx
}

// interrupt cancels the cancelable part of the run with a cause.
func (j *stepRun) interrupt(cause error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.stop != nil {
		j.stop(cause)
	}
}

func (j *stepRun) setResult(ctx context.Context, text string, err error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	last := j.current.text
	j.current = progress{
		percent: j.current.percent, text: text, ended: true,
		stored: j.current.stored, remaining: j.current.remaining, damaged: errors.Is(err, ErrDamaged),
	}
	switch {
	case err == nil:
		j.current.percent = 100
		j.current.cause = j.resultCause
		return
	case ctx.Err() != nil && last != "":
		j.current.text, j.current.fault = last, j.timeoutFault()+": "+last
	case ctx.Err() != nil:
		j.current.fault = j.timeoutFault()
	default:
		j.current.text = last
		j.current.fault = err.Error()
		var summarizer interface{ Summary() string }
		if errors.As(err, &summarizer) {
			j.current.summary = summarizer.Summary()
		}
	}
	j.current.stored, j.current.cause = nil, j.causeOf(err)
}

// causeOf classifies a step's error; "" if it says nothing about the node.
func (j *stepRun) causeOf(err error) fsm.Cause {
	var crash interface{ Crashed() bool }
	var exit interface{ Rejected() bool }
	var data interface{ Damaged() bool }
	switch {
	case errors.As(err, &crash) && crash.Crashed():
		return fsm.CauseCrashed
	case errors.As(err, &exit) && exit.Rejected():
		return fsm.CauseRejected
	case errors.As(err, &data) && data.Damaged() && j.mayDamage:
		return fsm.CauseDamaged
	}
	return ""
}
