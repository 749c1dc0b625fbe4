package announce

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"roundtable/api/wire"
	"roundtable/fsm"
)

const (
	// After maxLosses losses of production within lossWindow, further ones are sent in one message per lossWindow.
	maxLosses  = 3
	lossWindow = 10 * time.Minute

	// lossQuiet is how long a loss waits if it comes right after another: that may be the start of an outage.
	lossQuiet = 20 * time.Second

	codeFailover = "failover"

	maxPending = 64 // history events that wait for this member's turn; newer ones replace the oldest
)

// cursor is a position in the history, where one log entry may write several lines. Retention may later drop some of
// an entry's lines. That only lowers the numbers of the rest, so none of them is read twice.
type cursor struct {
	Index uint64 `json:"index"`
	Line  int    `json:"line"`
}

func (c cursor) before(o cursor) bool {
	return cmp.Or(cmp.Compare(c.Index, o.Index), cmp.Compare(c.Line, o.Line)) < 0
}

// historyEvent is a line of the history that has not been sent yet.
type historyEvent struct {
	event  Event
	id     eventID
	dueAt  time.Time
	isLoss bool // a member lost production
	queued bool // handed to the receiver
}

// lossDelay records a loss of production and returns how long after now it is due. All members batch the same losses,
// because the batches depend only on the history.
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

// readHistory adds the new lines that pass the filter to the pending events.
func (t *tracker) readHistory(in input) {
	var pos cursor
	for _, e := range in.history {
		if e.Index != pos.Index {
			pos = cursor{Index: e.Index}
		}
		if pos.Line++; !t.cursor.before(pos) {
			continue
		}
		t.cursor = pos
		at := time.UnixMilli(e.At)
		age := in.now.Sub(at)
		event, lost := eventOf(e)
		if e.Kind == "lease.released" && in.yielded { // the operator has asked for it
			event.Severity, lost = wire.Info, ""
		}
		h := &historyEvent{event, newEventID("line", e.Kind, e.Subject, wire.FormatTime(at)), in.now, lost != "", false}
		if h.isLoss {
			soonAfter := lost != t.failedMember && at.Sub(t.failoverAt) < lossQuiet
			if h.dueAt = in.now.Add(t.lossDelay(at, in.now)); soonAfter {
				h.dueAt = h.dueAt.Add(lossQuiet)
			}
		}
		if h.isLoss && age < failoverWindow {
			t.failoverAt, t.failedMember = at, lost
		}
		if !t.hasCursor || age > maxEventAge || in.peersCanSend && age > sentRetention {
			continue // this member is new or was down, so the others have sent it
		}
		if t.filter.wants(e.Kind) || h.isLoss && atLeast(event.Severity, t.filter.severity) {
			t.pending = append(t.pending[max(0, len(t.pending)+1-maxPending):], h)
		}
	}
	t.hasCursor = t.hasCursor || !in.startingUp // until then, a new member is still receiving the old history
}

// takeTimesFrom gives the end of an outage the times that the history has for it. A member that was restarted, or cut
// off, knows neither when it began nor when it ended. Since stays as it was sent, because receivers may match on it.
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
			since, until = cmp.Or(since, line.Since), line.Until
		}
	}
	// A lost quorum may be only a short part of a time without a holder.
	unexplained := ended.Sub(began) - time.Duration(until-since)*time.Millisecond
	if since != 0 && (e.Code != wire.AlertNoHolder || unexplained < resolveDelay) {
		e.began, e.Until = wire.FormatMillis(since), wire.FormatMillis(until)
	}
}

// wants reports whether notify.history selects a kind of line.
func (f filter) wants(kind string) bool {
	return slices.ContainsFunc(f.history, func(k string) bool { return kind == k || strings.HasPrefix(kind, k+".") })
}

// eventOf converts a line of the history. If the line reports an unplanned loss of production, lost is the member that
// lost it.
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
	event.Hint, event.Link = "roundtable status", "how-it-works.md#what-happens-when-something-fails"
	return event, lost
}
