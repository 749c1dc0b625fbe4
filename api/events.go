package api

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"reflect"
	"slices"
	"sync"
	"time"

	"roundtable/api/status"
	"roundtable/api/wire"
	"roundtable/fsm"
	"roundtable/internal/clock"
	"roundtable/internal/pace"
)

// Limits of event streams.
const (
	maxStreams          = 64
	maxStreamsPerClient = 16
	streamWriteTimeout  = 5 * time.Second
	keepAliveInterval   = 15 * time.Second       // lets both ends detect a dead connection
	alertPollInterval   = time.Second            // alerts can change without a state change
	progressInterval    = 250 * time.Millisecond // minimum gap between a step's progress events, or catalog checks
)

// endOf returns a cursor just past the last event in state.
func endOf(state *fsm.State) wire.Cursor { return wire.Cursor{Index: state.Index, Line: math.MaxInt32} }

type streams struct {
	mu        sync.Mutex
	total     int
	perClient map[string]int

	queue pace.Queue // each change of the state wakes them all
}

func (s *streams) acquire(client string) (release func(), err error) {
	tooMany := func(status int, message string) error {
		return reject(reasonStreams, newError(status, wire.CodeTooManyStreams, message, "close one, or try another member"))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.perClient[client] >= maxStreamsPerClient:
		return nil, tooMany(http.StatusTooManyRequests,
			fmt.Sprintf("your address has reached its limit of %d event streams", maxStreamsPerClient))
	case s.total >= maxStreams:
		return nil, tooMany(http.StatusServiceUnavailable,
			fmt.Sprintf("this member has reached its limit of %d event streams", maxStreams))
	case s.perClient == nil:
		s.perClient = map[string]int{}
	}
	s.total++
	s.perClient[client]++
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.total--
		s.perClient[client]--
		if s.perClient[client] == 0 {
			delete(s.perClient, client)
		}
	}, nil
}

// getEvents streams changes as server-sent events. It sends only the difference between the newest state and what it
// sent before, so a slow client needs no queue and blocks nothing.
func (s *Server) getEvents(w http.ResponseWriter, r *Request) error {
	state := s.state()
	e := &eventStream{
		w: w, server: s, cursor: endOf(state), operations: map[uint64]sentProgress{},
		backups: state.Backups, plans: state.Plans,
	}
	if from := cmp.Or(r.Header.Get("Last-Event-ID"), r.URL.Query().Get("since")); from != "" {
		var ok bool
		if e.cursor, ok = wire.ParseCursor(from); !ok {
			return badInput("the id of an event, such as 120.1, or 0 for the whole history",
				"%.32q is not a position in the history", from)
		}
	}
	release, err := s.streams.acquire(clientAddress(r.RemoteAddr))
	if err != nil {
		return err
	}
	defer release()
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Accel-Buffering", "no") // disables buffering in a reverse proxy
	setWriteDeadline(w, streamWriteTimeout)
	w.WriteHeader(http.StatusOK)
	if r.Method == http.MethodHead {
		return nil
	}
	for _, o := range state.Operations { // skip finished operations, which are in the history
		if o.Outcome != fsm.Running {
			e.operations[o.ID] = sentProgress{progress: progress{outcome: o.Outcome}}
		}
	}
	// A standard client resumes after the last id that it got, so it needs one even if no event follows.
	fmt.Fprintf(&e.pending, "retry: 1000\nid: %s\n\n", e.cursor)
	keepAlive := time.NewTimer(keepAliveInterval)
	defer keepAlive.Stop()
	for {
		state, changed := s.cfg.Cluster.View()
		e.wait = clock.NextTick(alertPollInterval)
		e.addHistory(state)
		e.addLease(state)
		e.addOperations(state)
		e.addBackups(state)
		e.addAlerts()
		if e.pending.Len() > 0 { // most changes are lease extensions, which produce no event
			if !e.flush() {
				return nil // the client is gone or too slow; it can resume later
			}
			keepAlive.Reset(keepAliveInterval)
		}
		select {
		case <-r.Context().Done():
			return nil
		case <-changed:
		case <-time.After(e.wait):
		case <-keepAlive.C:
			e.pending.WriteString(": still here\n\n")
		}
		s.streams.queue.Yield()
		if client, err := s.identify(r.Request); err != nil || client != r.client {
			return nil // its token was revoked or has expired
		}
	}
}

// eventStream tracks what one client has been sent. A new stream starts with the current lease, running operations and
// alerts, so that a client that reconnects is up to date.
type eventStream struct {
	w       http.ResponseWriter
	server  *Server
	pending bytes.Buffer
	wait    time.Duration // until the next check; shortened when an event is throttled

	cursor     wire.Cursor // position of the last history event
	lease      *leaseKey
	operations map[uint64]sentProgress
	backups    map[string]fsm.Backup // the catalog as last compared, or when the stream opened
	plans      map[string]fsm.Plan
	comparedAt time.Time  // when backups and plans were last compared
	alerts     []alertKey // nil until first sent
}

// These types hold the fields that trigger an event when they change. A lease extension, or a changed number in an
// alert's text, triggers no event.
type (
	leaseKey struct {
		epoch    uint64
		holder   string
		released bool
	}
	alertKey struct{ code, member, subject, severity string }
	progress struct {
		outcome        fsm.Outcome
		steps, percent int
		message        string
	}
)

type sentProgress struct {
	progress
	at time.Time
}

// postpone schedules another check if less than progressInterval has passed since last, and reports whether it did.
func (e *eventStream) postpone(last time.Time) bool {
	left := progressInterval - time.Since(last)
	if left > 0 {
		e.wait = min(e.wait, left)
	}
	return left > 0
}

func (e *eventStream) addHistory(state *fsm.State) {
	recent, complete := state.RecentHistory()
	gap := !complete && e.cursor.Index <= recent[0].Index
	if gap {
		e.event(wire.EventGap, "", wire.Gap{After: e.cursor.String(), Oldest: recent[0].Index})
	}
	var at wire.Cursor
	before := e.cursor
	for _, event := range state.History {
		if event.Index != at.Index {
			at = wire.Cursor{Index: event.Index}
		}
		at.Line++
		if e.cursor.Compare(at) < 0 {
			e.event(wire.EventHistory, at.String(), status.Event(event))
			e.cursor = at
		}
	}
	if gap && e.cursor == before {
		e.cursor = endOf(state)
	}
}

func (e *eventStream) addLease(state *fsm.State) {
	if l := (leaseKey{state.Lease.Epoch, state.Lease.Holder, state.Lease.Released}); e.lease == nil || l != *e.lease {
		e.lease = &l
		e.event(wire.EventLease, "", e.server.source.quickSnapshot().Lease())
	}
}

func (e *eventStream) addOperations(state *fsm.State) {
	for _, o := range state.Operations {
		last := e.operations[o.ID]
		if o.Outcome != fsm.Running && o.Outcome == last.outcome {
			continue
		}
		v := e.server.operationView(state, o)
		p := progress{o.Outcome, len(o.Steps), v.Percent, v.Message}
		if p == last.progress {
			continue
		}
		sameStep := p.outcome == last.outcome && p.steps == last.steps
		if sameStep && e.postpone(last.at) {
			continue
		}
		e.operations[o.ID] = sentProgress{p, time.Now()}
		e.event(wire.EventOperation, "", v)
	}
	if len(e.operations) > 2*len(state.Operations)+1 {
		for id := range e.operations {
			if _, ok := state.Operation(id); !ok {
				delete(e.operations, id)
			}
		}
	}
}

// addBackups sends each backup and plan that changed; removals are in the history. It is throttled because comparing
// the catalog is expensive, and a scan changes it hundreds of times per second.
func (e *eventStream) addBackups(state *fsm.State) {
	if sameMap(e.backups, state.Backups) && sameMap(e.plans, state.Plans) {
		return
	}
	if e.postpone(e.comparedAt) {
		return
	}
	if !sameMap(e.backups, state.Backups) {
		for _, b := range slices.Backward(status.Catalogue(state)) {
			if b != e.backups[b.ID] {
				e.event(wire.EventBackup, "", status.Backup(b, e.server.cfg.Now().UnixMilli()))
			}
		}
	}
	for _, id := range planIDs(state) {
		if p := state.Plans[id]; !reflect.DeepEqual(p, e.plans[id]) {
			e.event(wire.EventPlan, "", status.Plan(state, p))
		}
	}
	e.backups = state.Backups
	e.plans = state.Plans
	e.comparedAt = time.Now()
}

// addAlerts sends all alerts when one appears, disappears or changes its severity.
func (e *eventStream) addAlerts() {
	alerts := e.server.status.CachedAlerts()
	keys := []alertKey{}
	for _, a := range alerts {
		keys = append(keys, alertKey{a.Code, a.Member, a.Subject, a.Severity})
	}
	if e.alerts == nil || !slices.Equal(keys, e.alerts) {
		e.alerts = keys
		e.event(wire.EventAlerts, "", alerts)
	}
}

// event queues one event. Only history events have an id, since a client can resume a stream only from those.
func (e *eventStream) event(name, id string, data any) {
	b, err := json.Marshal(data)
	if err != nil {
		panic(err) // cannot happen: the views are plain structs
	}
	if id != "" {
		fmt.Fprintf(&e.pending, "id: %s\n", id)
	}
	fmt.Fprintf(&e.pending, "event: %s\ndata: %s\n\n", name, b)
}

// flush sends the pending events, and reports whether the client accepted them in time.
func (e *eventStream) flush() bool {
	setWriteDeadline(e.w, streamWriteTimeout)
	_, err := e.w.Write(e.pending.Bytes())
	e.pending = bytes.Buffer{} // frees the buffer, which may be large
	return err == nil && http.NewResponseController(e.w).Flush() == nil
}
