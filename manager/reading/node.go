package reading

import (
	"context"
	"fmt"
	"time"

	"roundtable/internal/logkey"
	"roundtable/node"
	"roundtable/node/reader"
)

// causeHeld means that the reader keeps the node stopped.
const causeHeld node.Cause = "held by the reader"

const (
	// maxSegmentSize is the size at which the deep-mind file is rotated, unless the backlog limit is small.
	maxSegmentSize = 64 << 20
	// firstStatusTimeout limits the wait for the reader's status (it may have failed or finished) before the node first
	// starts.
	firstStatusTimeout = 5 * time.Second
)

// DeepMind returns the node's deep-mind settings for this reader.
func (r *Reading) DeepMind() *node.DeepMind {
	return &node.DeepMind{File: reader.Link(r.dir), NoConsole: !r.cfg.Settings().Reader.Console}
}

// Admit is called before each node start. If the node must stay stopped, it returns a *node.HeldError, which does not
// count as a crash. Otherwise it rotates the deep-mind file, so that a torn line can only be at the end of a segment.
func (r *Reading) Admit(ctx context.Context) error {
	r.awaitFirstStatus(ctx)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.measure()
	if h := r.decideHold(); h.cause != "" {
		return &node.HeldError{
			Cause: causeHeld, Text: h.text, Why: func() string { return r.hold.Load().text }, Gone: r.awaitHoldChange,
		}
	}
	if err := reader.Rotate(r.dir); err != nil {
		return fmt.Errorf("rotate the deep-mind file: %w", err)
	}
	r.reloadPending = false
	return nil
}

// Adopt is called instead of Admit for a running node. The previous manager may have rotated the file without notifying
// nodeos.
func (r *Reading) Adopt() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reloadPending = true
}

func (r *Reading) awaitFirstStatus(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, firstStatusTimeout)
	defer cancel()
	for {
		c, changed := r.child.Watch()
		if c.last.State != "" || c.exitReason != "" {
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

func (r *Reading) awaitHoldChange(ctx context.Context) {
	if h, changed := r.hold.Watch(); h.cause != "" {
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// manageNode stops the node if it must not run, and otherwise rotates its deep-mind file.
func (r *Reading) manageNode(n Node) {
	r.mu.Lock()
	defer r.mu.Unlock()
	segment := r.measure()
	if r.decideHold().cause != "" {
		n.Cycle() // Admit blocks the subsequent restart
		return
	}
	state := n.Status().State
	if state == node.StateRunning || state == node.StateFailed {
		r.replaying.Store(false)
	}
	if state != node.StateRunning {
		return // no rotation during a replay; the child frees the disk space of what it has read
	}
	if segment >= min(maxSegmentSize, int64(r.cfg.Settings().Reader.MaxBacklog)/4) {
		err := reader.Rotate(r.dir)
		r.logFolderError(err)
		r.reloadPending = r.reloadPending || err == nil
	}
	if r.reloadPending && n.ReloadIfSafe() {
		r.reloadPending = false
	}
}

// measure updates the backlog and returns the size of the newest segment. On error the backlog is unchanged. The caller
// holds r.mu.
func (r *Reading) measure() (segment int64) {
	segment, backlog, err := reader.Measure(r.dir)
	r.logFolderError(err)
	if err == nil {
		r.backlog.Store(backlog)
	}
	return segment
}

// logFolderError logs a problem with the folder once. The caller holds r.mu.
func (r *Reading) logFolderError(err error) {
	if err != nil && err.Error() != r.lastFolderError {
		r.lastFolderError = err.Error()
		r.cfg.Log.Error("cannot use the deep-mind folder", logkey.Err, err)
	}
}

// decideHold decides whether the node must stay stopped, and publishes the result. The caller holds r.mu.
func (r *Reading) decideHold() hold {
	child := r.child.Load()
	in := holdInput{
		current: r.hold.Load(), last: child.last, backlog: r.backlog.Load(), limit: int64(r.cfg.Settings().Reader.MaxBacklog),
	}
	if child.isCurrent(time.Now()) { // the on-disk backlog includes what was read since the last checkpoint
		in.backlog = child.last.BacklogBytes
	}
	next := planHold(in)
	switch {
	case next == in.current:
		return next
	case next.cause == "":
		r.cfg.Log.Info("the node may run again")
	case next == holdStopBlock:
		r.cfg.Log.Info("stopping the node", logkey.Reason, next.text)
	default:
		r.cfg.Log.Warn("stopping the node", logkey.Reason, next.text)
	}
	r.hold.Store(next)
	return next
}
