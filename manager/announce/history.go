package announce

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"roundtable/api/wire"
	"roundtable/cluster/control"
	"roundtable/fsm"
)

const (
	// A loss is a failover or an unplanned lease release. After maxLosses within lossWindow, further losses are batched
	// into one message per lossWindow.
	maxLosses  = 3
	lossWindow = 10 * time.Minute

	// lossQuiet is how long to delay reporting a loss that closely follows another: an outage may be starting.
	lossQuiet = 20 * time.Second

	codeFailover = "failover"

	maxPending = 64 // limit on unsent history lines; the next message counts older ones as dropped
)

// cursor is a position in the history.
type cursor struct {
	Index uint64 `json:"index"`
	At    int64  `json:"at,omitempty"` // Unix ms; 0 in an older version's file
}

// before reports whether c precedes o in either field, since either can go back: the index after a VM snapshot restore,
// the time after a clock change.
func (c cursor) before(o cursor) bool { return c.Index < o.Index || (c.At != 0 && c.At < o.At) }

// historyEvent is a history line not yet logged as sent.
type historyEvent struct {
	Event  Event     `json:"event"`
	Line   cursor    `json:"line"`
	DueAt  time.Time `json:"due"`
	IsLoss bool      `json:"loss,omitempty"` // a member lost production
}

// historyReader is the part of a tracker that follows the history.
type historyReader struct {
	cursor    cursor
	hasCursor bool // false while a new member skips the existing history
	pending   []*historyEvent
	dropped   uint64 // since the last delivered message

	failoverAt   time.Time // of the last failover
	failedMember string
	quorumBackAt time.Time   // the end of the last outage for lack of a quorum
	losses       []time.Time // the latest losses of production
	batchUntil   time.Time   // further losses are batched until then
	quorumLost   *fsm.Event  // kept until presumeQuorumAlert checks it
}

// lossDelay records a loss of production and returns the delay before it is reported. All members batch the same
// losses, because the batches depend only on the history.
func (t *tracker) lossDelay(at, now time.Time) time.Duration {
	t.losses = append(t.losses[max(0, len(t.losses)-maxLosses):], at)
	if !at.Before(t.batchUntil) {
		if len(t.losses) <= maxLosses || at.Sub(t.losses[0]) > lossWindow {
			return max(0, at.Sub(now))
		}
		t.batchUntil = at.Add(lossWindow)
	}
	return max(0, t.batchUntil.Sub(now))
}

// readHistory queues new history lines, and drops those already sent.
func (t *tracker) readHistory(in input) {
	read := t.cursor
	for _, e := range in.history {
		if line := (cursor{Index: e.Index, At: e.At}); read.before(line) {
			t.cursor = cursor{e.Index, max(e.At, t.cursor.At)}
			t.readLine(e, line, in)
		}
	}
	t.hasCursor = t.hasCursor || !in.startingUp // until then, a new member is still receiving the old history
	t.pending = slices.DeleteFunc(t.pending, func(h *historyEvent) bool {
		sent, logged := t.log[historyPrefix+h.Event.Code]
		return logged && !sent.Line.before(h.Line)
	})
	if extra := len(t.pending) - maxPending; extra > 0 && !in.startingUp {
		t.pending = t.pending[extra:]
		t.dropped += uint64(extra)
	}
	t.presumeQuorumAlert(in)
}

func (t *tracker) readLine(e fsm.Event, line cursor, in input) {
	at := time.UnixMilli(e.At)
	if at.Sub(in.now) > control.ChainTimeTolerance { // the clock was ahead, and the event must not wait for that time
		at = in.now
	}
	event, lost := eventOf(e)
	if e.Kind == "lease.released" && in.yielded { // the operator requested it
		event.Severity = wire.Info
		lost = ""
	}
	h := &historyEvent{event, line, in.now, lost != ""}
	if h.IsLoss {
		soonAfter := lost != t.failedMember && at.Sub(t.failoverAt) < lossQuiet
		h.DueAt = in.now.Add(t.lossDelay(at, in.now))
		if soonAfter {
			h.DueAt = h.DueAt.Add(lossQuiet)
		}
		if in.now.Sub(at) < failoverWindow {
			t.failoverAt = at
			t.failedMember = lost
		}
	}
	if isQuorumOutage(e) {
		t.quorumBackAt = time.UnixMilli(e.Until)
	}
	if e.Kind == fsm.QuorumLost && t.hasCursor {
		t.quorumLost = &e
	}
	if t.hasCursor && (t.filter.wants(e.Kind) || (h.IsLoss && atLeast(event.Severity, t.filter.severity))) {
		t.pending = append(t.pending, h)
	}
}

// presumeQuorumAlert handles a member that reported a lost quorum while alone, and died before the others returned.
// They never got its notification log, so they assume that the alert was sent and resolve it, unless a live member has
// logged it.
func (t *tracker) presumeQuorumAlert(in input) {
	e := t.quorumLost
	if e == nil || in.startingUp || in.now.Sub(time.UnixMilli(e.At)).Abs() < failoverWindow {
		return
	}
	t.quorumLost = nil
	lost := quorumAlert(wire.FormatMillis(e.Since))
	wasDue := time.Duration(e.Until-e.Since)*time.Millisecond >= minAlertAge+noLeaderDelay
	if wasDue && in.someAbsent && !in.yielded && t.log[keyOf(lost)].Time.UnixMilli() < e.Since {
		t.log.put(keyOf(lost), entry{Alert: &lost}, in.now)
	}
}

// quorumAlert returns the alert that a member sends while it is alone.
func quorumAlert(since string) wire.Alert {
	return wire.Alert{Code: wire.AlertNoLeader, Severity: wire.Critical, Text: "quorum lost", Since: since}
}

// dueHistory returns the pending history lines that are due. It holds back losses until an outage is over. The
// lease may circle meanwhile, so only the last failover is kept.
func (t *tracker) dueHistory(outage bool, now time.Time) (list []notification) {
	for _, last := range slices.Backward(t.pending) {
		if outage && last.Event.Code == codeFailover {
			t.pending = slices.DeleteFunc(t.pending, func(h *historyEvent) bool { return h.IsLoss && h.Line.before(last.Line) })
			break
		}
	}
	held := map[string]bool{} // the log has one position for each code, so its lines must go out in order
	for _, h := range t.pending {
		if h.IsLoss && outage {
			h.DueAt = now // it goes out with the all-clear, and not in a batch after it
		}
		code := h.Event.Code
		held[code] = held[code] || (h.IsLoss && outage) || now.Before(h.DueAt)
		if !held[code] {
			list = append(list, notification{event: h.Event, key: historyPrefix + code, entry: entry{Line: h.Line}, since: h.DueAt})
		}
	}
	return list
}

// takeTimesFrom sets a resolved outage's times from the history, since a member that was restarted or cut off knows
// neither its start nor its end. Since stays as sent, because receivers may match on it.
func (e *Event) takeTimesFrom(history []fsm.Event) {
	kind := map[string]string{
		wire.AlertNoLeader: fsm.QuorumLost, wire.AlertNoMajority: fsm.QuorumLost, wire.AlertNoHolder: fsm.QuorumLost,
		wire.AlertProductionWithheld: fsm.ProductionWithheld,
	}[e.Code]
	began, _ := time.Parse(time.RFC3339, e.Since)
	ended, _ := time.Parse(time.RFC3339, e.Until)
	var since, until int64
	for _, line := range history {
		if kind != "" && line.Kind == kind && line.Since <= ended.UnixMilli() && line.Until >= began.UnixMilli() {
			since = cmp.Or(since, line.Since)
			until = line.Until
		}
	}
	// A lost quorum may be only a small part of a period without a holder.
	unexplained := ended.Sub(began) - time.Duration(until-since)*time.Millisecond
	if since != 0 && (e.Code != wire.AlertNoHolder || unexplained < resolveDelay) {
		e.began, e.Until = wire.FormatMillis(since), wire.FormatMillis(until)
	}
}

// wants reports whether notify.history selects this kind of line.
func (f filter) wants(kind string) bool {
	return slices.ContainsFunc(f.history, func(k string) bool { return kind == k || strings.HasPrefix(kind, k+".") })
}

// eventOf converts a history line. For an unplanned loss of production, lost is the affected member.
func eventOf(e fsm.Event) (event Event, lost string) {
	event = Event{
		State: Happened, Code: e.Kind, Severity: wire.Info, Member: sanitize(e.Subject),
		Since: wire.FormatMillis(cmp.Or(e.Since, e.At)), Text: sanitize(e.Kind + " " + e.Subject + " " + e.Text),
	}
	if e.Until != 0 {
		event.Until = wire.FormatMillis(e.Until)
	}
	switch d := e.Details(); {
	case e.Kind == "lease.granted" && d.Cause == fsm.CauseFailover:
		lost = d.Lost
		event.Code, event.Text = codeFailover, sanitize("failover to "+e.Subject+" from "+lost+": "+d.Reason)
	case e.Kind == "lease.released": // a planned stop would have transferred the lease instead
		lost = e.Subject
		event.Code, event.Text = "released", sanitize(lost+" gave up production: "+d.Reason)
	default:
		return event, ""
	}
	event.Severity, event.Member = wire.Warning, sanitize(lost)
	event.Hint = "roundtable status"
	event.Link = "how-it-works.md#what-happens-when-something-fails"
	return event, lost
}

// isQuorumOutage reports whether a history line records a lost quorum that lasted longer than an election.
func isQuorumOutage(e fsm.Event) bool {
	return e.Kind == fsm.QuorumLost && e.Until-e.Since >= minAlertAge.Milliseconds()
}
