package reading

import (
	"time"

	"roundtable/api/wire"
	"roundtable/node"
)

// hold is why the node is kept stopped. The zero value lets it run.
type hold struct {
	cause string // a value of wire.Reader.Held
	text  string
}

var (
	holdFailure   = hold{wire.HeldForFailure, "the reader has failed"}
	holdStopBlock = hold{wire.HeldForStopBlock, "the reader has reached reader.stop_block"}
	holdBacklog   = hold{wire.HeldForBacklog, "its unread deep-mind output has exceeded reader.max_backlog"}
	holdSpool     = hold{wire.HeldForSpool,
		"the files waiting for upload to the reader's store have exceeded reader.max_backlog"}
)

type holdInput struct {
	current hold
	last    wire.Reader // the latest status, however old: failures and pending uploads survive a child's exit
	backlog int64
	limit   int64
}

// planHold decides whether the node may run. A size-based hold is released at half the limit, because restarting a
// large node takes minutes.
func planHold(in holdInput) hold {
	exceeds := func(size int64, h hold) bool { return size > in.limit || (in.current == h && size > in.limit/2) }
	switch {
	case in.last.State == wire.ReaderFailed:
		return holdFailure
	case in.last.State == wire.ReaderFinished:
		return holdStopBlock
	case in.last.State == wire.ReaderStopping && (in.current == holdFailure || in.current == holdStopBlock):
		return in.current // wait for the next process's status
	case exceeds(in.backlog, holdBacklog):
		return holdBacklog
	case exceeds(in.last.Spool.Bytes, holdSpool):
		return holdSpool
	}
	return hold{}
}

const (
	// resyncDelay lets the child catch up first, in case the node has already restarted, such as after a power loss.
	resyncDelay         = 5 * time.Second
	resyncRetryInterval = 10 * time.Minute
	// caughtUpBacklog is the backlog below which the child counts as caught up.
	caughtUpBacklog = 1 << 20
)

// resyncPlanner decides when to restart the node after some of its deep-mind output was lost. The child cannot
// use the rest until the node's next start.
type resyncPlanner struct {
	next time.Time // earliest time to restart; zero if no restart is needed
}

// advance updates the time of the next restart, and reports whether to restart the node now.
func (r *resyncPlanner) advance(child childState, state node.State, now time.Time) bool {
	switch {
	case !child.last.NeedsNodeRestart:
		r.next = time.Time{}
	case r.next.IsZero():
		r.next = now.Add(resyncDelay)
	case !now.Before(r.next) && state == node.StateRunning && child.isCurrent(now) &&
		child.last.BacklogBytes < caughtUpBacklog:
		r.next = now.Add(resyncRetryInterval)
		return true
	}
	return false
}
