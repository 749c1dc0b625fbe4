package jobs

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"sync"
	"time"

	"roundtable/api"
	"roundtable/api/wire"
	"roundtable/cluster"
	"roundtable/fsm"
	"roundtable/internal/clock"
	"roundtable/jobs/runner"
)

const (
	reportInterval = time.Second     // minimum time between commits of an attempt's non-final reports
	catchUpTimeout = 3 * time.Second // how long to wait to learn of an attempt claimed at another member
)

// report commits a worker's report. The attempt ID and sequence number deduplicate it, so it needs no idempotency key.
func (s *server) report(r *api.Request) (api.Response, error) {
	var body wire.ReportRequest
	if err := r.Decode(&body); err != nil {
		return api.Response{}, err
	}
	c, err := parseReport(body)
	if err != nil {
		return api.Response{}, err
	}
	if err := s.commit(r.Context(), c); err != nil {
		return api.Response{}, err
	}
	return api.Response{Body: wire.Reported{Order: c.Order, Ended: c.End != ""}}, nil
}

func parseReport(q wire.ReportRequest) (fsm.ReportAttempt, error) {
	if err := checkName("job", q.Job); err != nil {
		return fsm.ReportAttempt{}, err
	}
	if q.Attempt == 0 || q.Order == 0 {
		return fsm.ReportAttempt{}, badInput(`copy "attempt" from the claimed work, and number its reports 1, 2, 3, ...`,
			`"attempt" and "order" are required`)
	}
	c, err := runner.Report(q.Report(), "")
	if err != nil {
		return c, badInput("nothing was recorded: correct the report, and resend it with the same order number", "%v", err)
	}
	c.ID = q.Job
	c.Attempt = q.Attempt
	c.Order = q.Order
	return c, nil
}

// commit returns nil once c is in the log, through this request or an earlier one.
func (s *server) commit(ctx context.Context, c fsm.ReportAttempt) error {
	// An attempt's ID is the log index of the entry that started it. Once the state has reached that index, a missing
	// attempt has ended for good.
	state, caughtUp := s.await(ctx, catchUpTimeout, func(state *fsm.State) bool { return state.Index >= c.Attempt })
	if !caughtUp {
		return s.laggingError(c)
	}
	actor := cluster.Actor(ctx)
	if repeated, err := checkReport(state, c, actor); repeated || err != nil {
		return err
	}
	if c.End == "" {
		if err := s.pacer.wait(ctx, c.Attempt); err != nil {
			return err
		}
		if repeated, err := checkReport(s.state(), c, actor); repeated || err != nil {
			return err
		}
	}
	index, err := s.control.Change(ctx, c, "")
	refusal, refused := errors.AsType[*fsm.Refusal](err)
	if !refused {
		return err
	}
	state = s.state()
	if state.Index < index {
		return s.laggingError(c)
	}
	if repeated, _ := checkReport(state, c, actor); repeated { // another member committed it first
		return nil
	}
	if errors.Is(refusal, fsm.ErrGap) {
		// If this proposal is lost, the attempt times out instead. Its cursor does not move either way.
		_, _ = s.control.Change(ctx, fsm.AbandonAttempt{
			ID: c.ID, Attempt: c.Attempt, Order: c.Order - 1, Reason: refusal.Message,
		}, "")
	}
	return refusal
}

func (s *server) laggingError(c fsm.ReportAttempt) error {
	return &wire.Error{
		Status: http.StatusServiceUnavailable, Code: wire.CodeLagging,
		Message: fmt.Sprintf("%s is behind the cluster, or there is no attempt %d", s.self, c.Attempt),
		Hint:    "send the same report again, to another member if you can",
	}
}

// checkReport reports whether c is already in the log, or rejects it. state must include the attempt's start but may be
// stale, so c is rejected only if no later entry could make it valid.
func checkReport(state *fsm.State, c fsm.ReportAttempt, actor string) (repeated bool, err error) {
	p, running := state.Jobs[c.ID].PieceOf(c.Attempt)
	if !running {
		for _, w := range state.Workers {
			if w.Ended == (fsm.LastReport{Attempt: c.Attempt, Order: c.Order, End: c.End}) && w.Actor == actor {
				return true, nil
			}
		}
		return false, refuse(fsm.ErrAttempt, "attempt %d of %q", c.Attempt, c.ID)
	}
	switch a := p.Attempt; {
	case a.On.Worker == "" || state.Workers[a.On.Worker].Actor != actor:
		return false, &fsm.Refusal{
			Rule: fsm.ErrWorker.Rule, Hint: "report with the token that claimed the work",
			Message: fmt.Sprintf("attempt %d of %q was not claimed by %s", c.Attempt, c.ID, actor),
		}
	case c.Order > a.Order:
		return false, nil
	case c.Order == a.Order && c.End == "" && c.Cursor <= p.Cursor && c.Progress <= a.Progress:
		return true, nil
	default: // an old report, or a new one that reuses a sequence number
		return false, refuse(fsm.ErrReportOrder, "got %d, but %d is recorded already", c.Order, a.Order)
	}
}

// pacer rate-limits each attempt's reports. The zero value is ready for use.
type pacer struct {
	mu   sync.Mutex
	last map[uint64]time.Time // by attempt; expires after reportInterval
}

// wait blocks until reportInterval has passed since the attempt's previous report.
func (p *pacer) wait(ctx context.Context, attempt uint64) error {
	for {
		pause := p.take(attempt)
		if pause <= 0 {
			return nil
		}
		if err := clock.Sleep(ctx, pause); err != nil {
			return err
		}
	}
}

// take records a report and returns 0 if the rate limit allows it, or else returns how long to wait.
func (p *pacer) take(attempt uint64) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(p.last, func(_ uint64, at time.Time) bool { return now.Sub(at) >= reportInterval })
	if at, recent := p.last[attempt]; recent {
		return reportInterval - now.Sub(at)
	}
	if p.last == nil {
		p.last = map[uint64]time.Time{}
	}
	p.last[attempt] = now
	return 0
}
