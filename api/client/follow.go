package client

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"roundtable/api/wire"
	"roundtable/internal/clock"
)

const (
	streamIdleTimeout = 40 * time.Second // a server sends a line at least every 15 s
	reconnectDelay    = time.Second      // after every server has been tried
	maxEventLine      = 1 << 20          // bytes
)

// Event is one message of the event stream. The field that corresponds to Type is set; for an unknown type, only Data
// is set.
//
// Only history events can be resumed. The others describe the current state, and may be repeated or skipped when the
// stream reconnects.
type Event struct {
	Type string          // wire.EventHistory, wire.EventGap and so on
	ID   wire.Cursor     // set for history events; pass it to Follow to resume after this event
	Data json.RawMessage // as received

	History   *wire.Event
	Gap       *wire.Gap // the cluster no longer has some of the history events that were requested
	Lease     *wire.Lease
	Operation *wire.Operation
	Backup    *wire.Backup
	Plan      *wire.Plan
	Alerts    []wire.Alert // all current alerts
}

// Follow calls handle for each event, on the calling goroutine, starting with the history after the given cursor. The
// zero cursor selects all the history that the cluster has. When a stream breaks or stalls, Follow resumes from
// another member without losing or repeating a history event; a direct client returns the error instead.
//
// It always returns an error: the error of ctx or handle, an *UnreachableError if no stream could ever be opened, an
// *Error that every member would return, or ErrBadResponse.
func (c *Client) Follow(ctx context.Context, after wire.Cursor, handle func(Event) error) error {
	f := &follower{client: c, after: after, handle: handle}
	var errs []error // from the current pass over the servers
	for {
		e := c.snapshot()[0]
		started := time.Now()
		opened, err := f.stream(ctx, e)
		final, isFinal := errors.AsType[finalError](err)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case isFinal:
			return final.error
		case opened && c.cfg.Direct:
			return fmt.Errorf("%s: the stream ended: %w", e.URL, err)
		case opened:
			c.notify(Notice{Kind: NoticeStreamLost, Server: c.withMemberID(e), Err: err})
			if time.Since(started) > reconnectDelay { // avoids a busy loop if servers hang up immediately
				errs = nil
			}
		}
		errs = append(errs, fmt.Errorf("%s: %w", e.URL, err))
		c.move(e.URL, false)
		if len(errs) < len(c.snapshot()) {
			continue
		}
		if !f.connected {
			return &UnreachableError{Errs: errs}
		}
		errs = nil
		if err := clock.Sleep(ctx, reconnectDelay); err != nil {
			return err
		}
	}
}

// withMemberID returns e's Server, including a member id discovered in the meantime.
func (c *Client) withMemberID(e *endpoint) Server {
	list := c.snapshot()
	return list[indexOf(list, e.URL)].Server
}

// finalError marks an error that reconnecting cannot fix.
type finalError struct{ error }

// follower is the state that one Follow call keeps across connections.
type follower struct {
	client     *Client
	after      wire.Cursor // of the last history event handled
	handle     func(Event) error
	connected  bool // a stream was opened at least once
	discovered bool
}

// stream handles the events from one server until the connection ends.
func (f *follower) stream(ctx context.Context, e *endpoint) (opened bool, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer func() {
		if _, final := errors.AsType[finalError](err); !final && ctx.Err() != nil {
			err = context.Cause(ctx)
		}
	}()
	watchdog := func(limit time.Duration) *time.Timer {
		return time.AfterFunc(limit, func() { cancel(fmt.Errorf("no data for %s", limit)) })
	}

	connecting := watchdog(cmp.Or(f.client.cfg.Timeout, readTimeout))
	body, err := f.open(ctx, e)
	connecting.Stop()
	if err != nil {
		return false, err
	}
	defer body.Close()
	if f.connected {
		f.client.notify(Notice{Kind: NoticeStreamResumed, Server: e.Server})
	}
	f.connected = true
	f.discovered = f.discovered || f.client.discover(ctx, e) == nil

	idle := watchdog(streamIdleTimeout)
	defer idle.Stop()
	lines := bufio.NewScanner(body)
	lines.Buffer(nil, maxEventLine)
	var id, eventType string
	var data []string
	for lines.Scan() {
		idle.Stop() // a slow handler is not a stalled server
		field, value, _ := strings.Cut(lines.Text(), ":")
		value = strings.TrimPrefix(value, " ")
		switch {
		case field == "id":
			id = value
		case field == "event":
			eventType = value
		case field == "data":
			data = append(data, value)
		case lines.Text() == "" && data != nil:
			if err := f.dispatch(eventType, id, strings.Join(data, "\n")); err != nil {
				return true, finalError{err}
			}
			id = ""
			eventType = ""
			data = nil
		}
		idle.Reset(streamIdleTimeout)
	}
	if errors.Is(lines.Err(), bufio.ErrTooLong) {
		return true, finalError{fmt.Errorf("%w: an event exceeds %d MiB", ErrBadResponse, maxEventLine>>20)}
	}
	return true, cmp.Or(lines.Err(), io.EOF)
}

func (f *follower) open(ctx context.Context, e *endpoint) (io.ReadCloser, error) {
	header := http.Header{}
	header.Set("Accept", "text/event-stream")
	header.Set("Last-Event-ID", "0")
	if f.after != (wire.Cursor{}) {
		header.Set("Last-Event-ID", f.after.String())
	}
	stream, err := e.roundTrip(ctx, http.MethodGet, "/cluster/events", header, nil)
	if err != nil {
		return nil, err
	}
	if stream.StatusCode == http.StatusOK {
		return stream.Body, nil
	}
	defer stream.Body.Close()
	resp, err := e.readResponse(stream)
	if err != nil {
		return nil, err
	}
	switch rejection := resp.apiError(); {
	case rejection == nil:
		return nil, finalError{fmt.Errorf("%w: status %d is not an event stream", ErrBadResponse, resp.Status)}
	case rejection.transient() && !f.client.cfg.Direct:
		return nil, errors.New(rejection.Error()) // not wrapped: an UnreachableError must not also be an *Error
	default:
		return nil, finalError{rejection}
	}
}

// dispatch decodes an event and passes it to the handler, unless it has been handled before.
func (f *follower) dispatch(eventType, id, data string) error {
	e := Event{Type: eventType, Data: json.RawMessage(data)}
	var target any = new(json.RawMessage)
	switch eventType {
	case wire.EventHistory:
		var ok bool
		if e.ID, ok = wire.ParseCursor(id); !ok {
			return fmt.Errorf("%w: invalid event id %.32q", ErrBadResponse, id)
		}
		if e.ID.Compare(f.after) <= 0 {
			return nil
		}
		f.after = e.ID
		e.History = new(wire.Event)
		target = e.History
	case wire.EventGap:
		if f.after == (wire.Cursor{}) { // the caller asked for whatever history remains
			return nil
		}
		target = &e.Gap
	case wire.EventLease:
		target = &e.Lease
	case wire.EventOperation:
		target = &e.Operation
	case wire.EventBackup:
		target = &e.Backup
	case wire.EventPlan:
		target = &e.Plan
	case wire.EventAlerts:
		target = &e.Alerts
	}
	if err := json.Unmarshal(e.Data, target); err != nil {
		return fmt.Errorf("%w: %.32q event: %w", ErrBadResponse, eventType, err)
	}
	return f.handle(e)
}
