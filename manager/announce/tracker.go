package announce

import (
	"cmp"
	"hash/fnv"
	"maps"
	"slices"
	"strings"
	"time"

	"roundtable/api/wire"
	"roundtable/fsm"
	"roundtable/internal/feature/alert"
)

const (
	minAlertAge     = 6 * time.Second  // before an alert is sent; some become critical after 5 s
	resolveDelay    = 30 * time.Second // an alert must be gone this long to be resolved; doubles with each recurrence
	maxResolveDelay = time.Hour
	failoverWindow  = 2 * time.Minute  // how long a consequence is held back; also how close to a failover it begins
	backupDelay     = time.Minute      // how long the second member waits for the first one to send
	backupDelayStep = 20 * time.Second // added for each further member
	noLeaderDelay   = 15 * time.Second // added without a leader: the other members may have one, and send
	sentRetention   = 3 * time.Minute  // how long a sent event stays in the health report
	maxEventAge     = time.Hour        // older events are not worth sending

	maxAlerts = 128 // tracked at a time
)

// eventID identifies an event on all members. Members of different versions compare these, so the hashed strings
// must not change.
type eventID uint32

func newEventID(parts ...string) eventID {
	h := fnv.New32a()
	_, _ = h.Write([]byte(strings.Join(parts, "\x00")))
	return eventID(h.Sum32())
}

// beginEventID identifies the start of an alert. A critical alert has its own ID, so that an escalation is sent again.
func beginEventID(key, severity string) eventID {
	if severity == wire.Critical {
		return newEventID("begins", key, severity)
	}
	return newEventID("begins", key)
}

// trackedAlert is an alert from its first appearance to its end. The exported fields are saved across restarts.
type trackedAlert struct {
	Alert       wire.Alert `json:"alert"` // as last seen
	Began       time.Time  `json:"began"`
	Gone        time.Time  `json:"gone,omitzero"` // zero while the alert is active
	BeginSent   bool       `json:"told"`          // by any member
	Closed      bool       `json:"closed"`        // the end was sent too; the alert is kept to detect flapping
	Recurrences int        `json:"returns"`
	Ours        bool       `json:"ours"`                 // this member sent the start, so it sends the end
	Escalating  bool       `json:"escalating,omitempty"` // its start was sent, but not yet that it has become critical
	SentUnder   string     `json:"under,omitempty"`      // the cause with which this member sent the start
	order       int        // position in the list of alerts, worst first
	beginQueued bool       // handed to the receiver
	endQueued   bool
	OldEnd      bool      `json:"old_end,omitempty"` // the peers still report the end of its previous occurrence
	heldAt      time.Time // when its cause last kept it from being sent
	seenAt      time.Time // when it last passed the filter
	loweredAt   time.Time // since when it is present below the filter
	peerStartAt time.Time // since when a peer says that it has sent the start
	stale       bool      // saved long ago and not seen since, so its end is old news
	beginID     eventID
	endID       eventID
}

// notification is an event on its way to the receivers.
type notification struct {
	event    Event
	id       eventID
	at       time.Time
	replaces eventID // a queued notification that this one repeats
}

// input is the tracker's view of the cluster at one moment.
type input struct {
	now          time.Time
	alerts       []wire.Alert
	history      []fsm.Event
	sentByPeers  map[eventID]bool
	rank         int // how many senders come before this member
	peersCanSend bool
	noLeader     bool
	yielded      bool // a node outside the cluster produces
	startingUp   bool // too early to send: the peers' reports may not have arrived
}

func (in input) peersSentStart(key string) bool {
	return in.sentByPeers[beginEventID(key, wire.Warning)] || in.sentByPeers[beginEventID(key, wire.Critical)]
}

// filter selects the events that the operator has configured.
type filter struct {
	severity string
	history  []string
}

// tracker decides which events this member sends to one receiver, and when. It has no clock and does no I/O.
type tracker struct {
	filter    filter
	alerts    map[string]*trackedAlert
	sent      map[eventID]time.Time // reported to the peers
	cursor    cursor
	hasCursor bool // false while a new member skips the existing history
	pending   []*historyEvent
	hasPeers  bool // another member has been able to send

	failoverAt   time.Time // of the last failover
	failedMember string
	losses       []time.Time // the latest losses of production
	batchUntil   time.Time   // further losses are held until then
}

func newTracker() *tracker {
	return &tracker{alerts: map[string]*trackedAlert{}, sent: map[eventID]time.Time{}}
}

// update processes the input and returns the notifications that this member must send now.
func (t *tracker) update(in input) []notification {
	t.hasPeers = t.hasPeers || in.peersCanSend
	t.readHistory(in)
	t.readAlerts(in)
	t.readPeerReports(in)
	maps.DeleteFunc(t.sent, func(id eventID, at time.Time) bool {
		return in.now.Sub(at) > sentRetention && !t.isOpen(id)
	})
	return t.due(in)
}

func keyOf(a wire.Alert) string { return strings.Join([]string{a.Code, a.Member, a.Subject}, "\x00") }

// readAlerts records which alerts appeared and disappeared.
func (t *tracker) readAlerts(in input) {
	active := map[string]bool{}
	for order, current := range in.alerts {
		lowered := !atLeast(current.Severity, t.filter.severity)
		if lowered && !t.isLowered(current, in) {
			continue
		}
		key := keyOf(current)
		active[key] = true
		a := t.alerts[key]
		switch {
		case a == nil && len(t.alerts) >= maxAlerts: // the status still shows it
			continue
		case a == nil:
			a = &trackedAlert{Began: in.now, endID: newEventID("ends", key)}
			t.alerts[key] = a
		case !a.Gone.IsZero():
			a.Recurrences++
			if a.Closed || a.endQueued {
				a.restart(in.now)
				a.Alert.Since = "" // a new incident
				a.Closed, a.endQueued = false, false
			}
			a.Gone = time.Time{}
		}
		if lowered { // its end must reach those who got its start
			a.loweredAt, current.Severity = cmp.Or(a.loweredAt, in.now), cmp.Or(a.Alert.Severity, t.filter.severity)
		} else {
			a.loweredAt, a.seenAt = time.Time{}, in.now
		}
		beginID := beginEventID(key, current.Severity)
		if current.Severity == wire.Critical && beginID != a.beginID { // escalated
			a.Escalating = a.Escalating || !a.unsent()
			a.restart(in.now)
		}
		if a.unsent() {
			a.beginID = beginID
		}
		if earlier := a.Alert.Since; earlier != "" && (!a.unsent() || a.Escalating) {
			current.Since = earlier
		} else if earlier != "" { // the status forgets the start when its manager restarts
			current.Since = min(current.Since, earlier)
		}
		a.Alert, a.order, a.stale = current, order, a.stale && in.startingUp
	}
	for key, a := range t.alerts {
		if !active[key] && a.Escalating { // the warning still needs its end
			a.BeginSent, a.Escalating = true, false
		}
		if active[key] || a.Gone.IsZero() && !a.unsent() && mayGoOn(a.Alert, in) {
			continue
		}
		if a.Gone.IsZero() {
			a.Gone = in.now
		}
		tooBrief, goneFor := a.unsent() && a.Gone.Sub(a.Began) < a.minAge(in), in.now.Sub(a.Gone)
		if tooBrief && a.minAge(in) == alert.ChoreTime && goneFor < resolveDelay { // a short gap does not finish a chore
			continue
		}
		if tooBrief || a.stale && !in.startingUp || a.Closed && goneFor > maxResolveDelay || goneFor > maxEventAge+maxResolveDelay {
			delete(t.alerts, key)
		}
	}
}

// readPeerReports marks the events that other members have sent.
func (t *tracker) readPeerReports(in input) {
	for key, a := range t.alerts {
		ended := in.sentByPeers[a.endID]
		tooEarly := a.Ours && in.now.Sub(a.Began) < resolveDelay+backupDelay // for a peer to end what this member began
		a.OldEnd = ended && (a.OldEnd || tooEarly || !a.BeginSent && !a.Escalating && a.Gone.IsZero())
		_, knowsEnd := t.sent[a.endID]
		if a.peerStartAt.IsZero() || a.BeginSent || !in.peersSentStart(key) {
			a.peerStartAt = in.now
		}
		switch {
		case a.BeginSent && !a.Closed && a.Gone.IsZero() && ended && !a.OldEnd:
			a.Gone = in.now // this member has missed the gap; if the alert goes on, it begins anew
			t.markSent(a.endID, in.now)
		case a.Closed:
		case knowsEnd && a.Gone.IsZero() && in.now.Sub(a.peerStartAt) < minAlertAge:
			// A peer that has missed the end reports the old start, until it hears from this member.
		case !a.BeginSent && (in.sentByPeers[a.beginID] || in.sentByPeers[beginEventID(key, wire.Critical)]):
			a.Ours = false
			t.markSent(a.beginID, in.now)
		case !a.Gone.IsZero() && ended && (!a.OldEnd || !a.Ours && !in.peersSentStart(key)):
			t.markSent(a.endID, in.now)
		}
	}
	for _, h := range slices.Clone(t.pending) {
		if in.sentByPeers[h.id] {
			t.markSent(h.id, in.now)
		}
	}
}

// markSent records that an event was sent, by any member.
func (t *tracker) markSent(id eventID, now time.Time) {
	t.sent[id] = now
	for _, a := range t.alerts {
		switch id {
		case a.beginID:
			a.BeginSent, a.Escalating = true, false
			delete(t.sent, a.endID)
		case a.endID:
			a.Closed = !a.Gone.IsZero() // it may have come back while its end was on the way
			delete(t.sent, beginEventID(keyOf(a.Alert), wire.Warning))
			delete(t.sent, beginEventID(keyOf(a.Alert), wire.Critical))
		}
	}
	t.pending = slices.DeleteFunc(t.pending, func(h *historyEvent) bool { return h.id == id })
}

// isOpen reports whether id is the start of an alert whose end has not been sent.
func (t *tracker) isOpen(id eventID) bool {
	for _, a := range t.alerts {
		if a.beginID == id && a.BeginSent && !a.Closed {
			return true
		}
	}
	return false
}

// minAge is how long the alert must last to be sent.
func (a *trackedAlert) minAge(in input) time.Duration {
	if t := alert.Of(a.Alert.Code); t.Chore && a.Alert.Severity != wire.Critical || t.ChoreIfYielded && in.yielded {
		return alert.ChoreTime
	}
	return minAlertAge
}

func (a *trackedAlert) unsent() bool { return !a.BeginSent && !a.beginQueued }

// restart makes the alert's start due again.
func (a *trackedAlert) restart(now time.Time) {
	a.Began, a.BeginSent, a.Ours, a.beginQueued = now, false, false, false
	a.heldAt = time.Time{}
}

// expires reports whether the alert is about a past event and disappears with time, so that its end is not sent.
func (a *trackedAlert) expires() bool {
	lasting := a.Alert.Member != "" && a.Alert.Subject != "" // a problem that the member reports until it is fixed
	return alert.Of(a.Alert.Code).Past && !lasting
}

// wholeHint points to status in place of a hint that sanitize would cut: half a command is not safe to paste.
func wholeHint(hint string) string {
	if len([]rune(hint)) > maxLine {
		return "roundtable status"
	}
	return sanitize(hint)
}

func (a *trackedAlert) event(state string) Event {
	current := a.Alert
	e := Event{
		State: state, Code: current.Code, Severity: current.Severity, Member: sanitize(current.Member), Since: current.Since,
		Text: sanitize(current.Text), Hint: wholeHint(current.Hint), Link: sanitize(current.Link),
		summary: sanitize(current.Summary), Once: a.expires(),
		Key: sanitize(strings.TrimSuffix(current.Code+"/"+current.Member+"/"+current.Subject, "/")),
	}
	if state == Ended {
		e.Until = wire.FormatTime(a.Gone)
	}
	return e
}
