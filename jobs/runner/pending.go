package runner

import (
	"cmp"
	"errors"
	"fmt"
	"sync"

	"roundtable/fsm"
)

// pendingReport merges an executor's reports until they are proposed.
type pendingReport struct {
	last uint32 // the last block of the attempt's range; 0 if it has no blocks

	mu           sync.Mutex
	latest       fsm.ReportAttempt // the newest value of each field; take removes the Items it returns
	dirty        bool
	stateChanged bool // take has not returned latest.State yet
	discarding   bool // add still notices progress, but keeps nothing for take
}

func newPending(job fsm.Job, piece fsm.Piece) *pendingReport {
	return &pendingReport{last: piece.Last, latest: fsm.ReportAttempt{Cursor: piece.Cursor, State: job.State}}
}

// add merges a report, and returns whether it shows progress. It checks the cursor itself, since a later report would
// hide a wrong cursor from the state machine.
func (p *pendingReport) add(r fsm.ReportAttempt) (progress bool, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	l := &p.latest
	switch {
	case r.Cursor != 0 && p.last == 0:
		return false, errors.New("it has a cursor, but the work has no blocks")
	case r.Cursor != 0 && (r.Cursor < l.Cursor || r.Cursor > p.last):
		return false, fmt.Errorf("the cursor must be from %d to %d, not %d", l.Cursor, p.last, r.Cursor)
	case len(l.Items)+len(r.Items) > fsm.MaxItems:
		return false, fmt.Errorf("more than %d items are waiting to be listed", fsm.MaxItems)
	}
	newState := r.State != "" && r.State != l.State
	progress = r.Cursor > l.Cursor || r.Progress > l.Progress || len(r.Items) > 0 || newState
	p.dirty = p.dirty || progress || (r.Text != "" && r.Text != l.Text)
	p.stateChanged = p.stateChanged || newState
	l.Cursor = max(l.Cursor, r.Cursor)
	l.Progress = max(l.Progress, r.Progress)
	l.Items = append(l.Items, r.Items...)
	l.State = cmp.Or(r.State, l.State)
	l.Text = cmp.Or(r.Text, l.Text)
	if p.discarding {
		p.dirty = false
		l.Items = nil
	}
	return progress, nil
}

func (p *pendingReport) empty() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.dirty
}

// take returns the next report, and whether it is the last. Items go first, so the cursor never passes an item that has
// not been reported.
func (p *pendingReport) take() (r fsm.ReportAttempt, all bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch items := p.latest.Items; {
	case !p.dirty:
		return r, true
	case len(items) > maxReportItems:
		r.Items, p.latest.Items = items[:maxReportItems:maxReportItems], items[maxReportItems:]
		return r, false
	}
	r = p.latest
	if !p.stateChanged {
		r.State = ""
	}
	p.latest.Items = nil
	p.dirty = false
	p.stateChanged = false
	return r, true
}

// discard drops whatever take has not returned yet, and all later reports.
func (p *pendingReport) discard() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.dirty = false
	p.discarding = true
	p.latest.Items = nil
}

func (p *pendingReport) message() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.latest.Text
}
