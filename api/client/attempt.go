package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"roundtable/api/wire"
	"roundtable/fsm"
	"roundtable/internal/clock"
)

const (
	reportInterval        = time.Second // the cluster does not commit reports more often than this
	heartbeatInterval     = 3 * time.Second
	defaultSilenceTimeout = 30 * time.Second
	finalReportTimeout    = 3 * time.Second // for the last reports of a worker that is stopping
	maxReportItems        = 20
)

var (
	// ErrLater is returned by Worker.Do, wrapped or not, for work that cannot be done yet.
	ErrLater = errors.New("not yet")
	// ErrAttemptLost is the cancellation cause of Worker.Do's context when the cluster has refused a report, or has
	// accepted no report for so long that it may soon reassign the work.
	ErrAttemptLost = errors.New("the attempt is lost")

	errReportTimeout = fmt.Errorf("%w: no member has accepted a report in time", ErrAttemptLost)
)

// Attempt is the work that Worker.Do is asked to perform.
type Attempt struct {
	wire.Work

	mu      sync.Mutex
	pending wire.WorkReport
	changed bool
}

// Report records the work's progress, and returns immediately. The newest cursor, state, progress and message, and all
// items, are sent about once a second and when Do returns. Final, Later and Error are ignored, because they are derived
// from Do's result. It is safe for concurrent use.
func (a *Attempt) Report(r wire.WorkReport) {
	a.mu.Lock()
	defer a.mu.Unlock()
	p := &a.pending
	p.Cursor = max(p.Cursor, r.Cursor)
	p.Progress = max(p.Progress, r.Progress)
	p.Message = cmp.Or(r.Message, p.Message)
	p.Items = append(p.Items, r.Items...)
	a.changed = true
	if len(r.State) > 0 {
		p.State = slices.Clone(r.State)
	}
}

// nextReport returns the next report, whether it has changes, and whether more reports are pending. The cursor and
// state are sent with the last batch of items; otherwise a failure could permanently lose the remaining items.
func (a *Attempt) nextReport() (r wire.WorkReport, hasChanges, more bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if items := a.pending.Items; len(items) > maxReportItems {
		a.pending.Items = items[maxReportItems:]
		return wire.WorkReport{Items: items[:maxReportItems]}, true, true
	}
	r = a.pending
	hasChanges = a.changed
	a.pending = wire.WorkReport{Message: r.Message}
	a.changed = false
	return r, hasChanges, false
}

// reporter sends the reports of one attempt in order.
type reporter struct {
	client      *Client
	work        wire.Work
	order       uint32
	sent        time.Time     // when the last accepted report was first sent
	lostTimeout time.Duration // the attempt is lost if no report is accepted for this long
}

// runAttempt calls do and reports its progress. It returns an error if do's result did not reach the cluster.
func (c *Client) runAttempt(ctx context.Context, work wire.Work, do func(context.Context, *Attempt) error) error {
	silence := cmp.Or(time.Duration(work.Silence)*time.Millisecond, defaultSilenceTimeout)
	a := &Attempt{Work: work}
	r := &reporter{client: c, work: work, sent: time.Now(), lostTimeout: silence * 2 / 3}

	reporting, stopReporting := context.WithCancel(context.WithoutCancel(ctx))
	defer stopReporting()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(finalReportTimeout, stopReporting) })()

	working, abandon := context.WithCancelCause(ctx)
	defer abandon(nil)
	working, cancel := context.WithTimeout(working, time.Duration(work.Timeout)*time.Millisecond)
	defer cancel()

	returned := make(chan struct{})
	failed := make(chan error, 1)
	go func() {
		err := r.keepAlive(reporting, a, returned)
		if err != nil {
			abandon(err)
		}
		failed <- err
	}()
	result := do(working, a)
	close(returned)

	err := <-failed
	if err == nil {
		if result != nil && ctx.Err() != nil {
			result = fmt.Errorf("%w: the worker is stopping", ErrLater)
		}
		err = r.finish(reporting, a, result)
	}
	if rejection, ok := errors.AsType[*Error](err); ok && rejection.Code != fsm.ErrAttempt.Rule {
		// The cluster still considers the attempt running. Without this error report, the job would only show that its
		// worker stopped reporting.
		_ = r.send(reporting, wire.WorkReport{Error: "a report was refused: " + rejection.Message})
	}
	if err != nil {
		return fmt.Errorf("attempt %d of %s: %w", work.Attempt, work.Job, err)
	}
	return nil
}

// keepAlive sends updates and heartbeats until returned is closed.
func (r *reporter) keepAlive(ctx context.Context, a *Attempt, returned <-chan struct{}) error {
	for {
		select {
		case <-returned:
			return nil
		case <-time.After(reportInterval):
		}
		if report, hasChanges, _ := a.nextReport(); hasChanges || time.Since(r.sent) >= heartbeatInterval {
			if err := r.send(ctx, report); err != nil {
				return err
			}
		}
	}
}

// finish sends the remaining reports, and ends the attempt with the result of Worker.Do.
func (r *reporter) finish(ctx context.Context, a *Attempt, result error) error {
	last, _, more := a.nextReport()
	for ; more; last, _, more = a.nextReport() {
		if err := r.send(ctx, last); err != nil {
			return err
		}
	}
	switch {
	case result == nil:
		last.Final = true
		last.Cursor = r.work.To
	case errors.Is(result, ErrLater):
		last.Later = true
		last.Message = result.Error()
	default:
		last.Error = cmp.Or(result.Error(), "the work failed")
	}
	return r.send(ctx, last)
}

// send retries a report until it is accepted or refused, or the attempt must be abandoned.
func (r *reporter) send(ctx context.Context, report wire.WorkReport) error {
	const maxText = 1000 // characters; the cluster keeps fewer, and a full stack trace would exceed the request limit
	report.Message = fmt.Sprintf("%.*s", maxText, report.Message)
	report.Error = fmt.Sprintf("%.*s", maxText, report.Error)
	ctx, cancel := context.WithDeadline(ctx, r.sent.Add(r.lostTimeout))
	defer cancel()
	for first := time.Now(); ; {
		_, err := r.client.Report(ctx, wire.NewReportRequest(r.work, r.order+1, report))
		if err == nil {
			r.order++
			r.sent = first
			return nil
		}
		if rejection, ok := errors.AsType[*Error](err); ok && !rejection.transient() {
			return fmt.Errorf("%w: %w", ErrAttemptLost, rejection)
		}
		if _, invalid := errors.AsType[*json.MarshalerError](err); invalid {
			return fmt.Errorf("%w: %w", ErrAttemptLost, &Error{Code: wire.CodeBadInput, Message: "the state is not JSON"})
		}
		if clock.Sleep(ctx, workRetryDelay) != nil {
			return errReportTimeout
		}
	}
}
